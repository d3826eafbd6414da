package discover

import (
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// rke2ConfigPath is the path of etcd's config file in RKE2's data directory.
const rke2ConfigPath = "/server/db/etcd/config"

// rke2 is a static pod with kubeadm's labels. Its settings are in a file on the node's disk
// (pkg/executor/staticpod/staticpod.go, pkg/podtemplate/spec.go). We use the file's default values
// (k3s pkg/etcd/etcd.go).
func rke2() distroRow {
	row := kubeadm()
	row.id = "rke2"
	row.container = func(pod *corev1.Pod) *corev1.Container {
		c := kubeadm().container(pod)
		if c == nil || !strings.HasSuffix(readSettings(newProcess(pod, c))["config-file"].Value, rke2ConfigPath) {
			return nil
		}
		return c
	}
	row.settings = rke2Settings
	row.serving = func(process, Settings) serving {
		return serving{
			clientPort: 2379, peerPort: 2380, metricsPort: 2381,
			tls: true, serverName: "localhost",
		}
	}
	row.exec = rke2Exec
	row.onNode = func(ca string) []clientFiles { // k3s pkg/daemons/control/deps, ClientETCDCert
		dir := path.Dir(ca)
		return []clientFiles{{ca, path.Join(dir, "client.crt"), path.Join(dir, "client.key")}}
	}
	row.nodeFiles = rke2NodeFiles
	row.owner = func(pods []*corev1.Pod, nodes nodeSet) Owner {
		var servers []corev1.Node
		for _, pod := range pods {
			if node := nodes[pod.Spec.NodeName].node; node != nil {
				servers = append(servers, *node)
			}
		}
		return rancherOwner(distro.RKE2, servers)
	}
	return row
}

// rke2Settings returns the path of the config file, and the settings that RKE2 wrote into it at the first
// start. RKE2 keeps those in an annotation (k3s pkg/daemons/executor/executor.go, InitialOptions).
func rke2Settings(p process) Settings {
	settings := readSettings(p)
	var initial map[string]string
	if json.Unmarshal([]byte(p.pod.Annotations["etcd.k3s.io/initial"]), &initial) != nil {
		return settings
	}
	for name, value := range initial {
		if value != "" {
			settings[name] = Setting{value, FromFile}
		}
	}
	return settings
}

// addNodeArgs adds the settings of RKE2's config file that the pod's node shows. The paths come from the pod.
func (p *Pod) addNodeArgs(node *corev1.Node) {
	args, ok := readNodeArgs(node)
	if !ok {
		return
	}
	settings := args.etcdSettings(node, strings.TrimSuffix(p.Settings["config-file"].Value, rke2ConfigPath))
	maps.Copy(settings, p.Settings)
	p.Settings, p.MetricsPort = settings, cmp.Or(settings.metricsPort(), p.MetricsPort)
	p.ClientURLs, p.PeerURLs = settings.concreteURLs("advertise-client-urls"), settings.concreteURLs("initial-advertise-peer-urls")
}

// rke2Exec uses server-client.crt, which is valid for clients and mounted in the container. The image
// contains etcdctl but no shell.
func rke2Exec(p process, s Settings) ([]string, string) {
	tls := path.Join(strings.TrimSuffix(s["config-file"].Value, rke2ConfigPath), "server/tls/etcd")
	endpoint := "https://127.0.0.1:2379"
	if strings.Contains(p.pod.Status.PodIP, ":") { // it listens on one loopback address, of the cluster's first IP family
		endpoint = "https://[::1]:2379"
	}
	return etcdctl(p, endpoint, clientFiles{
		ca:   path.Join(tls, "server-ca.crt"),
		cert: path.Join(tls, "server-client.crt"),
		key:  path.Join(tls, "server-client.key"),
	}), p.container.Name
}
