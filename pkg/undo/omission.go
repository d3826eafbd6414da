package undo

import (
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This file deals with the missing objects that a plan lacks, although the user probably wants them.

func leftOf(o history.Omission) Left {
	return Left{Object: Object{Object: o.Object.Object, Kind: o.Kind}, Reason: o.Reason}
}

// addOmissions adds omissions to what stays deleted, and returns those that the plan did not deal with already.
func addOmissions(plan *Plan, omissions []history.Omission) (added []history.Omission) {
	known := namesOf(slices.Concat(plan.Objects, ObjectsOf(slices.Concat(plan.NewUID, plan.Rebuilt, plan.StillDeleted(Outcome{})))))
	isAdded := map[registry.Object]bool{}
	for _, o := range omissions {
		if name := o.Object.Object; !known[name] {
			known[name], isAdded[name], added = true, true, append(added, o)
		}
	}
	plan.Left = slices.DeleteFunc(plan.Left, func(left Left) bool { return isAdded[left.Object.Object] }) // its deletion had begun
	for _, o := range added {
		plan.Left = append(plan.Left, leftOf(o))
	}
	return added
}

// earlierDeletions returns those of the omissions that were deleted just before the target, for [Plan.replanWith].
func earlierDeletions(prefix string, omissions []history.Omission) (objects []Object, kept keptObjects) {
	var chosen []registry.Object
	for _, o := range omissions {
		if o.Values != nil {
			objects, chosen, kept.Values = append(objects, leftOf(o).Object), append(chosen, o.Object.Object), append(kept.Values, o.Values...)
		}
	}
	kept.Target = Several(prefix, chosen)
	return objects, kept
}

func (u *undeleter) warnOfEarlier(cause error) {
	u.User.Warn(warning.Advisory(warning.Detour, "it is not known whether more was deleted just before: %s", etcd.Shorten(cause)))
}

// offerOmissions asks whether what was deleted just before the target comes back too, and returns the plan to go on with.
func (u *undeleter) offerOmissions(ctx context.Context, plan *Plan) (*Plan, error) {
	objects, more := earlierDeletions(u.Target.prefix, u.omitted)
	if len(objects) == 0 || plan.OtherCluster || u.User.Include == nil {
		return plan, nil
	}
	wanted, err := u.User.Include(ctx, plan.Target, objects)
	if !wanted || err != nil {
		return plan, err
	}
	var wider *Plan
	if err = u.refresh(ctx); err == nil {
		wider, err = plan.replanWith(ctx, more, u.Etcd)
	}
	if err != nil { // the first plan may have the only copy of its objects
		u.User.Warn(warning.Shortfall("the plan goes on without them: %s", etcd.Shorten(err)))
		return plan, ctx.Err()
	}
	u.omitted = addOmissions(wider, slices.DeleteFunc(u.omitted, func(o history.Omission) bool { return more.Target.Is(o.Object.Object) }))
	return wider, nil
}
