package discover

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// vcluster is the StatefulSet that the vcluster chart creates if the virtual cluster's backing store is
// deploy.etcd (chart/templates/etcd-statefulset.yaml). An etcd that is embedded in the virtual cluster's own
// pod can't be found.
func vcluster() distroRow {
	row := generic()
	row.id = "vcluster"
	row.container = func(pod *corev1.Pod) *corev1.Container {
		if pod.Labels["app"] != "vcluster-etcd" {
			return nil
		}
		return genericContainer(pod)
	}
	// vcluster creates the certificates with kubeadm's code (pkg/certs/ensure.go, generateCertificates).
	row.serving = localhostServing
	row.owner = func(pods []*corev1.Pod, _ nodeSet) Owner {
		return Owner{
			Kind: "vcluster", Name: pods[0].Labels["release"],
			Advice:  "the members are those of the chart's controlPlane.backingStore.etcd.deploy.statefulSet.highAvailability",
			Restore: "use vcluster restore, with a backup of vcluster snapshot",
		}
	}
	// This Secret has all certificates of the virtual cluster (pkg/certs/constants.go, certMap).
	row.secrets = func(c Cluster) []secretPlace {
		return []secretPlace{{
			namespace: c.Namespace, secret: strings.TrimSuffix(c.Name, "-etcd") + "-certs",
			cert: "etcd-healthcheck-client.crt", key: "etcd-healthcheck-client.key",
		}}
	}
	return row
}
