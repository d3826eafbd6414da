package rebuild

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/util/cert"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// Result is what works after a rebuild. The plan's OldNodes and StaticPods are those that remain to be dealt with.
type Result struct {
	Plan

	// Reached means that the machine has seen the endpoint lead to an API server of the cluster.
	Reached bool `json:"endpointReached"`
	// Tested means that Proof has the tests of a recovery. Otherwise only the API server was asked.
	Tested bool           `json:"tested"`
	Proof  *recover.Proof `json:"proof"`
}

// Settle does what kubeadm init does once the API server answers, if this node was rebuilt and still lacks that. It is a
// part of the recovery's job, so that the node is tainted even if the caller has gone.
func Settle(ctx context.Context, notice func(string)) error {
	s := here()
	st, err := s.state()
	if err != nil || st.stage != Restored || st.record.Settled {
		return err
	}
	notice(fmt.Sprintf("marking %s as a control plane node", st.record.Plan.Node))
	return s.settle(ctx, st.record)
}

func (s site) settle(ctx context.Context, r *record) error {
	if err := s.phase(ctx, "mark-control-plane"); err != nil {
		return err
	}
	if err := s.annotate(ctx, r.Plan); err != nil {
		return err
	}
	if err := s.phase(ctx, "kubelet-finalize", "all"); err != nil {
		return err
	}
	r.Settled = true
	return errors.Join(s.sync(kubeletFile), node.Save(s.at(recordFile), r))
}

// annotate writes the runtime's socket into the Node, without which kubeadm before 1.34 can't upgrade it. Its own phase
// for that would also replace the ConfigMap kubelet-config.
func (s site) annotate(ctx context.Context, p Plan) error {
	if version := minor(p.Version); version == 0 || version >= 34 {
		return nil
	}
	client, err := s.client(p.APIServer)
	if err == nil {
		patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"kubeadm.alpha.kubernetes.io/cri-socket":%q}}}`, cmp.Or(p.Socket, "unix://"+runtimes[0].socket))
		_, err = client.Nodes().Patch(ctx, p.Node, types.MergePatchType, patch, metav1.PatchOptions{})
	}
	if err != nil {
		return fmt.Errorf("write the container runtime's socket into the Node %s: %w", p.Node, err)
	}
	return nil
}

// conclude does what the job has left undone. proof is the job's, or nil.
func (s site) conclude(ctx context.Context, proof *recover.Proof, prove Prove) (*Result, error) {
	st, err := s.state()
	if err != nil || st.stage != Restored {
		return nil, cmp.Or(err, errors.New("the recovery has ended without a control plane"))
	}
	r := st.record
	result := &Result{Plan: r.Plan, Tested: proof != nil, Proof: cmp.Or(proof, &recover.Proof{})}
	result.StaticPods = slices.DeleteFunc(slices.Clone(r.Plan.StaticPods), func(name string) bool { return s.has(path.Join(manifestsDir, name)) })
	if err := awaitAPIServer(ctx, &st.journal.Node); err != nil {
		result.Proof.Problems = append(result.Proof.Problems, err.Error())
		return result, ctx.Err()
	}
	if !r.Settled {
		err = s.settle(ctx, r)
	}
	joined := false
	if nodes, unknown := s.controlPlane(ctx, r.Plan.APIServer); unknown == nil {
		result.OldNodes, joined = remaining(r, nodes)
	} else if proof == nil && r.Proven { // otherwise the proof says why
		err = cmp.Or(err, fmt.Errorf("list the nodes: %w", unknown))
	}
	if proof == nil && !r.Proven && !joined && err == nil { // the proof expects one member
		if proof, err = prove(ctx, st.journal); err == nil {
			result.Tested, result.Proof = true, proof
		}
	}
	if err != nil {
		result.Proof.Problems = append(result.Proof.Problems, err.Error())
	}
	if result.Reached = s.reached(ctx, r, joined); result.Reached && r.Plan.Endpoint.Configured {
		if err := s.point(r.Plan.Endpoint.Address, AdminFile, superAdminFile); err != nil { // as kubeadm makes them
			return nil, err
		}
	}
	if r.Proven || !result.Tested || result.Proof.Problems != nil {
		return result, ctx.Err()
	}
	r.Proven = true
	return result, node.Save(s.at(recordFile), r)
}

// apiServerLimit is how long an API server may take to answer again after a reboot.
const apiServerLimit = 90 * time.Second

func awaitAPIServer(ctx context.Context, n *recover.Node) error {
	for began := time.Now(); !n.Probe(ctx).Answers; {
		if time.Since(began) > apiServerLimit || deadline.Sleep(ctx, time.Second) != nil {
			return fmt.Errorf("the API server of %s does not answer; read its log in /var/log/pods there", n.Member)
		}
	}
	return nil
}

func (s site) client(apiServer string) (*coreclient.CoreV1Client, error) {
	config, err := input.RESTConfig("https://"+apiServer, s.at(AdminFile))
	if err != nil {
		return nil, err
	}
	config.Timeout = time.Minute
	return coreclient.NewForConfig(config)
}

// controlPlane returns the control plane's Nodes.
func (s site) controlPlane(ctx context.Context, apiServer string) ([]corev1.Node, error) {
	client, err := s.client(apiServer)
	if err != nil {
		return nil, err
	}
	var nodes []corev1.Node
	for _, label := range discover.RoleLabels() {
		list, err := client.Nodes().List(ctx, metav1.ListOptions{LabelSelector: label})
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, list.Items...)
	}
	return nodes, nil
}

// remaining returns the old Nodes that are still to be deleted, and whether another one has joined. That may have an old name.
func remaining(r *record, nodes []corev1.Node) (old []string, joined bool) {
	for _, n := range nodes {
		reported := slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status != corev1.ConditionUnknown && c.LastHeartbeatTime.After(r.Began)
		})
		switch {
		case n.Name == r.Plan.Node:
		case reported:
			joined = true
		case slices.Contains(r.Plan.OldNodes, n.Name):
			old = append(old, n.Name)
		}
	}
	slices.Sort(old)
	return slices.Compact(old), joined
}

// reached reports whether the endpoint leads to this node's API server, or to any of the cluster once others have joined.
func (s site) reached(ctx context.Context, r *record, joined bool) bool {
	authority, _ := os.ReadFile(s.at(r.Authority.Path)) // without either, no server is accepted
	serving, _ := os.ReadFile(s.at(r.Serving))
	own, err := cert.ParseCertsPEM(serving)
	if err != nil {
		return false
	}
	seen, err := handshake(ctx, r.Plan.Endpoint.Address, &tls.Config{RootCAs: pool(slices.Concat(authority, []byte("\n"), serving)), ServerName: "kubernetes"})
	return err == nil && (joined || bytes.Equal(seen.Raw, own[0].Raw))
}
