package agent

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// Cause is why a node has no agent's pod.
type Cause string

// The causes.
const (
	NoRole  Cause = "noRole"  // the node lacks the label of a control plane node
	LeftOut Cause = "leftOut" // it is among the DaemonSet's [Placement.Except]
	NoPod   Cause = "noPod"   // none of these, or it is not known
)

// Lack is a node that should have an agent, and has no pod of one.
type Lack struct {
	Node  string `json:"node"`
	Cause Cause  `json:"cause"`
}

// FindLacks adds the ready nodes of [Hosts] that have no pod of a backup, unless the user has chosen that. They make the
// backup degraded. It reads the DaemonSet only if a node has no pod.
func (b *Backup) FindLacks(ctx context.Context, client appsclient.DaemonSetsGetter, c discover.Cluster) {
	hosts := slices.DeleteFunc(slices.Clone(Hosts(c)), func(host discover.Pod) bool {
		hasPod := slices.ContainsFunc(b.Agents, func(a Agent) bool { return a.Node == host.Node || a.Single })
		return hasPod || host.Node == "" || !host.NodeReady
	})
	if len(hosts) == 0 {
		return
	}
	sets, err := client.DaemonSets(b.Namespace).List(ctx, metav1.ListOptions{LabelSelector: Selector})
	if err != nil {
		if len(b.Agents) > 1 { // a single agent may be tied to its node
			b.addLack(hosts[0].Node, NoPod, "it has no pod, and the DaemonSet can't be read: "+err.Error())
		}
		return
	}
	i := slices.IndexFunc(sets.Items, func(set appsv1.DaemonSet) bool { return set.Name == b.Name })
	if i < 0 { // it is being uninstalled
		return
	}
	pod := sets.Items[i].Spec.Template.Spec
	_, unlike := SharedCertificate(c, "")
	for _, host := range hosts {
		switch {
		case isNarrowed(pod), slices.Contains(unlike, host.Node): // install has said that it can't run there
		case LacksRole(c, host):
			b.addLack(host.Node, NoRole, "it has none of the roles control-plane, master and etcd")
		case slices.Contains(namedNodes(pod, corev1.NodeSelectorOpNotIn), host.Node):
			b.addLack(host.Node, LeftOut, "it was left out when the agents were installed")
		default:
			b.addLack(host.Node, NoPod, "the DaemonSet has made no pod for it")
		}
	}
}

func (b *Backup) addLack(node string, cause Cause, why string) {
	b.Lacks, b.Reasons = append(b.Lacks, Lack{node, cause}), append(b.Reasons, node+" has no agent: "+why)
	if b.Verdict.Code != "" {
		b.Verdict = b.Verdict.With(verdict.Finding{Code: verdict.Degraded, Minor: true, Text: b.Reasons[len(b.Reasons)-1]})
	}
	if b.State == Good {
		b.State = Degraded
	}
}

// LacksRole reports whether a member's node is not labelled as a control plane node, although another member's is.
func LacksRole(c discover.Cluster, pod discover.Pod) bool {
	files, _ := SharedCertificate(c, "")
	unlabelled := pod.Name != "" && pod.NodeFiles == nil
	return unlabelled && pod.NodeReady && files != nil
}

// nodeTerms returns the terms of which a pod's node must match one.
func nodeTerms(pod corev1.PodSpec) []corev1.NodeSelectorTerm {
	if pod.Affinity == nil || pod.Affinity.NodeAffinity == nil {
		return nil
	}
	if required := pod.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution; required != nil {
		return required.NodeSelectorTerms
	}
	return nil
}

// namedNodes returns the nodes that a pod's affinity names with an operator.
func namedNodes(pod corev1.PodSpec, operator corev1.NodeSelectorOperator) (nodes []string) {
	for _, term := range nodeTerms(pod) {
		for _, field := range term.MatchFields {
			if field.Operator == operator {
				nodes = append(nodes, field.Values...)
			}
		}
	}
	return nodes
}

// isNarrowed reports whether the user has limited a pod to some of the nodes, with --node or the chart's values.
func isNarrowed(pod corev1.PodSpec) bool {
	isOther := func(e corev1.NodeSelectorRequirement) bool { return !slices.Contains(roles(), e.Key) }
	if slices.ContainsFunc(nodeTerms(pod), func(term corev1.NodeSelectorTerm) bool { return slices.ContainsFunc(term.MatchExpressions, isOther) }) {
		return true
	}
	toleratesAll := slices.Contains(pod.Tolerations, corev1.Toleration{Operator: corev1.TolerationOpExists})
	return !toleratesAll || len(pod.NodeSelector) > 0 || len(namedNodes(pod, corev1.NodeSelectorOpIn)) > 0
}
