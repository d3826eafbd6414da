package recover

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// ErrEncryptedNodes means that a Node is needed, but only an API server can write one.
var ErrEncryptedNodes = errors.New("the Nodes are encrypted")

func hasRole(n *corev1.Node) bool {
	return slices.ContainsFunc(discover.RoleLabels(), func(label string) bool { return metav1.HasLabel(n.ObjectMeta, label) })
}

// isRole reports whether a label or a taint is one that kubeadm or k3s gives to control plane nodes.
func isRole(key string) bool {
	return slices.Contains(discover.RoleLabels(), key) || key == "node-role.kubernetes.io/etcd" || key == corev1.LabelNodeExcludeBalancers
}

// enrol returns the Node of a control plane node, with the role's labels and taints as another one has them. Its ModRevision is
// that of the Node which it replaces, or 0. It is nil if the node has its role, or if no other one has.
func enrol(ctx context.Context, s machineStore, name string, now time.Time) (*past.KeyValue, error) {
	own, err := s.get(ctx, s.Prefix+machinesNodeKeys+name)
	n := machinesDecode[corev1.Node](s.plain(own))
	if err != nil || hasRole(&n) || own.Value != nil && n.Name == "" {
		return nil, err
	}
	var model []byte
	encrypted := false
	err = s.each(ctx, machinesNodeKeys, false, func(_ string, kv past.KeyValue) {
		encrypted = encrypted || registry.EncryptionKey(kv.Value) != ""
		if model == nil && discover.RoleMentioned(kv.Value) && hasRole(new(machinesDecode[corev1.Node](kv.Value))) {
			model = kv.Value
		}
	})
	switch {
	case err == nil && encrypted:
		return nil, ErrEncryptedNodes
	case err != nil, model == nil:
		return nil, err
	}
	other := machinesDecode[corev1.Node](model)
	if own.Value == nil {
		n = newNode(name, other, now)
	}
	for key, value := range other.Labels {
		if isRole(key) {
			metav1.SetMetaDataLabel(&n.ObjectMeta, key, value)
		}
	}
	for _, taint := range other.Spec.Taints {
		if isRole(taint.Key) && !hasTaint(&n, taint) {
			n.Spec.Taints = append(n.Spec.Taints, taint)
		}
	}
	own.Value, err = encodeLike(model, n)
	return &own, err
}

// newNode returns what a kubelet writes only when it registers. One that runs adds the status, and the labels of its platform.
func newNode(name string, other corev1.Node, now time.Time) (n corev1.Node) {
	n.Name, n.UID, n.CreationTimestamp, n.Labels = name, uuid.NewUUID(), metav1.NewTime(now), map[string]string{corev1.LabelHostname: name}
	for _, key := range []string{"volumes.kubernetes.io/controller-managed-attach-detach", "kubeadm.alpha.kubernetes.io/cri-socket"} {
		if value, ok := other.Annotations[key]; ok {
			metav1.SetMetaDataAnnotation(&n.ObjectMeta, key, value)
		}
	}
	return n
}

// nodeNameIn returns the name of the Node for which a kubelet's kubeconfig has a certificate, or "" if it shows none.
func nodeNameIn(kubeconfig string) string {
	file, err := input.KubeconfigFile(kubeconfig)
	if err != nil || clientcmd.ResolveLocalPaths(file) != nil {
		return ""
	}
	for _, user := range file.AuthInfos {
		text, _ := os.ReadFile(user.ClientCertificate) // it may be embedded instead
		if chain, err := cert.ParseCertsPEM(append(text, user.ClientCertificateData...)); err == nil {
			if name, ok := strings.CutPrefix(chain[0].Subject.CommonName, "system:node:"); ok {
				return name
			}
		}
	}
	return ""
}
