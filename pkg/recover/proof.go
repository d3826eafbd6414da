package recover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Proof says what works after a recovery.
type Proof struct {
	Members  []string `json:"members"`                // all have the same data
	Revision int64    `json:"revision"`               // revision at which the members were compared
	Node     string   `json:"scheduledOn,omitempty"`  // the node on which a temporary test pod was scheduled
	Silent   []string `json:"silentNodes,omitempty"`  // nodes whose kubelets don't report
	Unknown  []string `json:"unknownNodes,omitempty"` // nodes that joined later, and could not be kept
	// Outside lists volumes and load balancers that were created later. They still exist, but Kubernetes doesn't know
	// about them.
	Outside  []string `json:"outside,omitempty"`
	Pending  []string `json:"pendingRequests,omitempty"` // CertificateSigningRequests that wait for approval
	Problems []string `json:"problems,omitempty"`        // what does not work
	// Strays has the nodes that still ran unknown pods when the controllers started, and these pods. A node
	// without pods could not be asked.
	Strays map[string][]string `json:"strayPods,omitempty"`
	// Agents is what the restored state lacks of the backup agents.
	Agents []AgentGap `json:"agents,omitempty"`
	// Gone are those of Silent that have left the cluster since the restored state, or are no members any more.
	Gone []string `json:"goneNodes,omitempty"`
	// Distro says how further machines join. It is empty for kubeadm with etcd in static pods.
	Distro distro.ID `json:"distro,omitempty"`
}

// Prove tests that the control plane works after the recovery recorded in a journal.
func (j *Journal) Prove(ctx context.Context, members []etcd.Source) (*Proof, error) {
	p := &Proof{Strays: j.Strays, Distro: j.Node.Runner().System().ID}
	if len(j.absent) > 0 {
		p.Problems = slices.Sorted(maps.Values(j.absent))
	} else if err := p.compare(ctx, members, startTime); err != nil {
		p.Problems = append(p.Problems, err.Error())
	} else if err := within(ctx, startTime/2, func() error { return j.oneCluster(ctx, members) }); err != nil {
		p.Problems = append(p.Problems, err.Error())
	}
	p.Problems = append(p.Problems, j.oldMembers(ctx)...)
	_ = within(ctx, startTime, func() error { return j.Node.AskAPIServer(ctx) }) // the test pod shows what is wrong
	if j.State.Bare {
		p.Problems = append(p.Problems, j.Node.awaitControllers(ctx, startTime, pullTime)...)
	}
	client, err := j.Node.Client()
	if err != nil {
		err = fmt.Errorf("no pod was created to test Kubernetes: %w", err)
	} else {
		p.Node, err = schedule(ctx, client.Pods(metav1.NamespaceSystem), time.Minute, j.State.Bare, j.unfit(ctx, members[0])...)
	}
	if err != nil {
		p.Problems = append(p.Problems, err.Error())
	}
	if own := members[0]; own.Err == nil {
		if err := j.missing(ctx, own.Client.Raw(), p); err != nil {
			p.Problems = append(p.Problems, err.Error())
		}
		p.Agents = compareAgents(j.Node.agentStates(ctx, past.Live{Client: own.Client}, database(j.Node.old())))
	}
	if j.untold && ctx.Err() == nil {
		j.told()
	}
	return p, ctx.Err()
}

// within tries something until it works, or until the time is up. A node that was restarted in the last step may finish
// before its pods run again.
func within(ctx context.Context, limit time.Duration, try func() error) error {
	for until := time.Now().Add(limit); ; {
		if err := try(); err == nil || time.Now().After(until) || deadline.Sleep(ctx, time.Second) != nil {
			return err
		}
	}
}

// compare checks that all members have the same data. The hash depends on the last compaction, and members may compact
// between two answers.
func (p *Proof) compare(ctx context.Context, members []etcd.Source, limit time.Duration) error {
	return within(ctx, limit, func() error { return p.compareOnce(ctx, members) })
}

