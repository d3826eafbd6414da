package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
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

// CheckLock lets a plan of members show that another kind of command is at work, or that this is not known. The lock of a
// member command may be that of a killed one, which the run takes over.
func CheckLock(ctx context.Context, members Members, timeout time.Duration) (refusals []Refusal, warnings []warning.Warning) {
	holder, err := lock.Look(ctx, members, timeout)
	if err != nil {
		warnings = append(warnings, warning.Advisory(warning.Cost, "it is not known whether another command is at work, so the run may refuse: %s",
			etcd.Shorten(err)))
	}
	if holder.Work != 0 && holder.Work != lock.Change {
		refusals = append(refusals, Refusal{fmt.Sprintf("%s (if it was killed, the lock ends in %s)", holder.Work, holder.Left), awaitLock})
	}
	return refusals, warnings
}
