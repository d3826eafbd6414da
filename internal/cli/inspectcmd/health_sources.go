package inspectcmd

import (
	"context"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/views"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/internal/etcd/objects"
	"github.com/kubectl-etcd/kubectl-etcd/internal/facts"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/handmade"
	"github.com/kubectl-etcd/kubectl-etcd/internal/past/native"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// sources returns the functions that collect the facts for health.
func (o *healthOptions) sources(c *connect.Cluster, survey func() cluster.Fact[objects.Survey]) health.Sources {
	s := health.Sources{
		Timeout: o.Timeout, Sample: o.sample, Deep: o.deep, Now: o.now,
		WithoutKubernetes: "etcd was reached without Kubernetes",
		Archive:           func(ctx context.Context) health.Fact[health.Archive] { return o.Archived(ctx, o.Session, c) },
	}
	s.Members = facts.Members(c)
	s.HandMade = func(ctx context.Context) health.Fact[[]handmade.Edits] {
		return facts.HandMade(ctx, c, o.NodeRoot, o.Timeout)
	}
	s.Snapshots = func(ctx context.Context) health.Fact[native.Set] {
		return facts.Snapshots(ctx, c, o.NodeRoot, o.Timeout)
	}
	k := &facts.Kubernetes{Cluster: c, Deep: o.readsKeys(), Timeout: o.Timeout, Objects: survey}
	if c.Node != nil && c.Node.APIServer != nil && c.Name == "main" {
		s.Kubernetes = func(ctx context.Context) *health.Kubernetes { return k.CollectOnNode(ctx, o.NodeRoot) }
	}
	if c.Kubernetes != nil {
		k.Agents = func(ctx context.Context) []health.Agent {
			return facts.Agents(facts.AskAgents(ctx, c.Kubernetes, c.Cluster, o.Timeout), describeBackup)
		}
		s.Kubernetes = k.Collect
	} else if o.Location == "" {
		s.Archive = o.NewestBackup(&o.ArchiveFlags, c, o.now)
	}
	return s
}

// describeBackup returns the state of a continuous backup with its reasons, and the fix.
func describeBackup(b agent.Backup) (string, command.Text) {
	parts := append([]string{views.BackupSummary(b)}, b.Reasons...)
	if rebuild := views.RebuildSummary(b); rebuild != "" {
		parts = append(parts, "rebuild: "+rebuild)
	}
	return strings.Join(parts, "; "), views.BackupFix(b)
}
