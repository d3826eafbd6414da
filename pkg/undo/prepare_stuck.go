package undo

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// planStuck plans to cancel the deletion of a single object that began before the running etcd's history. That needs no
// backup. It returns nil for any other object, and if the deletion can't be cancelled.
func (u *undeleter) planStuck(ctx context.Context) (*Plan, error) {
	now, err := past.Get(ctx, u.Etcd, u.Target.Key(), 0)
	if err != nil || now == nil {
		return nil, err
	}
	if object, _ := registry.Metadata(now.Value); object == nil || object.DeletionTimestamp == nil {
		return nil, nil
	}
	if _, err := past.FindDeletion(ctx, u.Etcd, now.Key); !errors.Is(err, past.ErrNotDeleted) {
		return nil, err
	}
	kept := keptObjects{Target: u.Target, Values: []past.KeyValue{*now}, Then: u.Etcd, Revision: now.ModRevision}
	if u.Target.Group != "" {
		dependents, floor, err := u.lostDependents(ctx)
		if err != nil {
			return nil, err
		}
		kept.Values, kept.Revision = append(kept.Values, dependents...), floor
		kept.Notes = []Note{{Text: "its deletion began before the history does; what its operator had removed by then is only in a backup"}}
	}
	plan, err := kept.Plan(ctx, u.Etcd)
	if err != nil || !slices.ContainsFunc(plan.Objects, func(o Object) bool { return o.Object == u.Target.Object && o.Held != "" }) {
		return nil, err
	}
	u.then, u.running, u.revision, u.choice = u.Etcd, true, 0, nil
	return plan, nil
}

// lostDependents returns the objects with any owner that were intact at floor, the start of the running etcd's history,
// and no longer are.
func (u *undeleter) lostDependents(ctx context.Context) (values []past.KeyValue, floor int64, err error) {
	floor, head, err := u.Etcd.Bounds(ctx)
	if err != nil {
		return nil, 0, err
	}
	prefix := u.Target.Prefix()
	all := past.Span{From: prefix, End: prefix[:len(prefix)-1] + "0"} // the character after the slash
	for lost, err := range past.GoneOrGoing(ctx, u.Etcd, all, floor, head, func(key string) bool { return !strings.HasPrefix(key, prefix+"events/") }) {
		if err != nil {
			return nil, 0, err
		}
		if object, _ := registry.Metadata(lost.Value); object != nil && len(object.OwnerReferences) > 0 {
			values = append(values, lost.KeyValue)
		}
	}
	return values, floor, nil
}
