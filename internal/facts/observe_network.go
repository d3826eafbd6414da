package facts

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// links returns the peers to which each member that answers is connected.
func links(ctx context.Context, c *connect.Cluster, overview etcd.Overview) map[string]cluster.Fact[[]etcd.ID] {
	answers := func(_ *connect.Member, view etcd.MemberView) bool { return view.Status != nil && view.Member != nil }
	return askEach(c, overview, answers, func(m *connect.Member, view etcd.MemberView) (peers []etcd.ID, err error) {
		metrics, err := m.Metrics(ctx) // nil has no values
		for _, peer := range overview.Members {
			// A peer that was never connected has no series (server/v3 rafthttp, peerStatus).
			if active, _ := metrics.Value("etcd_network_active_peers", "Local", view.ID().String(), "Remote", peer.ID().String()); active > 0 {
				peers = append(peers, peer.ID())
			}
		}
		return peers, err
	})
}

// onLiveNode reports whether this runs on the node, and not only with its disk.
func (o Observer) onLiveNode() bool {
	return o.Cluster.Node != nil && filepath.Clean(o.NodeRoot) == "/"
}

// lacksLink reports whether this node's member is apart from a peer, by its metrics or by its log.
func lacksLink(f *cluster.Observation) bool {
	own, asked := f.Links[f.Own]
	return asked && f.Node != nil && (own.Known() && len(own.Value) < len(f.Members)-1 ||
		slices.ContainsFunc(f.Members, func(m etcd.MemberView) bool { return f.Node.Run.ComplaintAbout(m.ID(), f.At) != "" }))
}

// listening returns the endpoints that take connections, although they gave no answer in time.
func listening(ctx context.Context, overview etcd.Overview) map[string]cluster.Ports {
	late := slices.DeleteFunc(slices.Clone(overview.Members), func(m etcd.MemberView) bool {
		return m.Status != nil || !errors.Is(m.Err, context.DeadlineExceeded)
	})
	all := map[string]cluster.Ports{}
	for _, port := range parallel.Map(late, func(m etcd.MemberView) cluster.Port { return knock(ctx, m.Source) }) {
		if port.Reach == cluster.Open {
			all[port.Address] = cluster.Ports{Client: port}
		}
	}
	return all
}

// ports tries the ports of the other members. Only a member's machine has to reach them all.
func (o Observer) ports(ctx context.Context, overview etcd.Overview) map[string]cluster.Ports {
	if o.Cluster.Node == nil && o.Cluster.Transport == connect.Direct && overview.Verdict.State == etcd.Down {
		return listening(ctx, overview)
	}
	if !o.onLiveNode() || o.Cluster.Node.Remote {
		return nil
	}
	all, others := map[string]cluster.Ports{}, o.Cluster.Members[1:]
	for i, ports := range parallel.Map(others, func(m *connect.Member) cluster.Ports {
		both := parallel.Map([][]string{m.Clients, m.Peers}, func(urls []string) cluster.Port { return knockAny(ctx, urls) })
		if (both[0].Reach == cluster.Open) != (both[1].Reach == cluster.Open) { // a packet was lost, or etcd has just started or ended
			return cluster.Ports{Peer: knockAny(ctx, m.Peers), Client: knockAny(ctx, m.Clients)}
		}
		return cluster.Ports{Client: both[0], Peer: both[1]}
	}) {
		all[others[i].Name] = ports
	}
	return all
}

// knockAny returns the first of another machine's URLs that is open, or else the last.
func knockAny(ctx context.Context, urls []string) (port cluster.Port) {
	for _, address := range connect.Addresses(urls) {
		host, _, _ := net.SplitHostPort(address) // knock reports nothing for a bad one
		if ip := net.ParseIP(host); port.Reach != cluster.Open && host != "localhost" && !ip.IsLoopback() && !ip.IsUnspecified() {
			port = knock(ctx, address)
		}
	}
	return port
}

// knock opens a connection, and sends nothing. It waits only briefly, because the machine is often switched off.
func knock(ctx context.Context, address string) cluster.Port {
	port, dialer := cluster.Port{Address: address}, net.Dialer{Timeout: deadline.Scale(ctx, time.Second)}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	failed, isNetwork := errors.AsType[net.Error](err)
	switch {
	case err == nil:
		port.Reach = cluster.Open
		_ = conn.Close() // nothing was sent
	case errors.As(err, new(*net.DNSError)):
	case errors.Is(err, syscall.ECONNREFUSED):
		port.Reach = cluster.Refused
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH),
		errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EINVAL): // a route of the type prohibit or blackhole
		port.Reach = cluster.NoRoute
	case isNetwork && failed.Timeout():
		port.Reach = cluster.Dropped
	}
	return port
}
