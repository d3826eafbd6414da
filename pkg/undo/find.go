package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// This file finds the deletions that the user means. The selection only decides which part of the history is read, and becomes
// a filter on it.

// find reads the deletions, and makes the first plan.
func (u *undeleter) find(ctx context.Context) (plan *planner.Plan, err error) {
	searches, named := u.searches(), u.Spec.NamesBackup()
	if searches && !named {
		if plan, err := u.planStuck(ctx); plan != nil || err != nil {
			return plan, err
		}
	}
	_, err = u.openLog(ctx, func() (err error) {
		if u.Undoes {
			plan, err = u.planActions(ctx)
		} else {
			plan, err = u.planChoice(ctx)
		}
		return err
	})
	tooLate := errors.Is(err, past.ErrNotDeleted) || err == nil && plan.Leaves(u.Target.Object, reason.BeganEarlier)
	if searches && named && tooLate { // the backup lacks the start of the deletion too
		if plan, err := u.planStuck(ctx); plan != nil || err != nil {
			return plan, err
		}
	}
	if err != nil {
		return nil, u.explain(ctx, err)
	}
	return plan, u.checkOverwritten(ctx, plan)
}

// namesOne reports whether the user has named one object, and no period.
func (u *undeleter) namesOne() bool { return !u.Several && u.Target.Name != "" }

// searches reports whether the history is searched for the last deletion of one object, however long ago that was.
func (u *undeleter) searches() bool { return u.namesOne() && u.At.IsZero() }

// compares reports whether the objects that the user has named count as deleted at the moment of At.
func (u *undeleter) compares() bool { return !u.At.IsZero() && !u.lists }

// openLog reads the deletions, and calls use. If etcd has forgotten what that needs, it does both again with an archive.
func (u *undeleter) openLog(ctx context.Context, use func() error) (*source.Stretch, error) {
	named := u.Spec.NamesBackup() // a fallback changes that
	stretch, err := u.openStretch(ctx, func(stretch *source.Stretch) error {
		err := u.readLog(ctx, stretch)
		if err == nil {
			err = u.preferArchive(ctx, stretch)
		}
		if err == nil {
			err = use()
		}
		return u.sinceWhen(ctx, err)
	})
	if err != nil {
		return nil, err
	}
	u.closeThen, u.fellBack = stretch.Close, !u.running && !named
	return stretch, nil
}

// preferArchive returns [past.ErrForgotten] if the API server has only a part of the changes since the user's start, and the user's key
// leads to an archive.
func (u *undeleter) preferArchive(ctx context.Context, stretch *source.Stretch) error {
	hasKey := len(u.Spec.Archive.Identities) > 0
	asked := u.Undoes && hasKey && stretch.First > 0
	if !asked || !u.readsAPIServer() || len(u.APIServer.Forgotten(stretch.First-1, u.namespacesAsked()...))+len(u.APIServer.Gaps(stretch.First-1)) == 0 {
		return nil
	}
	if _, err := source.FindArchive(ctx, u.Spec); err != nil { // the result then names the gaps
		return ctx.Err()
	}
	return fmt.Errorf("%w: the API server shows only a part of the changes since then", past.ErrForgotten)
}

// openStretch opens the history. A comparison and a search need only one moment, which may be in a base without changes.
func (u *undeleter) openStretch(ctx context.Context, read func(*source.Stretch) error) (stretch *source.Stretch, err error) {
	at := u.At.OrKept()
	switch {
	case u.lists:
		return source.OpenStretch(ctx, u.Spec, u.start().OrKept(), u.Until.Moment, read)
	case u.searches():
		at = source.BeforeDeletion(u.Target.Key())
	case !u.compares():
		return source.OpenStretch(ctx, u.Spec, u.start(), u.Until.Moment, read)
	}
	_, err = source.Open(ctx, u.Spec, at, func(state *source.State) error {
		u.kept = state.Kept
		_, running := state.Source.(writer.Etcd)
		stretch = &source.Stretch{State: state, Running: running}
		return read(stretch)
	})
	return stretch, err
}

