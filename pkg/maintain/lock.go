package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
)

// ErrLocked means that another command is defragmenting, changing, restarting or recovering the members.
var ErrLocked = lock.ErrHeld

// hold takes or confirms the lock, and then observes the members. If both fail, the lock's error counts only if another
// command is the cause: otherwise check says better what is wrong with the cluster.
func hold(ctx context.Context, l *lock.Lock, members Members, check func(etcd.Overview) error) (etcd.Overview, error) {
	err := l.Hold(ctx)
	overview := etcd.Observe(ctx, members, l.Timeout)
	switch {
	case ctx.Err() != nil:
		return overview, ctx.Err()
	case errors.Is(err, lock.ErrHeld):
		return overview, withNext(fmt.Errorf("%w: %w", ErrUnready, err), awaitLock)
	case errors.Is(err, lock.ErrLost):
		return overview, withNext(fmt.Errorf("%w: %w", ErrUnready, err), planAgain)
	}
	return overview, cmp.Or(check(overview), err)
}
