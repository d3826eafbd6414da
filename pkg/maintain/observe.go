package maintain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// await observes the members until want returns nil or the error final, which may be nil. After limit, it returns
// want's last error. It continues after ctx has ended, because it follows a step that was done.
func (m Members) await(ctx context.Context, timeout, limit time.Duration, want func(etcd.Overview) error, final error) (etcd.Overview, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	var last error
	for {
		overview := etcd.Observe(ctx, m, timeout)
		err := want(overview)
		if err == nil || errors.Is(err, final) {
			return overview, err
		}
		if last == nil || ctx.Err() == nil { // an observation that was cut short explains nothing
			last = err
		}
		if deadline.Sleep(ctx, eachPoll) != nil {
			return overview, last
		}
	}
}

// leaderVars returns how the leader sees the other members. It is empty if the leader has no such page.
func leaderVars(ctx context.Context, leader etcd.Control, timeout time.Duration) (etcd.Vars, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch page, err := leader.Page(ctx, "/debug/vars"); {
	case errors.Is(err, etcd.ErrNoPage):
		return etcd.Vars{}, nil
	case err != nil:
		return etcd.Vars{}, err
	default:
		return page.Vars()
	}
}

// checkCaughtUp returns an error if the leader says that a member is not in sync, so that it can't lead. If the leader can't
// be asked, notice is told: a client port without HTTP fails in the same way, and the member's own status was checked.
func checkCaughtUp(ctx context.Context, leader etcd.Control, id etcd.ID, name string, timeout time.Duration, notice func(string)) error {
	vars, err := leaderVars(ctx, leader, timeout)
	switch state := vars.Raft.Progress[id].State; {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		notice(fmt.Sprintf("not checked: whether the leader also sees that %s has caught up (%s)", name, etcd.Shorten(err)))
	case state != "" && state != "StateReplicate":
		return withNext(fmt.Errorf("%w: %s has not caught up with the leader (%s)", ErrUnready, name, state), waitMinutes)
	}
	return nil
}
