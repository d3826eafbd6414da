package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Label returns what to call a member from a database, so that a person finds its machine. etcd 3.5.12 stores no name for one
// that has joined later; it then gets that of the peer at its address, or else that address.
func Label(m etcd.Member, peers []discover.Peer) string {
	if m.Name != "" {
		return m.Name
	}
	if at := slices.IndexFunc(peers, func(p discover.Peer) bool { return slices.Equal(p.URLs, m.PeerURLs) }); at >= 0 {
		return peers[at].Name
	}
	return cmp.Or(strings.TrimSuffix(hostOf(cmp.Or(m.PeerURLs...)), ":2380"), m.ID.String())
}
