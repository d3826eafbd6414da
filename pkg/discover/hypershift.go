package discover

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// hypershiftComponent is a label on every pod of a hosted control plane
// (support/controlplane-component/defaults.go, setLabels). Its value is "etcd", or "etcd-" and a shard.
const hypershiftComponent = "hypershift.openshift.io/control-plane-component"

// hypershift is the StatefulSet of a hosted OpenShift control plane, on its management
// cluster. Its settings are environment variables
// (control-plane-operator/controllers/hostedcontrolplane/v2/assets/etcd/statefulset.yaml).
func hypershift() distroRow {
	row := generic()
	row.id = "hypershift"
	row.container = func(pod *corev1.Pod) *corev1.Container {
		component := pod.Labels[hypershiftComponent]
		if component != "etcd" && !strings.HasPrefix(component, "etcd-") {
			return nil
		}
		return genericContainer(pod)
	}
	// The certificate has the names of the client service and "localhost", but not the names that the
	// pods advertise (hostedcontrolplane/pki/etcd.go, ReconcileEtcdServerSecret).
	row.serving = localhostServing
	row.client = func(process, Settings) clientFiles {
		return clientFiles{
			ca:   "/etc/etcd/tls/etcd-ca/ca.crt",
			cert: "/etc/etcd/tls/client/etcd-client.crt",
			key:  "/etc/etcd/tls/client/etcd-client.key",
		}
	}
	row.exec = func(p process, s Settings) ([]string, string) { return execAs(p, s, row.client(p, s)) }
	row.owner = func(pods []*corev1.Pod, _ nodeSet) Owner {
		return Owner{
			Kind: "HyperShift", Name: pods[0].Namespace, Managed: true,
			Advice:  "HyperShift replaces members by itself",
			Restore: "create a new HostedCluster with spec.etcd.managed.storage.restoreSnapshotURL",
		}
	}
	// All shards accept the same client certificate (v2/etcd/shard.go).
	row.secrets = func(c Cluster) []secretPlace {
		return []secretPlace{{namespace: c.Namespace, secret: "etcd-client-tls", caConfigMap: "etcd-ca"}}
	}
	return row
}
