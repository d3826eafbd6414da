package maintaincmd

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/internal/facts"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// collector returns what collects the facts for the plan, and before each step.
func (o *defragOptions) collector(c *connect.Cluster) facts.Defrag {
	return facts.Defrag{
		Cluster: c, Timeout: o.Timeout, Now: o.now,
		Archive: func(ctx context.Context) health.Fact[health.Archive] {
			return facts.NewestBackup(o.Archived(ctx, o.Session, c), facts.Backups(ctx, c, o.NodeRoot, o.Timeout), o.now())
		},
	}
}
