package discover

import (
	"cmp"
	"net"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// Defaults of kube-apiserver's flags (pkg/controlplane/apiserver/options, storage/storagebackend).
const (
	defaultSecurePort = "6443"
	defaultEtcdPrefix = "/registry"
)

// readAPIServers returns the kube-apiserver pods in pods that belong to this cluster.
func readAPIServers(pods []corev1.Pod) []APIServer {
	var servers []APIServer
	for i := range pods {
		if server, ok := readAPIServer(&pods[i]); ok {
			servers = append(servers, server)
		}
	}
	slices.SortFunc(servers, func(a, b APIServer) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Pod, b.Pod))
	})
	return servers
}

func readAPIServer(pod *corev1.Pod) (APIServer, bool) {
	if pod.Namespace != systemNamespace {
		return APIServer{}, false
	}
	for i := range pod.Spec.Containers {
		p := newProcess(pod, &pod.Spec.Containers[i])
		if run, ok := findInvocation(p.argv(), "kube-apiserver"); ok {
			return newAPIServer(pod, parseFlags(run.args)), true
		}
	}
	return APIServer{}, false
}

func newAPIServer(pod *corev1.Pod, flags []option) APIServer {
	values := map[string]string{}
	for _, f := range flags {
		if values[f.name] != "" && strings.HasPrefix(f.name, "etcd-servers") {
			f.value = values[f.name] + "," + f.value // a flag with a list may be repeated
		}
		values[f.name] = f.value
	}
	host := cmp.Or(values["advertise-address"], pod.Status.HostIP, pod.Status.PodIP)
	server := APIServer{
		Pod: pod.Name, Node: pod.Spec.NodeName,
		EtcdServers:   input.List(values["etcd-servers"], ","),
		EtcdOverrides: parseOverrides(values["etcd-servers-overrides"]),
		EtcdPrefix:    cmp.Or(values["etcd-prefix"], defaultEtcdPrefix),
		Flags:         values,
	}
	if host != "" {
		server.URL = "https://" + net.JoinHostPort(host, cmp.Or(values["secure-port"], defaultSecurePort))
	}
	return server
}

// EncryptionConfig returns the path on the node of the file that the API server in a static pod gets as
// --encryption-provider-config; empty: it encrypts nothing.
func EncryptionConfig(pod *corev1.Pod) (file string) {
	return StaticFile(pod, "encryption-provider-config")
}

// parseOverrides parses --etcd-servers-overrides: "group/resource#URL;URL,…".
func parseOverrides(value string) map[string][]string {
	overrides := map[string][]string{}
	for _, one := range input.List(value, ",") {
		if resource, urls, ok := strings.Cut(one, "#"); ok {
			overrides[resource] = input.List(urls, ";")
		}
	}
	if len(overrides) == 0 {
		return nil
	}
	return overrides
}
