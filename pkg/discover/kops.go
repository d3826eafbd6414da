package discover

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const kopsAppPrefix = "etcd-manager-"

// kops is the static pod of etcd-manager, which starts etcd as a child process. There are separate
// clusters for main, events and others, and each node has a pod for each of them
// (pkg/model/components/etcdmanager/model.go). The pod doesn't show which etcdctl under /opt to use,
// and where the certificates are, so we can't run etcdctl in it.
func kops() distroRow {
	row := generic()
	row.id = "kops"
	row.controlPlane = true
	row.places = []place{{
		systemNamespace,
		"k8s-app in (etcd-manager-main,etcd-manager-events,etcd-manager-cilium,etcd-manager-leases,kube-apiserver)",
	}}
	row.container = kopsContainer
	row.settings = kopsSettings
	row.serving = func(p process, s Settings) serving {
		found := genericServing(p, s)
		// etcd-manager's certificates have the member's name and 127.0.0.1 (pkg/etcd/pki.go).
		found.serverName = "127.0.0.1"
		return found
	}
	row.exec = func(process, Settings) ([]string, string) { return nil, "" }
	row.cluster = func(pod *corev1.Pod) string { return strings.TrimPrefix(pod.Labels["k8s-app"], kopsAppPrefix) }
	row.owner = func(pods []*corev1.Pod, _ nodeSet) Owner {
		return Owner{
			Kind: "etcd-manager", Name: pods[0].Labels["k8s-app"], Managed: true,
			Advice: "etcd-manager adds and removes members with the instance groups; " +
				"for its backups use etcd-manager-ctl with the backup store of 'kops get cluster -o yaml'",
			Restore: "use etcd-manager-ctl with the backup store of 'kops get cluster -o yaml': list-backups, then restore-backup NAME",
		}
	}
	return row
}

func kopsContainer(pod *corev1.Pod) *corev1.Container {
	if pod.Namespace != systemNamespace || !strings.HasPrefix(pod.Labels["k8s-app"], kopsAppPrefix) {
		return nil
	}
	return containerNamed(pod, "etcd-manager")
}

// kopsSettings returns the settings that etcd-manager passes on to etcd: the ETCD_* variables, and the URLs
// in its own flags. etcd-manager replaces __name__ in the URLs, but we don't.
func kopsSettings(p process) Settings {
	settings := Settings{}
	settings.addEnv(p.env, FromEnv)
	run, _ := findInvocation(p.argv(), "etcd-manager")
	origin := FromFlag
	if run.script {
		origin = FromScript
	}
	names := map[string][]string{
		"client-urls": {"listen-client-urls", "advertise-client-urls"},
		"peer-urls":   {"listen-peer-urls", "initial-advertise-peer-urls"},
	}
	for _, f := range parseFlags(run.args) {
		for _, name := range names[f.name] {
			settings[name] = Setting{f.value, origin}
		}
	}
	return settings
}
