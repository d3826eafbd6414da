package discover

import corev1 "k8s.io/api/core/v1"

const openshiftNamespace = "openshift-etcd"

// openshift is the static pod of the cluster-etcd-operator. A shell script contains etcd's flags, all
// containers have the same environment, and one of them, etcdctl, exists only for kubectl exec
// (bindata/etcd/pod.gotpl.yaml, pkg/etcdenvvar/etcd_env.go).
func openshift() distroRow {
	row := generic()
	row.id = "openshift"
	row.controlPlane = true
	row.places = []place{{openshiftNamespace, "etcd=true"}}
	row.container = func(pod *corev1.Pod) *corev1.Container {
		if pod.Namespace != openshiftNamespace || pod.Labels["etcd"] != "true" {
			return nil
		}
		return etcdContainer(pod)
	}
	row.serving = localhostServing
	row.exec = openshiftExec
	row.owner = func([]*corev1.Pod, nodeSet) Owner {
		return Owner{
			Kind: "cluster-etcd-operator", Managed: true,
			Advice:  "replace control plane machines: the operator adds and removes members",
			Restore: "run on a control plane node, with a backup of cluster-backup.sh: /usr/local/bin/cluster-restore.sh FOLDER",
			// pkg/operator/defragcontroller
			Upkeep: "the operator defragments members by itself; see whether it does: oc get configmap -n openshift-etcd-operator etcd-disable-defrag",
		}
	}
	row.secrets = func(Cluster) []secretPlace {
		return []secretPlace{{namespace: openshiftNamespace, secret: "etcd-client", caConfigMap: "etcd-ca-bundle"}}
	}
	return row
}

// openshiftExec prefers the container etcdctl, which keeps running while etcd restarts. It has
// ETCDCTL_CACERT, _CERT and _KEY set.
func openshiftExec(p process, s Settings) ([]string, string) {
	container := containerNamed(p.pod, "etcdctl")
	if container == nil {
		return genericExec(p, s)
	}
	argv, _ := genericExec(newProcess(p.pod, container), s)
	return argv, "etcdctl"
}
