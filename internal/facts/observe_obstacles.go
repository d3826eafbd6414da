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
func obstacles(ctx context.Context, f *cluster.Observation) (found []cluster.Obstacle) {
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
	findings := checks.Peers(ctx, host, planned)
	if f.Verdict.HasQuorum == nil || !*f.Verdict.HasQuorum { // otherwise the API server's connection is tried
		findings = append(findings, checks.Servers(ctx, host)...)
	}
	for _, finding := range findings {
		found = append(found, cluster.Obstacle(finding))
	}
	return found
}
