package agent

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// This part of the package decides on which nodes the agents' pods run, and where they find etcd there.

const etcdRole = "node-role.kubernetes.io/etcd"

// roles returns the labels of which discover accepts any for a control plane node. An upgrade may exchange them.
func roles() []string {
	return []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master", etcdRole}
}

// Placement selects the nodes of [Hosts]. It does so by their labels, so that a node that joins later is selected
// too. The zero value selects every control plane node.
type Placement struct {
	// EtcdRole means that the distribution gives the role etcd to exactly the nodes with a member.
	EtcdRole bool
	// Except are the nodes that have such a label, but are not among the hosts, or lack the certificate. An agent would
	// never get ready there, and so hold up every update.
	Except []string
	// Replaced means that Cluster API replaces the nodes at each upgrade.
	Replaced bool
	// OtherOwner means that the certificate's files may belong to another user than root, as with kubespray and a
	// hardened RKE2.
	OtherOwner bool
}

// ReadPlacement returns the selection for an etcd. If nodes can't be listed, it selects them by their labels alone, and says why.
func ReadPlacement(ctx context.Context, client coreclient.NodesGetter, c discover.Cluster) (_ Placement, unlisted error) {
	var nodes []corev1.Node
	for _, role := range roles() {
		if list, err := client.Nodes().List(ctx, metav1.ListOptions{LabelSelector: role, ResourceVersion: "0"}); err == nil {
			nodes = append(nodes, list.Items...)
		} else {
			unlisted = err
		}
	}
	return choose(c, nodes), unlisted
}

func choose(c discover.Cluster, nodes []corev1.Node) Placement {
	hasMember := func(node corev1.Node) bool {
		return slices.ContainsFunc(Hosts(c), func(pod discover.Pod) bool { return pod.Node == node.Name })
	}
	system := distro.Of(c.Distro)
	n := Placement{EtcdRole: system.Rancher(), Replaced: c.Distro == "kubeadm" && c.Owner.Managed, OtherOwner: system.Known()}
	_, n.Except = SharedCertificate(c, "")
	for _, node := range nodes {
		if hasMember(node) {
			n.EtcdRole = n.EtcdRole && metav1.HasLabel(node.ObjectMeta, etcdRole)
			// Rancher's nodes have Cluster API's annotations too, but it upgrades them in place.
			owner, _ := discover.ClusterAPIOwner(node.Annotations)
			n.Replaced = n.Replaced || owner.Kind == "RKE2ControlPlane" || owner.Kind == "KThreesControlPlane" || system.Plain() && owner.Kind == "KubeadmControlPlane"
		}
	}
	for _, node := range nodes {
		selected := !n.EtcdRole || metav1.HasLabel(node.ObjectMeta, etcdRole)
		if selected && !hasMember(node) && isReady(node) { // one that is down may have lost only the mirror of its pod
			n.Except = append(n.Except, node.Name)
		}
	}
	slices.Sort(n.Except)
	n.Except = slices.Compact(n.Except)
	return n
}

func isReady(node corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// Affinity returns the selection for a pod. If only is not empty, it selects just that node. It ignores the labels'
// values, which are empty on kubeadm's nodes and "true" on those of k3s and RKE2.
func (n Placement) Affinity(only string) *corev1.Affinity {
	labels, names, operator := roles(), n.Except, corev1.NodeSelectorOpNotIn
	if n.EtcdRole {
		labels = []string{etcdRole}
	}
	if only != "" {
		names, operator = []string{only}, corev1.NodeSelectorOpIn
	}
	required := &corev1.NodeSelector{}
	for _, label := range labels {
		term := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: label, Operator: corev1.NodeSelectorOpExists}}}
		for _, name := range names { // the API server allows only one value for a field
			term.MatchFields = append(term.MatchFields, corev1.NodeSelectorRequirement{Key: metav1.ObjectNameField, Operator: operator, Values: []string{name}})
		}
		required.NodeSelectorTerms = append(required.NodeSelectorTerms, term)
	}
	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: required}}
}
