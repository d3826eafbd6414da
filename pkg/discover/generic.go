package discover

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// defaultClientPort is etcd's default port for clients.
const defaultClientPort = 2379

// commandTimeout ends an etcdctl whose caller is gone. A later --command-timeout in the same
// command line overrides it.
const commandTimeout = "10s"

// generic is the last row. It fits every pod that runs etcd, and uses only the container's command line and
// environment.
func generic() distroRow {
	return distroRow{
		id:        "generic",
		container: genericContainer,
		configMap: environmentMap,
		settings:  readSettings,
		serving:   genericServing,
		exec:      genericExec,
		client:    func(_ process, s Settings) clientFiles { return servedFiles(s) },
		nodeFiles: func(process, Settings) *NodeFiles { return nil },
		cluster:   func(*corev1.Pod) string { return "" },
		owner:     genericOwner,
		onNode:    func(string) []clientFiles { return nil },
		secrets:   genericSecrets,
	}
}

// genericContainer ignores pods that have ended, for example the pod of a Job that once ran etcd.
func genericContainer(pod *corev1.Pod) *corev1.Container {
	if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		return nil
	}
	return etcdContainer(pod)
}

// etcdContainer returns the first container of pod that starts an etcd server, or nil.
func etcdContainer(pod *corev1.Pod) *corev1.Container {
	for i := range pod.Spec.Containers {
		c := &pod.Spec.Containers[i]
		if _, ok := newProcess(pod, c).etcd(); ok {
			return c
		}
	}
	return nil
}

func genericServing(_ process, s Settings) serving {
	client := s.clientAddress()
	return serving{
		clientPort: cmp.Or(client.port, defaultClientPort), peerPort: s.peerPort(), metricsPort: s.metricsPort(),
		tls: s.servesTLS(), serverName: s.serverName(),
	}
}

// genericExec uses the server's certificate as client certificate. That works if the certificate is valid
// for both. It returns nil if the settings are in a config file, because then the paths are unknown.
func genericExec(p process, s Settings) ([]string, string) { return execAs(p, s, servedFiles(s)) }

// ciliumImage contains etcd but not etcdctl (cilium/cilium images/clustermesh-apiserver/Dockerfile).
const ciliumImage = "clustermesh-apiserver"

// execAs returns the command line of etcdctl with a client certificate in the container.
func execAs(p process, s Settings, client clientFiles) ([]string, string) {
	if s["config-file"].From == FromFile || p.image() == ciliumImage {
		return nil, ""
	}
	endpoint := s.clientAddress()
	if endpoint.port == 0 {
		endpoint = address{"http", "127.0.0.1", defaultClientPort}
		if s.servesTLS() {
			endpoint.scheme = "https"
		}
	}
	return etcdctl(p, endpoint.dialable().String(), client), p.container.Name
}

// clientFiles are the paths of a client certificate in a container or on a node.
type clientFiles struct{ ca, cert, key string }

func servedFiles(s Settings) clientFiles {
	if !s.servesTLS() {
		return clientFiles{}
	}
	return clientFiles{s["trusted-ca-file"].Value, s["cert-file"].Value, s["key-file"].Value}
}

// etcdctl returns the command line of etcdctl. etcdctl fails if a flag and its ETCDCTL_ variable are both
// set (package flags, "conflicting environment variable is shadowed"). So we omit flags whose variable
// is set in the container, and replace ETCDCTL_ENDPOINTS with env.
func etcdctl(p process, endpoint string, files clientFiles) []string {
	argv := []string{"etcdctl"}
	if p.env["ETCDCTL_ENDPOINTS"] != "" {
		argv = []string{"env", "ETCDCTL_ENDPOINTS=" + endpoint, "etcdctl"}
	}
	for _, f := range []option{
		{"endpoints", endpoint},
		{"cacert", files.ca}, {"cert", files.cert}, {"key", files.key},
		{"command-timeout", commandTimeout},
	} {
		preset := p.env["ETCDCTL_"+strings.ToUpper(strings.ReplaceAll(f.name, "-", "_"))]
		if f.value != "" && preset == "" {
			argv = append(argv, "--"+f.name+"="+f.value)
		}
	}
	return argv
}
