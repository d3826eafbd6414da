package discover

import corev1 "k8s.io/api/core/v1"

// kamaji is the StatefulSet of the chart kamaji-etcd: one etcd for the control planes of
// many tenants. We recognise it by its cluster token, the only property that the chart's values
// can't change (charts/kamaji-etcd/templates/etcd_sts.yaml).
func kamaji() distroRow {
	row := generic()
	row.id = "kamaji"
	row.container = func(pod *corev1.Pod) *corev1.Container {
		c := genericContainer(pod)
		if c == nil || readSettings(newProcess(pod, c))["initial-cluster-token"].Value != "kamaji" {
			return nil
		}
		return c
	}
	row.owner = func(pods []*corev1.Pod, _ nodeSet) Owner {
		return Owner{
			Kind: "Kamaji", Name: instanceOf(pods[0]),
			Advice:  "the members are those that the chart kamaji-etcd was installed with",
			Restore: "use the chart's scripts/restore.sh, for every tenant of this DataStore at once",
		}
	}
	// This etcd has authentication enabled, and these certificates are for its root user. The first Secret
	// is created by the chart itself, the second by cert-manager, which includes the CA
	// (templates/etcd_job_preinstall_1.yaml and etcd_cert-manager_clientcert.yaml).
	row.secrets = func(c Cluster) []secretPlace {
		return []secretPlace{
			{namespace: c.Namespace, secret: c.Name + "-root-client-certs", caSecret: c.Name + "-certs"},
			{namespace: c.Namespace, secret: c.Name + "-client-certs"},
		}
	}
	return row
}
