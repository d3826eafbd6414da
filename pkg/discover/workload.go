package discover

import (
	"cmp"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Labels that charts and operators add to their objects.
const (
	instanceLabel  = "app.kubernetes.io/instance"
	partOfLabel    = "app.kubernetes.io/part-of"
	managedByLabel = "app.kubernetes.io/managed-by"
	componentLabel = "app.kubernetes.io/component"
)

// etcdOperator is the name of both etcd-io's and cozystack's operator.
const etcdOperator = "etcd-operator"

// controllerOf returns the controller that created a pod. For a Deployment it returns the Deployment,
// not the ReplicaSet. It returns "" for static pods.
func controllerOf(pod *corev1.Pod) (kind, name string) {
	controller := metav1.GetControllerOf(pod)
	if controller == nil || controller.Kind == "Node" {
		return "", ""
	}
	hash := pod.Labels["pod-template-hash"]
	if name, ok := strings.CutSuffix(controller.Name, "-"+hash); ok && hash != "" && controller.Kind == "ReplicaSet" {
		return "Deployment", name
	}
	return controller.Kind, controller.Name
}

// instanceOf returns a name that all pods of a cluster have in common. That is usually their controller. But
// if an operator created the pods, it may have one object for each member, so labels take precedence.
func instanceOf(pod *corev1.Pod) string {
	kind, name := controllerOf(pod)
	if isWorkload(kind) {
		return name
	}
	return cmp.Or(pod.Labels[instanceLabel], name, pod.Labels[partOfLabel])
}

// isWorkload reports whether kind is one of Kubernetes' own controllers. They replace pods, but don't manage
// etcd's members.
func isWorkload(kind string) bool {
	return slices.Contains([]string{"StatefulSet", "Deployment", "ReplicaSet", "DaemonSet", "Job"}, kind)
}

// genericOwner finds the owner through the pods' controller and labels.
func genericOwner(pods []*corev1.Pod, _ nodeSet) Owner {
	pod := pods[0]
	owner := Owner{Kind: "Pod", Name: pod.Name}
	if kind, name := controllerOf(pod); kind != "" {
		owner = Owner{Kind: kind, Name: name, Managed: !isWorkload(kind)}
	}
	if operator := operatorOf(pod); operator != "" {
		owner = Owner{Kind: operator, Name: cmp.Or(instanceOf(pod), pod.Name), Managed: true}
	}
	if owner.Managed {
		owner.Advice = "change members through " + path.Join(owner.Kind, owner.Name) + ", which manages them"
	}
	return owner
}

// operatorOf returns the operator that manages the pod according to its labels, or "". Helm doesn't count,
// because it only installs. The pods of etcd-io's operator have two labels with the name of their StatefulSet
// (etcd-io/etcd-operator internal/controller/utils.go, createOrPatchStatefulSet).
func operatorOf(pod *corev1.Pod) string {
	if by := pod.Labels[managedByLabel]; by != "" && !strings.EqualFold(by, "helm") {
		return by
	}
	kind, name := controllerOf(pod)
	if kind == "StatefulSet" && pod.Labels["controller"] == name && pod.Labels["app"] == name {
		return etcdOperator
	}
	return ""
}

// genericSecrets returns Secrets with client certificates that the etcd container does not mount, for
// two programs without a row of their own: Cilium's clustermesh, whose etcd has authentication enabled
// and no user for the server's certificate (templates/clustermesh-apiserver/deployment.yaml), and
// cozystack's operator if cert-manager created its certificate (controllers/helpers.go,
// operatorClientSecretName).
func genericSecrets(c Cluster) []secretPlace {
	switch {
	case strings.HasPrefix(c.Name, "clustermesh-apiserver"):
		return []secretPlace{{namespace: c.Namespace, secret: "clustermesh-apiserver-admin-cert"}}
	case c.Owner.Kind == etcdOperator:
		return []secretPlace{{namespace: c.Namespace, secret: c.Owner.Name + "-operator-client-tls"}}
	}
	return nil
}
