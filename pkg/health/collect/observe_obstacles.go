package collect

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// obstacles runs recover's checks of the calls that this node will make. While etcd is down, nothing else shows that they would fail.
// works is whether this node's member is healthy.
func obstacles(ctx context.Context, f *health.Observation, works bool) []nodecheck.Obstacle {
	if !f.Kubeadm || !f.Node.Live {
		return nil
	}
	var members []etcd.Member
	for _, row := range f.Members {
		if row.Member != nil {
			members = append(members, *row.Member)
		}
	}
	if members == nil { // the disk may still have some that were removed
		members = f.Node.KnownMembers()
	}
	var planned []restore.Target
	for _, m := range members {
		if m.Name != "" {
			planned = append(planned, restore.Target{Name: m.Name, PeerURLs: m.PeerURLs})
		}
	}
	host := hostOf(f)
	switch {
	case works && f.Node.Kernel.Proxied: // it works through the connections that its peers open, and complains only later
		return nodecheck.DeadProxy(ctx, host, planned)
	case works:
		return nil
	case f.Tally.QuorumWorks(): // the API server's connection is tried
		return nodecheck.Peers(ctx, host, planned)
	}
	return append(nodecheck.Peers(ctx, host, planned), nodecheck.Servers(ctx, host)...)
}

func hostOf(f *health.Observation) node.StaticPods {
	return node.StaticPods{Kubernetes: filepath.Dir(filepath.Dir(f.Node.Manifest))}
}

// otherPrefix runs recover's check of the API server's prefix against a member that is left without a quorum.
func (o Observer) otherPrefix(ctx context.Context, f *health.Observation) []nodecheck.Obstacle {
	const usual = "/registry"
	own := f.Node.Prefix()
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return m.Status != nil && !m.Status.Learner && m.Status.Revision > 1 })
	if !f.Kubeadm || !f.Node.Live || f.Node.APIServer == nil || own == usual || at < 0 || len(f.Working()) > 0 {
		return nil
	}
	survivor := memberOf(o.Cluster, f.Members[at])
	if survivor == nil || survivor.Client == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	lacksOwn, ownErr := lacks(ctx, survivor.Client, own+"/namespaces/")
	lacksUsual, usualErr := lacks(ctx, survivor.Client, usual+"/namespaces/")
	if ownErr != nil || usualErr != nil || !lacksOwn || lacksUsual {
		return nil // recover checks again, with the data at hand
	}
	return nodecheck.OtherPrefix(hostOf(f), nodecheck.Origin{Own: true, Prefix: usual + "/"}, own+"/")
}
