package discover

import (
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

const systemNamespace = "kube-system"

// kubeadm is the static pod that kubeadm writes on each node (cmd/kubeadm/app/phases/etcd/local.go,
// v1.37). kind, minikube and Cluster API's kubeadm provider also use it. Users who add a second etcd for
// events copy that pod, so the row fits every static pod in kube-system that runs etcd.
func kubeadm() distroRow {
	row := generic()
	row.id = "kubeadm"
	row.controlPlane = true
	row.places = []place{
		{systemNamespace, "tier=control-plane"},
		{systemNamespace, "component=etcd,tier!=control-plane"},
	}
	row.container = func(pod *corev1.Pod) *corev1.Container {
		if pod.Namespace != systemNamespace || !isStatic(pod) && pod.Labels["tier"] != "control-plane" {
			return nil
		}
		return etcdContainer(pod)
	}
	row.serving = localhostServing
	row.nodeFiles = kubeadmNodeFiles
	row.owner = kubeadmOwner
	row.onNode = kubeadmCertificates
	return row
}

// kubeadmCertificates returns the client certificate for liveness probes, and the API server's, which is
// one directory up (cmd/kubeadm/app/constants, EtcdHealthcheckClient and APIServerEtcdClient).
func kubeadmCertificates(ca string) []clientFiles {
	dir := path.Dir(ca)
	probe, server := path.Join(dir, "healthcheck-client"), path.Join(dir, "../apiserver-etcd-client")
	return []clientFiles{{ca, probe + ".crt", probe + ".key"}, {ca, server + ".crt", server + ".key"}}
}

// isStatic reports whether pod is the mirror of a static pod, which the kubelet reads from the node's disk.
// Like Kubernetes, it ignores the annotation's value.
func isStatic(pod *corev1.Pod) bool {
	_, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]
	return mirror
}

// manifestName returns the name of a static pod in its manifest. The kubelet names the mirror NAME-NODE
// (pkg/kubelet/config/common.go, generatePodName).
func manifestName(pod *corev1.Pod) string {
	if !isStatic(pod) {
		return ""
	}
	return strings.TrimSuffix(pod.Name, "-"+strings.ToLower(pod.Spec.NodeName))
}

// localhostServing is for server certificates that have the name "localhost", for example those of kubeadm
// (util/pkiutil/pki_helpers.go, GetEtcdAltNames), RKE2 and OpenShift.
func localhostServing(p process, s Settings) serving {
	found := genericServing(p, s)
	found.serverName = "localhost"
	return found
}

// kubeadmOwner returns the tool that created the nodes with kubeadm, or else kubeadm itself.
func kubeadmOwner(pods []*corev1.Pod, nodes nodeSet) Owner {
	for _, pod := range pods {
		if node := nodes[pod.Spec.NodeName].node; node != nil {
			if owner, ok := nodeOwner(node); ok {
				return owner
			}
		}
	}
	return Owner{
		Kind:   "kubeadm",
		Advice: "add a member with 'kubeadm join --control-plane' on a new node, remove one with 'kubeadm reset' on its node",
	}
}

// nodeOwner returns the tool that created node and ran kubeadm on it. kind's provider ID is
// kind://PROVIDER/CLUSTER/NODE (pkg/cluster/internal/kubeadm/config.go).
func nodeOwner(node *corev1.Node) (Owner, bool) {
	if owner, ok := ClusterAPIOwner(node.Annotations); ok {
		return owner, true
	}
	if id, ok := strings.CutPrefix(node.Spec.ProviderID, "kind://"); ok {
		return Owner{
			Kind: "kind", Name: path.Base(path.Dir(id)),
			Advice: "kind makes its nodes once: for other members create another cluster",
		}, true
	}
	if profile := node.Labels["minikube.k8s.io/name"]; profile != "" {
		return Owner{
			Kind: "minikube", Name: profile,
			Advice: "add a member with 'minikube node add --control-plane', remove one with 'minikube node delete'",
		}, true
	}
	return Owner{}, false
}

// ClusterAPIOwner returns the control plane object of Cluster API that created a node, according to the node's
// annotations. It returns false if there is none.
func ClusterAPIOwner(annotations map[string]string) (Owner, bool) {
	owner := distro.ManagerOf(nil, annotations)
	return Owner(owner), owner.Managed
}
