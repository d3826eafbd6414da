package discover

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Podless is an etcd that the API servers use, and that no pod runs, although pods run another of theirs.
type Podless struct {
	Name string // as a Cluster would be called, such as "events"
	URLs []string
	// Missing means that it should run on the control plane's nodes. Otherwise it is an external etcd, which
	// has no pods even if it works.
	Missing bool
}

func (p Podless) String() string {
	return fmt.Sprintf("the API servers use etcd %s at %s, which no pod runs", p.Name, strings.Join(p.URLs, ","))
}

// Fix returns the next step.
func (p Podless) Fix() command.Text {
	check := directly(strings.Join(p.URLs, ","), clientFiles{"FILE", "FILE", "FILE"})
	if !p.Missing {
		return command.Textf("check it from a machine that can reach it: %s", check)
	}
	return command.Textf("put its manifest back into the kubelet's folder of static pods, on each control plane node; "+
		"if it is a system service, check it there: %s", check)
}

// podless returns the etcds in the API servers' flags that are not among clusters. A static pod disappears with its
// manifest, so a stopped etcd may leave no other trace.
func podless(clusters []Cluster, servers []APIServer) []Podless {
	known := readStores(servers)
	names := slices.Compact(slices.Sorted(maps.Values(known.byAddress)))
	var pods []Pod
	for _, c := range clusters {
		if !c.ControlPlane {
			continue
		}
		i := slices.Index(names, c.Name)
		if i < 0 {
			return nil // it may be any of them, under another name
		}
		names, pods = slices.Delete(names, i, i+1), append(pods, c.Pods...)
	}
	var all []Podless
	for _, name := range names {
		p, served := Podless{Name: name}, false
		for _, server := range servers {
			for _, a := range parseAddresses(strings.Join(server.etcdURLs(), ",")) {
				if known.byAddress[addressKey(a, server.Node)] != name {
					continue
				}
				p.URLs = append(p.URLs, a.String())
				for _, pod := range pods {
					onNode := a.isLocal() || a.host == pod.HostIP || a.host == pod.Node
					p.Missing = p.Missing || onNode
					served = served || onNode && a.port == pod.ClientPort // another address of a cluster that was found
				}
			}
		}
		slices.Sort(p.URLs)
		if p.URLs = slices.Compact(p.URLs); !served {
			all = append(all, p)
		}
	}
	return all
}

// etcdURLs returns the URLs of all etcds that s uses.
func (s APIServer) etcdURLs() []string {
	urls := slices.Clone(s.EtcdServers)
	for _, override := range s.EtcdOverrides {
		urls = append(urls, override...)
	}
	return urls
}
