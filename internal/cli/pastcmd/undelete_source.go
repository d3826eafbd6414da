package pastcmd

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/internal/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// findPlan opens the earlier state, and plans from it.
func (u *undeleter) findPlan(ctx context.Context) (plan *undelete.Plan, err error) {
	if u.moment.IsZero() && u.named != "" && !u.spec.NamesBackup() {
		u.then = u.client
		if plan, err := new(u.planner()).Stuck(ctx); plan != nil || err != nil {
			return plan, err
		}
	}
	if u.moment.IsZero() && u.named != "" { // of several objects, each has its own deletion
		u.moment = source.BeforeDeletion(u.target.Key())
	}
	named := u.spec.NamesBackup()
	state, err := u.openEarlier(ctx, u.cluster, u.client, u.target, func(state *source.State) (err error) {
		u.then, u.revision, u.end = state.Source, state.Revision, state.End
		if plan, err = u.firstPlan(ctx); u.waited != nil {
			state.Pin()
		}
		return u.sinceWhen(ctx, err)
	})
	if err != nil {
		return nil, err
	}
	_, running := state.Source.(undelete.Etcd)
	u.closeThen, u.fellBack = state.Close, !running && !named
	return plan, nil
}
