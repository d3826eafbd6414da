package discover

import (
	"fmt"
	"maps"
	"path"
	"slices"
)

// mainStore is the name of the cluster in --etcd-servers.
const mainStore = "main"

// stores maps addresses to names of etcd clusters, according to the flags of the API servers.
type stores struct {
	byAddress map[string]string // by addressKey
	byPort    map[int]string    // "" if several clusters use the port
}

// readStores reads the flags of the API servers. A cluster for a single resource gets the resource's name,
// for example "events".
func readStores(servers []APIServer) stores {
	s := stores{map[string]string{}, map[int]string{}}
	for _, server := range servers {
		for _, resource := range slices.Sorted(maps.Keys(server.EtcdOverrides)) {
			s.add(path.Base(resource), server.Node, server.EtcdOverrides[resource])
		}
	}
	// Last, so that an override with the main cluster's address doesn't rename the main cluster.
	for _, server := range servers {
		s.add(mainStore, server.Node, server.EtcdServers)
	}
	s.countPorts(servers)
	return s
}

func (s stores) add(name, node string, urls []string) {
	for _, url := range urls {
		for _, a := range parseAddresses(url) {
			s.byAddress[addressKey(a, node)] = name
		}
	}
}

// countPorts fills byPort.
func (s stores) countPorts(servers []APIServer) {
	for _, server := range servers {
		for _, url := range server.etcdURLs() {
			for _, a := range parseAddresses(url) {
				name := s.byAddress[addressKey(a, server.Node)]
				if known, ok := s.byPort[a.port]; ok && known != name {
					name = "" // several clusters use the port
				}
				s.byPort[a.port] = name
			}
		}
	}
}

// addressKey returns host:port. For a loopback address it contains the node's name instead of the host.
func addressKey(a address, node string) string {
	if a.isLocal() {
		return fmt.Sprintf("%s@%d", node, a.port)
	}
	return a.hostPort()
}

// nameOf returns the name of the pod's cluster. It looks for the pod's address, or else for its port if only
// one cluster uses that. It returns "" if the API servers' flags don't show it.
func (s stores) nameOf(p *Pod) string {
	served := slices.Concat(p.Settings.addresses("advertise-client-urls"), p.Settings.addresses("listen-client-urls"))
	for _, a := range served {
		if name := s.byAddress[addressKey(a, p.Node)]; name != "" {
			return name
		}
		if name := s.byAddress[address{host: p.HostIP, port: a.port}.hostPort()]; name != "" && a.isWildcard() {
			return name
		}
	}
	return s.byPort[p.ClientPort]
}
