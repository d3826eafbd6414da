package discover

import (
	"bytes"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// This part of the package tells which Nodes are those of a control plane that kubeadm has set up.

// RoleLabels returns the labels of such a Node, the usual one first. A cluster has only the other one if its nodes were never
// given the new name. Where both are in use, a Node with only the old one may be anything.
func RoleLabels() []string {
	return []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"}
}

// RoleMentioned reports whether a stored Node is worth decoding.
func RoleMentioned(stored []byte) bool {
	stored = registry.Unpack(stored)
	return slices.ContainsFunc(RoleLabels(), func(label string) bool { return bytes.Contains(stored, []byte(label)) })
}

// HasControlPlaneRole returns the Nodes with the first of [RoleLabels] that any has.
func HasControlPlaneRole(nodes []corev1.Node) (found []corev1.Node) {
	for _, label := range RoleLabels() {
		for _, n := range nodes {
			if metav1.HasLabel(n.ObjectMeta, label) {
				found = append(found, n)
			}
		}
		if found != nil {
			break
		}
	}
	return found
}
