package collect

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// MemberFacts returns the facts for a change of members. It observes the members again if overview has some that run as
// another cluster.
func MemberFacts(ctx context.Context, c *connect.Cluster, overview etcd.Overview, timeout time.Duration) maintain.MemberFacts {
	facts := maintain.MemberFacts{Timeout: timeout, Overview: overview, Pods: c.Pods, Kubeadm: c.Distro == "kubeadm"}
	facts.Sources, facts.Strangers = etcd.WithoutStrangers(c.Sources(), overview)
	if len(facts.Strangers) > 0 {
		facts.Overview = etcd.Observe(ctx, facts.Sources, timeout)
	}
	hasOwnMachines := c.Name == "main" && (facts.Kubeadm || distro.Of(c.Distro).Plain())
	facts.FitsSSH = c.Transport == connect.Direct || hasOwnMachines
	if k := c.Kubernetes; k != nil {
		facts.Uncounted = func(ctx context.Context, node string) string { return whyUncounted(ctx, k, node) }
		facts.Dependents = func(pod discover.Pod) ([]string, bool) { return dependents(k.APIServers, pod, k.Host) }
	}
	at := slices.IndexFunc(c.Members, func(m *connect.Member) bool { return m.Client != nil })
	if at >= 0 && (c.Transport == connect.Direct || c.Transport == connect.OnNode) {
		facts.PeerClusters = func(ctx context.Context, peers []string) map[string]etcd.ID {
			return peerClusters(ctx, c.Members[at].Client, peers)
		}
	}
	return facts
}

// whyUncounted returns why a pod was not trusted, unless the Node is gone.
func whyUncounted(ctx context.Context, k *connect.Kubernetes, node string) string {
	if len(k.Uncounted) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	if _, err := k.Client.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{ResourceVersion: "0"}); apierrors.IsNotFound(err) {
		return ""
	}
	return k.Uncounted[0]
}

// peerClusters asks peer URLs for their cluster, with the certificate of a client.
func peerClusters(ctx context.Context, client *etcd.Client, peers []string) map[string]etcd.ID {
	clusters := map[string]etcd.ID{}
	for peer, answer := range recover.AskPeersWith(ctx, client.TLSConfig(), peers...) {
		var id etcd.ID
		if id.UnmarshalText([]byte(answer.Cluster)) == nil {
			clusters[peer] = id
		}
	}
	return clusters
}
