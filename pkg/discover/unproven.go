package discover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"

	corev1 "k8s.io/api/core/v1"
)

// separate splits pods into those that can be trusted, and static pods on nodes that are not control plane
// nodes. Root on any node can make the kubelet create mirrors of static pods, with any name and namespace, so
// such a pod may only pretend to be etcd. All other pods were created through the API, by somebody with
// permission.
func (n nodeSet) separate(pods []corev1.Pod) (proven, unproven []corev1.Pod) {
	for _, pod := range pods {
		if isStatic(&pod) && !n[pod.Spec.NodeName].isControlPlane() {
			unproven = append(unproven, pod)
		} else {
			proven = append(proven, pod)
		}
	}
	return proven, unproven
}

// unprovenNotes returns a note for each pod that looks like etcd but can't be trusted.
func (n nodeSet) unprovenNotes(candidates []candidate) []string {
	notes := make([]string, 0, len(candidates))
	for _, c := range candidates {
		pod := c.process.pod
		why := "could not be read"
		switch node := n[pod.Spec.NodeName]; {
		case node.gone:
			why = "was deleted from the cluster"
		case node.node != nil:
			why = "has no label " + controlPlaneLabel + "; add it if this is a control plane node"
		}
		notes = append(notes, fmt.Sprintf("pod %s/%s is not counted as etcd: its node %s %s", pod.Namespace, pod.Name, pod.Spec.NodeName, why))
	}
	return notes
}

// unprovenError returns the error if only untrusted pods were found, and nil if options select none of them.
// nodesErr is the error from reading the nodes.
func unprovenError(pods []corev1.Pod, options Options, nodesErr error) error {
	var nodes []string
	for _, pod := range pods {
		if options.Namespace == "" || options.Namespace == pod.Namespace {
			nodes = append(nodes, pod.Spec.NodeName)
		}
	}
	switch {
	case len(nodes) == 0:
		return nil
	case nodesErr != nil:
		return fmt.Errorf("find out which nodes are control plane nodes: %w", nodesErr)
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	return &NotFoundError{
		Reason:  "the pods that look like etcd or API servers run on nodes without a control plane label: " + strings.Join(nodes, ", "),
		Instead: command.Textf("if these are control plane nodes, label them: kubectl label node %s", command.Join(append(nodes, controlPlaneLabel+"="))),
	}
}
