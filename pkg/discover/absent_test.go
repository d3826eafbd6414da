package discover

import (
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
)

func someNode(version, osImage string, labels ...string) *corev1.Node {
	node := &corev1.Node{}
	node.Name, node.Labels = "n1", map[string]string{}
	for _, label := range labels {
		name, value, _ := strings.Cut(label, "=")
		node.Labels[name] = value
	}
	node.Status.NodeInfo.KubeletVersion, node.Status.NodeInfo.OSImage = version, osImage
	return node
}

// apiServersOnly returns the API server pods of the kubeadm fixture and their nodes, with other
// --etcd-servers.
func apiServersOnly(t *testing.T, servers string) []runtime.Object {
	t.Helper()
	objects := readFixture(t, "kubeadm/cluster.yaml")
	setFlag(objects, "kube-apiserver", "etcd-servers", servers)
	var kept []runtime.Object
	for _, object := range objects {
		if pod, ok := object.(*corev1.Pod); !ok || strings.HasPrefix(pod.Name, "kube-apiserver") {
			kept = append(kept, object)
		}
	}
	return kept
}

func TestNotFound(t *testing.T) {
	const controlPlane = "node-role.kubernetes.io/control-plane="
	for _, test := range []struct {
		name            string
		options         Options
		objects         []runtime.Object
		reason, instead string // expected substrings
	}{
		{"EKS", Options{}, []runtime.Object{someNode("v1.35.1-eks-1b3fd7", "Amazon Linux 2023")}, "managed control plane (EKS)", "Velero"},
		{"EKS by label", Options{}, []runtime.Object{someNode("v1.35.1", "", "eks.amazonaws.com/nodegroup=a")}, "(EKS)", "Velero"},
		{"GKE", Options{}, []runtime.Object{someNode("v1.35.1-gke.100", "COS")}, "(GKE)", "Velero"},
		{"AKS", Options{}, []runtime.Object{someNode("v1.35.1", "Ubuntu", "kubernetes.azure.com/cluster=a")}, "(AKS)", "Velero"},
		{"DigitalOcean", Options{}, []runtime.Object{someNode("v1.35.1", "Debian", "doks.digitalocean.com/node-id=a")}, "(DigitalOcean)", "Velero"},
		{"k3s on SQLite", Options{}, []runtime.Object{someNode("v1.35.1+k3s1", "Debian", controlPlane)}, "in SQLite, not in etcd", "cluster-init: true"},
		{"k3s on SQL", Options{}, []runtime.Object{withArgs(someNode("v1.35.1+k3s1", "Debian", controlPlane), "--datastore-endpoint", "********")}, "--datastore-endpoint", "--endpoints URL"},
		{"k3s without kubelets on its servers", Options{}, []runtime.Object{someNode("v1.35.1+k3s1", "Debian")}, "are no nodes", "status --on-node"},
		{"Talos with its API servers", Options{}, talos(t), "Talos", "--endpoints https://10.0.0.10:2379,https://10.0.0.11:2379,https://10.0.0.12:2379 --cacert etcd-client-ca.crt"},
		{"k0s", Options{}, []runtime.Object{someNode("v1.35.1+k0s", "Debian")}, "k0s", "k0s backup"},
		{"Talos", Options{}, []runtime.Object{someNode("v1.35.1", "Talos (v1.12.0)", controlPlane)}, "Talos", "talosctl -n NODE etcd snapshot"},
		{"MicroK8s", Options{}, []runtime.Object{someNode("v1.35.1", "Ubuntu", "microk8s.io/cluster=true")}, "dqlite", "microk8s dbctl backup"},
		{"system service", Options{}, []runtime.Object{someNode("v1.35.1", "Ubuntu", controlPlane)}, "system services", "--endpoints https://127.0.0.1:2379"},
		{"hosted", Options{}, []runtime.Object{someNode("v1.35.1", "Ubuntu")}, "hosted elsewhere", "kubectl etcd status --all-etcd --kubeconfig FILE"},
		{"Gardener", Options{}, []runtime.Object{someNode("v1.35.1", "Garden Linux", "worker.gardener.cloud/pool=a")}, "shoot of Gardener", "kubeconfig of the seed"},
		{"HyperShift", Options{}, []runtime.Object{someNode("v1.35.1", "RHCOS", "hypershift.openshift.io/nodePool=a")}, "HyperShift", "-n NAMESPACE"},
		{"kine", Options{}, apiServersOnly(t, "unixs:///var/lib/rancher/rke2/server/kine.sock"), "kine", "database"},
		{"namespace", Options{Namespace: "shop"}, readFixture(t, "generic/other.yaml"), "no pod in namespace shop", "--all-etcd"},
		{"all", Options{All: true}, []runtime.Object{someNode("v1.35.1-eks-1b3fd7", "")}, "(EKS)", "Velero"},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := findIn(t, test.options, test.objects...)
			var absent *NotFoundError
			if !errors.As(err, &absent) {
				t.Fatalf("error: %v", err)
			}
			if !strings.Contains(absent.Reason, test.reason) || !strings.Contains(absent.Instead.String(), test.instead) {
				t.Errorf("reason: %s\ninstead: %s", absent.Reason, absent.Instead)
			}
		})
	}
}

// If the user may not list pods, the error says so, and not that there is no etcd.
func TestNotFoundNeedsRights(t *testing.T) {
	client := fake.NewClientset(someNode("v1.35.1", "Debian", "node-role.kubernetes.io/control-plane="))
	forbid(client, "list", "pods", openshiftNamespace)
	if _, err := Find(t.Context(), client, Options{}); !apierrors.IsForbidden(err) {
		t.Errorf("error: %v", err)
	}
	client = fake.NewClientset(someNode("v1.35.1-eks-1b3fd7", ""))
	forbid(client, "list", "pods", openshiftNamespace)
	var absent *NotFoundError
	if _, err := Find(t.Context(), client, Options{}); !errors.As(err, &absent) {
		t.Errorf("error: %v", err)
	}
}

func TestSystemServiceWithIPv6(t *testing.T) {
	node := someNode("v1.35.1", "Ubuntu", controlPlaneLabel)
	node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "fd00::1"}}
	if hint := byControlPlane([]corev1.Node{*node}).Instead.String(); !strings.Contains(hint, "[::1]:2379") {
		t.Error(hint)
	}
}

// talos returns API servers with Talos' certificate.
func talos(t *testing.T) []runtime.Object {
	t.Helper()
	objects := readFixture(t, "external/cluster.yaml")
	setFlag(objects, "kube-apiserver", "etcd-servers", "https://localhost:2379")
	setFlag(objects, "kube-apiserver", "etcd-certfile", "/system/secrets/kubernetes/kube-apiserver/etcd-client.crt")
	return objects
}
