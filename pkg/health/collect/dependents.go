package collect

import (
	"cmp"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// dependents returns the API servers that reach etcd, or a part of their keys, only through this pod, and whether
// one of them is the one at host.
func dependents(servers []discover.APIServer, pod discover.Pod, host string) (names []string, ours bool) {
	for _, server := range servers {
		lists := append(slices.Collect(maps.Values(server.EtcdOverrides)), server.EtcdServers)
		if slices.ContainsFunc(lists, func(urls []string) bool { return len(urls) == 1 && leadsTo(urls[0], server.Node, pod) }) {
			names = append(names, cmp.Or(server.Pod, "kube-apiserver on "+server.Node))
			ours = ours || sameHost(server.URL, host)
		}
	}
	return names, ours
}

// leadsTo reports whether a URL, when used on node, leads to pod's client port.
func leadsTo(text, node string, pod discover.Pod) bool {
	u, err := url.Parse(text)
	if err != nil || cmp.Or(u.Port(), "2379") != strconv.Itoa(pod.ClientPort) {
		return false
	}
	host := u.Hostname()
	if ip := net.ParseIP(host); host == "localhost" || ip != nil && ip.IsLoopback() {
		return node == pod.Node
	}
	return host == pod.PodIP || host == pod.HostIP || slices.ContainsFunc(pod.ClientURLs, func(other string) bool { return sameHost(other, text) })
}

func sameHost(a, b string) bool {
	first, err := url.Parse(a)
	if err != nil {
		return false
	}
	second, err := url.Parse(b)
	return err == nil && first.Host != "" && first.Host == second.Host
}
