package connect

import (
	"context"
	"net/netip"
	"path/filepath"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// withOwn adds the list of the node's own member, if that member is not in the list that came first. Otherwise its
// silent peers would be shown only if it happened to answer first.
func (n *nodeSearch) withOwn(ctx context.Context, own *Member, first []etcd.Member) []etcd.Member {
	if slices.ContainsFunc(first, func(m etcd.Member) bool { return n.isOwn(m, own) }) {
		return first
	}
	_, list, _ := own.list(ctx, probeTime(n.timeout)) // it may be down
	return slices.Concat(first, slices.DeleteFunc(list, func(m etcd.Member) bool { return among(first, m) }))
}

// among reports whether a list has a member at the client address of m.
func among(list []etcd.Member, m etcd.Member) bool {
	return slices.ContainsFunc(list, func(other etcd.Member) bool { return share(other.ClientURLs, m.ClientURLs) })
}

// strays returns the members of other clusters that answer where the node's manifest or data expect one of its own. A member
// that was wiped, or restored alone, lists only itself.
func (n *nodeSearch) strays(ctx context.Context, members, known []etcd.Member) (strays []etcd.Member) {
	peers, own := slices.Clip(n.cluster.Peers), n.cluster.Pods[0]
	// The manifest of kubeadm's first node names no others, but they keep calling. With TLS, only a member can answer us.
	if len(members) == 1 && own.TLS && own.PeerPort != 0 && filepath.Clean(n.root) == "/" {
		for _, address := range callers(own.PeerPort) {
			peers = append(peers, discover.Peer{Name: address.String(), URLs: []string{"https://" + netip.AddrPortFrom(address, uint16(own.PeerPort)).String()}})
		}
		for _, url := range nodecheck.Callers(n.root, own, mostCallers) { // without its data, it crashes when their leader calls
			peers = append(peers, discover.Peer{Name: url, URLs: []string{url}})
		}
	}
	for _, peer := range peers {
		known = append(slices.Clip(known), etcd.Member{Name: peer.Name, PeerURLs: peer.URLs, ClientURLs: n.guessClients(peer)})
	}
	known = slices.DeleteFunc(slices.Clone(known), func(m etcd.Member) bool {
		return among(members, m) || slices.ContainsFunc(members, func(listed etcd.Member) bool {
			return len(listed.ClientURLs) > 0 && share(listed.PeerURLs, m.PeerURLs) // one that never started may have refused this cluster
		})
	})
	c := n.open(known)
	defer c.Close() //nolint:errcheck // it was only asked
	for _, list := range parallel.Map(c.Members[1:], func(m *Member) []etcd.Member {
		_, list, _ := m.list(ctx, probeTime(n.timeout)) // no answer is normal: most of these machines were removed long ago
		return list
	}) {
		for _, m := range list {
			if len(m.ClientURLs) > 0 && !among(members, m) && !among(strays, m) {
				strays = append(strays, m)
			}
		}
	}
	return strays
}
