package discover

import (
	"cmp"
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// externalClusters returns the etcds in the flags of the API servers, with a member for each address. The flags may omit
// members, or name a load balancer: only etcd knows that.
func externalClusters(servers []APIServer, pods []corev1.Pod, nodes nodeSet) []Cluster {
	id := distro.External
	if slices.ContainsFunc(servers, isKubespray) {
		id = distro.Kubespray
	}
	var clients []Pod
	for _, server := range servers {
		if c, ok := apiServersNode(server, pods, nodes); ok && !slices.ContainsFunc(clients, func(p Pod) bool { return p.Node == c.Node }) {
			clients = append(clients, c)
		}
	}
	known := readStores(servers)
	var clusters []Cluster
	for _, name := range slices.Compact(slices.Sorted(maps.Values(known.byAddress))) {
		c := clusterOutsidePods(name, id)
		for _, server := range servers {
			for _, a := range parseAddresses(strings.Join(server.etcdURLs(), ",")) {
				if known.byAddress[addressKey(a, server.Node)] == name && a.isConcrete() {
					c.addMember(memberAt(a, server.Node, clients, nodes))
				}
			}
		}
		slices.SortFunc(c.Pods, func(a, b Pod) int {
			return cmp.Or(slices.Compare(a.ClientURLs, b.ClientURLs), cmp.Compare(a.Node, b.Node))
		})
		if c.ClientNodes = clients; len(c.Pods) > 0 && len(clients) > 0 {
			clusters = append(clusters, c)
		}
	}
	return clusters
}

// addMember adds a member, unless c has it already. Two addresses of one node with the same port are one member.
func (c *Cluster) addMember(member Pod) {
	i := slices.IndexFunc(c.Pods, func(p Pod) bool {
		return p.Node == member.Node && p.ClientPort == member.ClientPort && (p.Node != "" || slices.Equal(p.ClientURLs, member.ClientURLs))
	})
	switch {
	case i < 0:
		c.Pods = append(c.Pods, member)
	case parseAddresses(c.Pods[i].ClientURLs[0])[0].isLocal(): // other nodes can use only the other address
		c.Pods[i] = member
	}
}

// memberAt returns the member at an address that the API server on node uses.
func memberAt(a address, node string, clients []Pod, nodes nodeSet) Pod {
	member := Pod{Namespace: systemNamespace, NodeReady: true, Ready: true}
	if i := slices.IndexFunc(clients, func(c Pod) bool {
		return a.isLocal() && c.Node == node || !a.isLocal() && (a.host == c.HostIP || hasAddress(nodes[c.Node].node, a.host))
	}); i >= 0 {
		member = clients[i]
	}
	a.port = cmp.Or(a.port, defaultClientPort)
	member.ClientPort, member.TLS, member.ClientURLs = a.port, a.scheme == "https", []string{a.dialable().String()}
	return member
}

// hasAddress reports whether host is an address of a node, or its name with or without a domain.
func hasAddress(node *corev1.Node, host string) bool {
	ip := net.ParseIP(host)
	if ip == nil && (host == node.Name || strings.HasPrefix(host, node.Name+".")) {
		return true
	}
	return slices.ContainsFunc(node.Status.Addresses, func(a corev1.NodeAddress) bool {
		return a.Address == host || ip != nil && ip.Equal(net.ParseIP(a.Address))
	})
}

// apiServersNode returns the node of an API server as a client node, with that pod's own image and files. It returns
// false unless it is a control plane node.
func apiServersNode(server APIServer, pods []corev1.Pod, nodes nodeSet) (Pod, bool) {
	at := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Namespace == systemNamespace && p.Name == server.Pod })
	if at < 0 || !nodes[server.Node].isControlPlane() {
		return Pod{}, false
	}
	pod, c := &pods[at], clientNode(nodes[server.Node].node)
	c.HostIP = cmp.Or(pod.Status.HostIP, c.HostIP)
	for i := range pod.Spec.Containers {
		p := newProcess(pod, &pod.Spec.Containers[i])
		if _, ok := findInvocation(p.argv(), "kube-apiserver"); !ok {
			continue
		}
		c.Image = p.container.Image
		files := NodeFiles{hostPathOf(p, server.Flags["etcd-cafile"]), hostPathOf(p, server.Flags["etcd-certfile"]), hostPathOf(p, server.Flags["etcd-keyfile"])}
		if path.IsAbs(files.CA) && path.IsAbs(files.Cert) && path.IsAbs(files.Key) {
			c.NodeFiles = &files
		}
	}
	return c, true
}

// isKubespray reports whether an API server has kubespray's names for its certificate: ca.pem and node-HOST.pem, with
// node-HOST-key.pem (roles/kubernetes/control-plane/defaults/main/etcd.yml). The folder is a variable of the inventory.
func isKubespray(server APIServer) bool {
	cert, key := server.Flags["etcd-certfile"], server.Flags["etcd-keyfile"]
	return path.Base(server.Flags["etcd-cafile"]) == "ca.pem" && strings.HasPrefix(path.Base(cert), "node-") &&
		key == strings.TrimSuffix(cert, ".pem")+"-key.pem"
}

// isTalos reports whether an API server runs on Talos, where no pod of ours could read its certificate.
func isTalos(server APIServer, nodes nodeSet) bool {
	node := nodes[server.Node].node
	return strings.HasPrefix(server.Flags["etcd-certfile"], "/system/secrets/") || node != nil && strings.HasPrefix(node.Status.NodeInfo.OSImage, "Talos")
}
