package undelete

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// planOne plans for one object, or for objects of one type.
func (u *undeleter) planOne(ctx context.Context) (*Plan, error) {
	plan, err := u.openAndPlan(ctx)
	if err != nil {
		return nil, cmp.Or(u.explainStuck(ctx, err), u.explainOne(ctx, err))
	}
	return plan, u.checkOverwritten(ctx, plan)
}

// openAndPlan opens the earlier state, and plans from it. A deletion that began before the history may be cancelled: at once,
// or after the backup that the user has named turns out to lack it too.
func (u *undeleter) openAndPlan(ctx context.Context) (plan *Plan, err error) {
	searches := u.At.IsZero() && u.Target.Name != "" // of several objects, each has its own deletion
	named, at := u.Spec.NamesBackup(), u.At.Moment
	if searches && !named {
		if plan, err := u.planStuck(ctx); plan != nil || err != nil {
			return plan, err
		}
	}
	if searches {
		at = source.BeforeDeletion(u.Target.key)
	}
	state, err := source.Open(ctx, u.Spec, at.OrKept(), func(state *source.State) (err error) {
		u.then, u.revision, u.end, u.kept = state.Source, state.Revision, state.End, state.Kept
		plan, err = u.firstPlan(ctx)
		if u.waited != nil {
			state.Pin()
		}
		return u.sinceWhen(ctx, err)
	})
	unawaited := errors.Is(err, ErrTerminating) && !u.waiting && u.waited == nil
	lacks := errors.Is(err, past.ErrNotDeleted) || unawaited
	if searches && named && lacks {
		if plan, stuckErr := u.planStuck(ctx); plan != nil || stuckErr != nil {
			return plan, stuckErr
		}
	}
	if err != nil {
		return nil, err
	}
	_, running := state.Source.(Etcd)
	u.closeThen, u.fellBack = state.Close, !running && !named
	return plan, nil
}

func (u *undeleter) planStuck(ctx context.Context) (*Plan, error) {
	u.then, u.revision = u.Etcd, 0
	return new(u.planner()).Stuck(ctx)
}

// checkOverwritten returns an error that leads to revert if a plan is empty, because its one object was changed and not deleted.
func (u *undeleter) checkOverwritten(ctx context.Context, plan *Plan) error {
	chosen := !u.At.IsZero() || u.Spec.NamesBackup() // or else the plan is from a deletion, which was cancelled
	single := u.Target.Name != "" && !(Object{Object: u.Target.Object}).holdsOthers()
	empty := !plan.Writes() && len(plan.Left) == 0
	if !chosen || !single || !empty {
		return nil
	}
	changed, err := wasOverwritten(ctx, u.then, u.Etcd, plan.Revision, u.Target.key)
	if err != nil || !changed {
		return err
	}
	return command.WithHint(fmt.Errorf("%s was not deleted, but has been changed since revision %d", u.Target.Describe(), plan.Revision),
		"to give it its old content: %s", u.withSource("revert", objectAt(u.Target.Object, plan.Revision)...))
}
