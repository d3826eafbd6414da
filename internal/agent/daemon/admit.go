package daemon

import (
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// admit returns store.ErrOtherCluster if the archive is another cluster's. The agent must then not even put a note
// there: a cluster that is rebuilt at the same addresses has the same cluster ID, and its notes would hold off the real
// writer. Other errors are left to look.
func (a *Agent) admit(ctx context.Context) error {
	a.mu.Lock()
	ended := a.ended // the backup clears it
	a.mu.Unlock()
	if a.admitted && !errors.Is(ended, store.ErrOtherCluster) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, max(a.ticks(storeLimit), a.options.Timeout))
	defer cancel()
	options := a.options.Backup
	options.Sources = a.members.sources()
	err := backup.CheckCluster(ctx, options)
	if a.admitted = err == nil; errors.Is(err, store.ErrOtherCluster) {
		return err
	}
	return nil
}