// readLog reads the deletions.
func (u *undeleter) readLog(ctx context.Context, stretch *source.Stretch) (err error) {
	u.running, u.then, u.revision = stretch.Running, stretch.Source, 0
	if err := u.useRecording(stretch.Coverage); err != nil {
		return err
	}
	in := history.Input{Then: stretch.Source, Now: u.Etcd, Running: stretch.Running, Prefix: stretch.Prefix, Namespace: u.home()}
	in.Recorded = stretch.Coverage != nil
	if u.Undoes {
		in.Writes, in.Reveal = true, u.revealer(ctx, u.Target, stretch.Source)
	}
	if u.readsAPIServer() {
		in.Recent = u.APIServer.Compacted()
	}
	switch {
	case u.searches():
		return u.readAround(ctx, in, stretch.Revision)
	case u.compares():
		u.revision = stretch.Revision
		if err := u.checkExisted(ctx); err != nil {
			return err
		}
		u.deletions, err = history.Compare(ctx, in, u.revision)
		return err
	}
	u.filter.Since, u.filter.Until = stretch.First, stretch.Last
	u.filter.MaybeSince, u.filter.MaybeUntil = stretch.MaybeFirst, stretch.MaybeLast
	first := cmp.Or(stretch.MaybeFirst, stretch.First)
	if u.lists { // a list brings nothing back
		u.filter.Since, u.filter.MaybeSince = first, 0
	}
	if u.readsAPIServer() && first > 0 {
		u.APIServer.Focus(first - 1)
	}
	u.deletions, err = history.Read(ctx, in, first)
	if err != nil || stretch.Running {
		return err
	}
	u.filter.Since = min(u.filter.Since, u.deletions.To+1) // all that was deleted after the backup has this revision
	return nil
}

// readAround reads the accident in which the one named object was deleted. whole is the last revision before that in a backup,
// and 0 in the running etcd. If the changes can't be read, it compares that revision with the present.
func (u *undeleter) readAround(ctx context.Context, in history.Input, whole int64) (err error) {
	u.revision, u.deletedAt = whole, nil
	if whole > 0 {
		err = u.checkExisted(ctx)
	} else {
		err = u.findDeletion(ctx)
	}
	if err != nil {
		return err
	}
	u.deletions, err = history.Read(ctx, in, u.revision+1)
	hopeless := errors.Is(err, past.ErrForgotten) || errors.Is(err, history.ErrTooMuch)
	if err == nil || hopeless || ctx.Err() != nil {
		return err
	}
	u.warnOfEarlier(err)
	u.deletions, err = history.Compare(ctx, in, u.revision)
	return err
}

func (u *undeleter) findDeletion(ctx context.Context) error {
	deletion, err := past.FindDeletion(ctx, u.then, u.Target.Key())
	if err == nil {
		u.revision, u.deletedAt = deletion.Whole, planner.DeletedAt(deletion.Last)
	}
	return err
}

// checkExisted returns an error if the one named object did not exist at the chosen revision.
func (u *undeleter) checkExisted(ctx context.Context) error {
	if !u.namesOne() {
		return nil
	}
	there, err := past.Get(ctx, u.then, u.Target.Key(), u.revision)
	if err == nil && there == nil {
		return fmt.Errorf("%w: it did not exist at revision %d", past.ErrNotDeleted, u.revision)
	}
	return err
}

// planChoice plans for what the filter selects.
func (u *undeleter) planChoice(ctx context.Context) (_ *planner.Plan, err error) {
	u.choice, err = u.deletions.Choose(ctx, u.filter)
	if err != nil {
		return nil, u.explainUnread(err)
	}
	u.choice.Unknown = slices.DeleteFunc(u.choice.Unknown, func(n history.Name) bool { return u.unreadName(n) != nil }) // a warning names their types
	if len(u.choice.Unknown) > 0 && len(u.Manifests) == 0 {
		return nil, fmt.Errorf("%w between revisions %d and %d", past.ErrNotDeleted, u.deletions.From, u.deletions.To)
	}
	if err := u.checkChoice(ctx); err != nil {
		return nil, err
	}
	if err := u.checkOutdated(ctx); err != nil {
		return nil, err
	}
	kept := u.keep(u.choice)
	unknown, err := u.leaveUnknown(ctx)
	if err != nil {
		return nil, err
	}
	kept.Left = append(kept.Left, unknown...)
	return kept.Plan(ctx, u.Etcd)
}

