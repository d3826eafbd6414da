package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// findPlan opens the earlier state, and plans from it. A deletion that began before the history may be cancelled: at once,
// or after the backup that the user has named turns out to lack it too.
func (u *undeleter) findPlan(ctx context.Context) (plan *undelete.Plan, err error) {
	searches, named := u.moment.IsZero() && u.named != "", u.spec.NamesBackup() // of several objects, each has its own deletion
	if searches && !named {
		if plan, err := u.planStuck(ctx); plan != nil || err != nil {
			return plan, err
		}
	}
	if searches {
		u.moment = source.BeforeDeletion(u.target.Key())
	}
	u.moment = u.moment.OrKept()
	state, err := u.openEarlier(ctx, u.cluster, u.client, u.target, func(state *source.State) (err error) {
		u.then, u.revision, u.end, u.kept = state.Source, state.Revision, state.End, state.Kept
		if plan, err = u.firstPlan(ctx); u.waited != nil {
			state.Pin()
		}
		return u.sinceWhen(ctx, err)
	})
	lacks := errors.Is(err, past.ErrNotDeleted) || errors.Is(err, undelete.ErrTerminating) && !u.waiting && u.waited == nil
	if searches && named && lacks {
		if plan, stuckErr := u.planStuck(ctx); plan != nil || stuckErr != nil {
			return plan, stuckErr
		}
	}
	if err != nil {
		return nil, err
	}
	_, running := state.Source.(undelete.Etcd)
	u.closeThen, u.fellBack = state.Close, !running && !named
	return plan, nil
}

// noteKept lets a plan say that it is from an earlier state than was asked for.
func (u *undeleter) noteKept(plan *undelete.Plan) {
	if u.kept.IsZero() {
		return
	}
	asked := "the deletion"
	if u.at != "" {
		asked = render.Time(cmp.Or(u.moment.Time(), u.first.Time()))
	}
	text := fmt.Sprintf("this is the state of %s, the last backup before %s; the archive lacks the changes in between", render.Time(u.kept), asked)
	plan.Notes = append(plan.Notes, undelete.Note{Text: text})
}

func (u *undeleter) planStuck(ctx context.Context) (*undelete.Plan, error) {
	u.then, u.revision = u.client, 0
	return new(u.planner()).Stuck(ctx)
}
