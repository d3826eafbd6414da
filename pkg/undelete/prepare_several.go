package undelete

import (
	"cmp"
	"context"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// planSeveral plans for objects of any types.
func (u *undeleter) planSeveral(ctx context.Context) (plan *Plan, err error) {
	_, err = u.openLog(ctx, func(stretch *source.Stretch) (err error) {
		plan, err = u.planChoice(ctx)
		if u.waiting {
			stretch.Pin()
		}
		return err
	})
	return plan, err
}

// compares reports whether the objects that the user has named count as deleted at the moment of At.
func (u *undeleter) compares() bool { return u.Several && !u.At.IsZero() && !u.lists }

// openLog reads the deletions, and calls use. If etcd has forgotten what that needs, it does both again with an archive.
func (u *undeleter) openLog(ctx context.Context, use func(*source.Stretch) error) (*source.Stretch, error) {
	stretch, err := u.openStretch(ctx, func(stretch *source.Stretch) error {
		if err := u.readLog(ctx, stretch); err != nil {
			return err
		}
		return use(stretch)
	})
	if err != nil {
		return nil, cmp.Or(u.explainStuck(ctx, err), u.explainSeveral(ctx, err))
	}
	u.closeThen = stretch.Close
	return stretch, nil
}

// openStretch opens the history. To compare, it needs only one moment, which may be in a base without changes.
func (u *undeleter) openStretch(ctx context.Context, read func(*source.Stretch) error) (stretch *source.Stretch, err error) {
	switch {
	case u.lists:
		return source.OpenStretch(ctx, u.Spec, u.start().OrKept(), u.Until.Moment, read)
	case !u.compares():
		return source.OpenStretch(ctx, u.Spec, u.start(), u.Until.Moment, read)
	}
	_, err = source.Open(ctx, u.Spec, u.At.OrKept(), func(state *source.State) error {
		u.kept = state.Kept
		_, running := state.Source.(Etcd)
		stretch = &source.Stretch{State: state, First: state.Revision + 1, Running: running}
		return read(stretch)
	})
	return stretch, err
}

// readLog reads the deletions.
func (u *undeleter) readLog(ctx context.Context, stretch *source.Stretch) (err error) {
	u.running, u.then = stretch.Running, stretch.Source
	if u.compares() {
		u.deletions, err = compareStates(ctx, stretch.Source, u.Etcd, stretch.First-1, stretch.Prefix)
		return err
	}
	u.filter.Since, u.filter.Until = stretch.First, stretch.Last
	u.deletions, err = readLog(ctx, stretch.Source, u.Etcd, !stretch.Running, stretch.Prefix, stretch.First)
	if err != nil || stretch.Running {
		return err
	}
	u.filter.Since = min(u.filter.Since, u.deletions.To+1) // all that was deleted after the backup has this revision
	return nil
}

// planChoice plans for what the filter selects.
func (u *undeleter) planChoice(ctx context.Context) (_ *Plan, err error) {
	u.choice, err = u.deletions.Choose(u.filter)
	if err != nil {
		return nil, err
	}
	if len(u.choice.Unknown) > 0 && len(u.Manifests) == 0 {
		return nil, fmt.Errorf("%w between revisions %d and %d", past.ErrNotDeleted, u.deletions.From, u.deletions.To)
	}
	if err := u.leaveUnknown(ctx); err != nil {
		return nil, err
	}
	u.Target = u.choice.Target()
	return u.firstPlan(ctx)
}

// leaveUnknown lets the plan name those objects of a manifest that neither exist nor have a deletion.
func (u *undeleter) leaveUnknown(ctx context.Context) error {
	var keys []string
	for _, name := range u.choice.Unknown {
		if name.Key != "" {
			keys = append(keys, name.Key)
		}
	}
	now, err := u.Etcd.Newest(ctx, keys)
	for _, name := range u.choice.Unknown {
		kv, exists := now[name.Key]
		why := reason.Of(reason.NoDeletion)
		switch {
		case name.Key == "":
			why = reason.Of(reason.NoDeletionOfType)
		case deletedAt(&kv) != nil:
			why = reason.Of(reason.Stuck)
		case exists:
			continue
		}
		u.choice.Leave(registry.Object{Group: name.Type.Group, Resource: name.Type.Resource, Namespace: name.Namespace, Name: name.Name}, why)
	}
	return err
}

// separateAccidents returns the accidents of a period that the user has chosen, or nil unless there are several.
func (u *undeleter) separateAccidents() *Deletions {
	if !u.Several || u.lists || u.Names != nil {
		return nil
	}
	if all := u.listing(); len(all.Accidents) > 1 {
		return all
	}
	return nil
}
