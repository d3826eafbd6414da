package cmd

import (
	"cmp"
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// findPlan plans from the source that the flags name. If they name none, it tries the running etcd, then an archive.
func (u *undeleter) findPlan(ctx context.Context) (*undelete.Plan, error) {
	plan, err := u.openAndPlan(ctx)
	if u.file != "" || u.location != "" || u.waited != nil || !u.forgotten(ctx, err) {
		return plan, err
	}
	if found, findErr := u.findArchive(ctx, &u.undeleteOptions.target, u.cluster); !found {
		return nil, cmp.Or(findErr, err)
	}
	return u.openAndPlan(ctx)
}

// forgotten reports whether a plan may have failed because etcd's history is too short. An object that exists doesn't
// count: an archive may have a deletion of it from weeks ago, which the user doesn't mean.
func (u *undeleter) forgotten(ctx context.Context, cause error) bool {
	if u.at != "" || !errors.Is(cause, past.ErrNotDeleted) {
		return errors.Is(cause, past.ErrForgotten)
	}
	now, err := past.Get(ctx, u.client, u.target.Key(), 0)
	return err == nil && now == nil
}

func (u *undeleter) openAndPlan(ctx context.Context) (plan *undelete.Plan, err error) {
	if u.then, u.revision, u.closeThen, err = u.source(ctx, u.client, u.target); err != nil {
		return nil, err
	}
	plan, err = u.firstPlan(ctx)
	return plan, u.sinceWhen(ctx, err)
}
