package daemon

import (
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// admit returns store.ErrOtherCluster if the archive is another cluster's. The agent must then not even put a note
// there: a cluster that is rebuilt at the same addresses has the same cluster ID, and its notes would hold off the real
// writer. Nor may an agent look ready that would weaken the archive. Other errors are left to look.
func (a *Agent) admit(ctx context.Context) error {
	a.mu.Lock()
	ended := a.ended // the backup clears it
	a.mu.Unlock()
	if a.admitted && !store.RefusesWriter(ended) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, max(a.ticks(storeLimit), a.options.Timeout))
	defer cancel()
	options := a.options.Backup
	options.Sources = a.members.sources()
	err := backup.CheckCluster(ctx, options)
	a.admitted = err == nil
	if errors.Is(err, store.ErrNotSigning) {
		return fmt.Errorf("%w; install the agents again with --sign, or give the chart a signKeySecret", err)
	}
	if errors.As(err, new(*store.KeysError)) {
		return fmt.Errorf("%w; install the agents again with the archive's keys, or with --drop-recipient (Helm: droppedRecipients)", err)
	}
	if store.RefusesWriter(err) {
		return err
	}
	return nil
}
