package facts

import (
	"context"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/checks"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// obstacles runs recover's checks of the calls that this node will make. While etcd is down, nothing else shows that they would fail.
// works is whether this node's member is healthy.
func obstacles(ctx context.Context, f *cluster.Observation, works bool) (found []cluster.Obstacle) {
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
	host := node.StaticPods{Kubernetes: filepath.Dir(filepath.Dir(f.Node.Manifest))}
	var findings []checks.Finding
	switch {
	case works && f.Node.Kernel.Proxied: // it works through the connections that its peers open, and complains only later
		findings = checks.DeadProxy(ctx, host, planned)
	case works:
	case f.Verdict.HasQuorum != nil && *f.Verdict.HasQuorum: // the API server's connection is tried
		findings = checks.Peers(ctx, host, planned)
	default:
		findings = append(checks.Peers(ctx, host, planned), checks.Servers(ctx, host)...)
	}
	for _, finding := range findings {
		found = append(found, cluster.Obstacle(finding))
	}
	return found
}
