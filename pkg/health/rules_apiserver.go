package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// formerServers finds an address in --etcd-servers that no member has. It could be a proxy, unless members are named beside it.
func (f facts) formerServers() []Finding {
	if f.Node == nil || f.Node.APIServer == nil {
		return nil
	}
	var urls []string
	for _, m := range f.Members {
		if m.Member == nil || len(m.Member.ClientURLs) == 0 {
			return nil
		}
		urls = append(urls, m.Member.ClientURLs...)
	}
	servers := f.Node.APIServer.Servers
	at := slices.IndexFunc(servers, func(server string) bool {
		host, _ := addressOf(server)
		return host.IsGlobalUnicast() && differ([]string{server}, urls)
	})
	if at < 0 || !slices.ContainsFunc(servers, func(server string) bool { return slices.Contains(urls, server) }) {
		return nil
	}
	return []Finding{newFinding(etcd.Attention, etcd.LevelWarning, "the API server on this node is given "+servers[at]+", which is no member's address",
		advice.ListMembers(f.Node.APIServer.Manifest, urls))}
}
