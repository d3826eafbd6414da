package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
)

// ErrLocked means that another command is defragmenting, changing, restarting or recovering the members.
var ErrLocked = lock.ErrHeld

// LockedFor returns when the lock of another command expires if it is not renewed; 0 if there is no
// lock or no voter answers.
func LockedFor(ctx context.Context, members Members, _ etcd.Overview, timeout time.Duration) time.Duration {
	holder, _ := lock.Look(ctx, members, timeout)
	return holder.Left
}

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