// checkChoice returns an error if it is not known how a deletion began, or if etcd has forgotten how one went on.
func (u *undeleter) checkChoice(ctx context.Context) error {
	for _, kv := range u.choice.Values {
		if u.searches() && kv.Key == u.Target.Key() && past.CheckStartKnown(kv) != nil {
			return past.CheckStartKnown(kv)
		}
	}
	if u.choice.Terminating == "" {
		return nil
	}
	_, err := past.Get(ctx, u.Etcd, u.choice.Terminating, u.choice.Seen)
	return err
}

// keep returns what a plan for a choice is made from.
func (u *undeleter) keep(c *history.Choice) planner.Input {
	k := planner.InputOf(u.Target, c, u.then, u.running)
	if !u.Several {
		k.At = u.revision
	}
	k.DeletedAt = u.deletedAt
	inBackup := k.At > 0 && !u.running // its header names the state
	if !c.DeletedAt.IsZero() && !inBackup {
		k.DeletedAt = cmp.Or(u.deletedAt, &c.DeletedAt)
	}
	return k
}

// leaveUnknown returns those objects of a manifest that neither exist nor have a deletion.
func (u *undeleter) leaveUnknown(ctx context.Context) (left []planner.Left, err error) {
	var keys []string
	for _, name := range u.choice.Unknown {
		if name.Key != "" {
			keys = append(keys, name.Key)
		}
	}
	now, err := u.Etcd.Newest(ctx, keys)
	for _, name := range u.choice.Unknown {
		kv, exists := now[name.Key]
		why := reason.NoDeletion
		switch {
		case name.Key == "":
			why = reason.NoDeletionOfType
		case planner.DeletedAt(&kv) != nil:
			why = reason.Stuck
		case exists:
			continue
		}
		o := registry.Object{Group: name.Type.Group, Resource: name.Type.Resource, Namespace: name.Namespace, Name: name.Name}
		left = append(left, planner.Left{Object: planner.Object{Object: o}, Reason: reason.Of(why)})
	}
	return left, err
}

// checkOverwritten returns an error that leads to revert if a plan is empty, because its one object was changed and not deleted.
func (u *undeleter) checkOverwritten(ctx context.Context, plan *planner.Plan) error {
	chosen := !u.At.IsZero() || u.Spec.NamesBackup() // or else the plan is from a deletion, which was cancelled
	single := u.namesOne() && !(planner.Object{Object: u.Target.Object}).HoldsOthers()
	empty := !plan.Writes() && len(plan.Left) == 0
	if !chosen || !single || !empty {
		return nil
	}
	revision, err := u.beforeLastWrite(ctx, plan.Revision)
	if err != nil {
		return err
	}
	changed, err := wasOverwritten(ctx, u.then, u.Etcd, revision, u.Target.Key())
	if err != nil || !changed {
		return err
	}
	return command.WithHint(fmt.Errorf("%s was not deleted, but has been changed since revision %d", u.Target.Describe(), revision),
		"to give it its old content: %s", u.withSource("revert", objectAt(u.Target.Object, revision)...))
}

// beforeLastWrite returns the revision before the named object's present version, if the search of an archive has ended with that very
// version. The user then probably means that write. Otherwise it returns the plan's revision.
func (u *undeleter) beforeLastWrite(ctx context.Context, planned int64) (int64, error) {
	if !u.searches() || !u.Spec.NamesArchive() {
		return planned, nil
	}
	archived, archivedErr := past.Get(ctx, u.then, u.Target.Key(), planned)
	now, nowErr := past.Get(ctx, u.Etcd, u.Target.Key(), 0)
	floor, _, err := u.then.Bounds(ctx)
	same := archived != nil && now != nil && archived.ModRevision == now.ModRevision
	if !same || now.ModRevision <= floor {
		return planned, cmp.Or(archivedErr, nowErr, err)
	}
	return now.ModRevision - 1, err
}