// hashLimit is how long a member may take to read its whole database, from a cold disk.
const hashLimit = 10 * time.Minute

func (p *Proof) compareOnce(ctx context.Context, members []etcd.Source) error {
	revision, answers := hashes.Ask(ctx, members, len(members), hashLimit)
	p.Members, p.Revision = nil, revision
	for _, a := range answers {
		if a.Err != nil {
			return fmt.Errorf("%s: %w", a.Member, a.Err)
		}
		if a.Hash.Hash != answers[0].Hash.Hash {
			return fmt.Errorf("%s has other data than %s", a.Member, answers[0].Member)
		}
		p.Members = append(p.Members, a.Member)
	}
	slices.Sort(p.Members)
	return nil
}

// schedule creates a pod, waits until the scheduler has chosen a node for it, and deletes it. No container starts.
// Kubernetes may not have noticed yet that the lost nodes are gone, so the pod avoids them. A bare machine is not ready
// until its network plugin runs, which may need the cluster's endpoint first.
func schedule(ctx context.Context, pods coreclient.PodInterface, limit time.Duration, bare bool, lost ...string) (node string, err error) {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "kubectl-etcd-recover-test"},
		Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Name: "test", Image: "registry.k8s.io/pause", ImagePullPolicy: corev1.PullNever}},
			Tolerations: []corev1.Toleration{
				{Key: "node-role.kubernetes.io/control-plane", Operator: corev1.TolerationOpExists},
				{Key: "node-role.kubernetes.io/master", Operator: corev1.TolerationOpExists},
			},
		},
	}
	if pod.Spec.Affinity = avoid(lost); bare {
		pod.Spec.Tolerations = append(pod.Spec.Tolerations, corev1.Toleration{Key: corev1.TaintNodeNotReady, Operator: corev1.TolerationOpExists})
	}
	remove := func() error {
		err := pods.Delete(context.WithoutCancel(ctx), pod.Name, metav1.DeleteOptions{GracePeriodSeconds: new(int64)})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return err
	}
	if err := remove(); err != nil { // a killed process may have left it
		return "", fmt.Errorf("delete a test pod: %w", err)
	}
	if _, err := pods.Create(ctx, pod, metav1.CreateOptions{}); err != nil {
		return "", fmt.Errorf("create a test pod: %w", err)
	}
	defer func() { err = errors.Join(err, remove()) }()
	for until := time.Now().Add(limit); ; {
		created, err := pods.Get(ctx, pod.Name, metav1.GetOptions{})
		switch {
		case err != nil:
			return "", fmt.Errorf("read a test pod: %w", err)
		case slices.Contains(lost, created.Spec.NodeName) && created.Spec.NodeName != "":
			return "", fmt.Errorf("a test pod was scheduled to %s, which is lost; delete that node: kubectl delete node %s",
				created.Spec.NodeName, command.Quote(created.Spec.NodeName))
		case created.Spec.NodeName != "":
			return created.Spec.NodeName, nil
		case time.Now().After(until):
			why := "no scheduler has seen it"
			for _, c := range created.Status.Conditions {
				why = c.Message
			}
			return "", fmt.Errorf("a test pod was not scheduled: %s", why)
		}
		if err := deadline.Sleep(ctx, time.Second/4); err != nil {
			return "", err
		}
	}
}

// avoid returns the affinity that keeps a pod away from nodes, or nil if there are none.
func avoid(nodes []string) *corev1.Affinity {
	var term corev1.NodeSelectorTerm
	for _, name := range nodes {
		if len(validation.IsDNS1123Subdomain(name)) == 0 { // a member may have been named by its address
			term.MatchFields = append(term.MatchFields, corev1.NodeSelectorRequirement{Key: metav1.ObjectNameField, Operator: corev1.NodeSelectorOpNotIn, Values: []string{name}})
		}
	}
	if term.MatchFields == nil {
		return nil
	}
	required := &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{term}}
	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: required}}
}

