package daemon

import (
	"context"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// reached is the etcd that the agent's last look has found.
type reached struct {
	cluster etcd.ID
	sources []etcd.Source
}

// ownsArchive returns nil if the archive has a full backup of the agent's etcd, which is no restored copy. That also
// rules out the empty folder of a share that is not mounted.
func (a *Agent) ownsArchive(ctx context.Context) error {
	a.mu.Lock()
	here, blind := a.reached, a.blind.err
	a.mu.Unlock()
	if blind != nil {
		return agent.FilesWait{Reason: "the agent is not ready"}
	}
	options := a.options.Backup
	options.Sources = here.sources
	if err := backup.CheckCluster(ctx, options); err != nil {
		return err
	}
	policy, err := options.Archive.Policy(ctx)
	if err != nil {
		return err
	}
	if lacking := policy.LackingNodeKeys(options.Settings); len(lacking) > 0 {
		return fmt.Errorf("in this archive they have a key of their own, %s, which is not among --node-files-recipient", store.JoinKeyIDs(lacking))
	}
	timelines, err := options.Archive.Timelines(ctx)
	if err != nil && !store.OnlyDamaged(err) {
		return err
	}
	all := make([]*store.Contents, len(timelines))
	for i, t := range timelines {
		if all[i], err = options.Archive.Contents(ctx, t); err != nil {
			return err
		}
	}
	for _, c := range slices.Backward(all) {
		switch {
		case len(c.Bases) == 0 || c.Timeline.Identity.Segment().Cluster != segment.ID(here.cluster):
		case store.Copies(all)[c.Timeline.ID]:
			return agent.FilesWait{Reason: "this cluster is a restored copy, and the archive keeps the files of its original", Long: true}
		default:
			return nil
		}
	}
	return agent.FilesWait{Reason: "the archive has no full backup of this etcd yet"}
}