// kubeletLimit is how long a kubelet may take to report to the new cluster.
const kubeletLimit = 30 * time.Second

// missing adds to a proof the nodes that don't report to the new cluster, and the objects that the new cluster doesn't
// know about.
func (j *Journal) missing(ctx context.Context, client *clientv3.Client, p *Proof) (err error) {
	prefix := j.Node.prefix()
	for until := time.Now().Add(kubeletLimit); ; {
		p.Silent, err = j.silent(ctx, client)
		if err != nil {
			return err
		}
		awaited := slices.ContainsFunc(p.Silent, func(node string) bool {
			if _, waited := j.Strays[node]; waited && j.State.Bare { // its way to a new machine may not exist yet
				return false
			}
			if slices.Contains(j.machines.Retired, node) && slices.Contains(j.machines.With(MachineLeft), node) {
				return false
			}
			return j.absent[node] == "" && (j.State.Plan == nil || !slices.Contains(j.State.Plan.Lost, node))
		})
		if !awaited || time.Now().After(until) || deadline.Sleep(ctx, time.Second) != nil {
			break
		}
	}
	p.Gone = j.gone(p.Silent)
	err = each(ctx, client, prefix.of(requestKeys), func(key string, value []byte, _ int64) error {
		if conditions, ok := field(value, "status", "conditions"); ok && conditions == nil && !j.firstRequest(value) {
			p.Pending = append(p.Pending, strings.TrimPrefix(key, prefix.of(requestKeys)))
		}
		return nil
	})
	if err != nil {
		return err
	}
	old, err := past.OpenSnapshot(ctx, database(j.Node.old()))
	if err != nil {
		return nil // there is no old data, or it was damaged
	}
	defer func() { err = errors.Join(err, old.Close()) }()
	return errors.Join(
		eachUnknown(ctx, client, old, prefix.of(nodeKeys), func(name string, _ []byte) {
			if !slices.Contains(j.machines.With(MachineStale), name) {
				p.Unknown = append(p.Unknown, name)
			}
		}),
		eachUnknown(ctx, client, old, prefix.of(volumeKeys), func(name string, _ []byte) { p.Outside = append(p.Outside, "volume "+name) }),
		eachUnknown(ctx, client, old, prefix.of(serviceKeys), func(name string, value []byte) {
			if kind, _ := field(value, "spec", "type"); kind == "LoadBalancer" {
				p.Outside = append(p.Outside, "load balancer "+name)
			}
		}))
}

// firstRequest reports whether a request is the one that a rebuilt node's kubelet makes when it starts. The controller manager
// approves that by itself, but may not have become the leader yet.
func (j *Journal) firstRequest(request []byte) bool {
	user, _ := field(request, "spec", "username")
	signer, _ := field(request, "spec", "signerName")
	return j.State.Bare && user == "system:node:"+j.Node.Member && signer == "kubernetes.io/kube-apiserver-client-kubelet"
}

// eachUnknown visits the objects under a prefix that are in the old data but not in the new cluster.
func eachUnknown(ctx context.Context, client *clientv3.Client, old past.Source, prefix string, visit func(name string, value []byte)) error {
	known := map[string]bool{}
	err := each(ctx, client, prefix, func(key string, _ []byte, _ int64) error {
		known[key] = true
		return nil
	})
	if err != nil {
		return err
	}
	for kv, err := range old.Range(ctx, past.Span{From: prefix, End: clientv3.GetPrefixRangeEnd(prefix)}, 0) {
		if err != nil {
			return err
		}
		if !known[kv.Key] {
			visit(strings.TrimPrefix(kv.Key, prefix), kv.Value)
		}
	}
	return nil
}

// field returns a field of a stored object, or nil if it has none. ok is false if the object can't be read.
func field(value []byte, path ...string) (content any, ok bool) {
	object, err := registry.Decode(value)
	if err != nil {
		return nil, false
	}
	content, _, err = unstructured.NestedFieldNoCopy(object.Object, path...)
	return content, err == nil
}
