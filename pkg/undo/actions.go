package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Actions are what people and their tools have done in a part of the history.
type Actions struct {
	From    int64            `json:"from"` // the oldest revision that was read
	To      int64            `json:"to"`
	Begin   time.Time        `json:"begin,omitzero"` // the time of From
	End     time.Time        `json:"end,omitzero"`
	Actions []history.Action `json:"actions"` // the newest first
	// Namespace is the only one that was read, or "".
	Namespace string `json:"namespace,omitempty"`
	// Unread are the types that could not be listed. Gaps are those of which some changes may be missing.
	Unread []string `json:"unread,omitempty"`
	Gaps   []string `json:"gaps,omitempty"`

	// LastHour means that an archive was read, and the user has not said from when. It may have older actions.
	LastHour bool `json:"-"`
	// Undo returns the command that takes back one of the actions, from the same source.
	Undo func(id history.ActionID, flags ...string) command.Command `json:"-"`
}

// ListActions returns the actions of the selection's period, as far as its namespace and its labels allow.
func ListActions(ctx context.Context, o Options) (_ *Actions, err error) {
	o.Several, o.Undoes = true, true
	u := newUndeleter(o)
	u.lists = true
	u.showMarks()
	stretch, err := u.openLog(ctx, func() error { return nil })
	if err != nil {
		return nil, u.fail(ctx, u.explain(ctx, err))
	}
	defer func() { err = errors.Join(err, u.close()) }()
	l := u.deletions
	list := &Actions{From: max(l.From, u.filter.Since), To: l.To, End: l.End, Actions: l.Actions(u.filter), Namespace: u.Namespace, Unread: u.unreadTypes()}
	if u.filter.Until > 0 {
		list.To, list.End = min(u.filter.Until, l.To), l.TimeOf(u.filter.Until)
	}
	list.Begin, list.LastHour = l.TimeOf(list.From), u.Spec.NamesArchive() && u.Since.IsZero()
	if stretch.Cut && !stretch.Gap && !list.Begin.IsZero() {
		u.User.Warn(warning.Shortfall("the archive has the changes only from %s on, so earlier actions are missing", stamp(list.Begin)))
	} else if stretch.Cut || stretch.Gap {
		u.User.Warn(warning.Shortfall("the archive lacks some changes of that period, so actions may be missing"))
	}
	var flags []string
	if u.APIServer != nil {
		if confined := u.APIServer.Namespace(); confined != "" {
			list.Namespace = confined
		}
		if u.Namespace != "" {
			flags = []string{"-n", u.Namespace}
		}
	}
	if u.recorded != nil {
		list.Namespace, list.Gaps = cmp.Or(u.recorded.Namespace, list.Namespace), u.recorded.Gaps
	}
	u.warnOfFailures()
	if u.readsAPIServer() {
		list.Gaps = slices.Compact(slices.Sorted(slices.Values(append(u.APIServer.Gaps(list.From), u.APIServer.Forgotten(list.From)...))))
	}
	list.Undo = func(id history.ActionID, more ...string) command.Command {
		return u.withSource("undo", slices.Concat([]string{string(id)}, flags, more)...)
	}
	return list, nil
}

// ListActionsFurther is [ListActions]. If the user has named no period, and has given an archive's key, it reads that archive too.
func ListActionsFurther(ctx context.Context, o Options) (*Actions, error) {
	recent, err := ListActions(ctx, o)
	if err != nil || !o.Since.IsZero() || !o.Until.IsZero() {
		return recent, err
	}
	o.Spec.OnFallback = nil // the newest actions are still undone from the cluster
	further, found, err := o.Spec.Further(ctx)
	if !found {
		return recent, err
	}
	o.Spec = further
	older, err := ListActions(ctx, o)
	if err != nil {
		if ctx.Err() == nil && further.Unread(err) != nil {
			o.User.Warn(warning.Shortfall("only the cluster's own history is shown, because the archive can't be read: %v", err))
		}
		return recent, ctx.Err()
	}
	if recent.From > older.To {
		o.User.Warn(warning.Shortfall("revisions %d to %d are neither in the archive nor in the cluster's own history, so actions may be missing",
			older.To+1, recent.From))
	}
	return older.continueWith(recent), nil
}

// continueWith adds to an archive's actions those of the cluster that it lacks, or has only in part.
func (a *Actions) continueWith(recent *Actions) *Actions {
	all := *a
	outside := slices.DeleteFunc(slices.Clone(recent.Actions), func(action history.Action) bool { return a.From < action.Since && action.Until <= a.To })
	all.Actions = slices.DeleteFunc(slices.Clone(a.Actions), func(part history.Action) bool {
		return slices.ContainsFunc(outside, func(whole history.Action) bool {
			return whole.Client == part.Client && whole.Since <= part.Since && part.Until <= whole.Until
		})
	})
	all.Actions = append(all.Actions, outside...)
	slices.SortStableFunc(all.Actions, func(x, y history.Action) int { return cmp.Compare(y.Since, x.Since) })
	if recent.From < a.From { // the archive is younger than the cluster's own history
		all.From, all.Begin = recent.From, recent.Begin
	}
	if recent.To > a.To {
		all.To, all.End = recent.To, recent.End
	}
	all.Undo = recent.Undo // it falls back to the archive
	return &all
}

// warnOfFailures reports a shortfall if the API server fails to list some types for another reason than our rights.
func (e *Env) warnOfFailures() {
	if e.APIServer == nil {
		return
	}
	failures := slices.DeleteFunc(e.APIServer.Unread(), isLasting)
	if len(failures) > 0 {
		e.User.Warn(warning.Shortfall("%s; run this again when the API server answers", failures[0].Error()))
	}
}

// planActions selects the writes to take back, and plans for the deletions among them. The steps for the others follow when it
// is known what comes back.
func (u *undeleter) planActions(ctx context.Context) (_ *planner.Plan, err error) {
	const clocksAgree = 15 * time.Second
	var since time.Time // a revision is only within seconds of a time, and what was written in between was not asked for
	if dated := u.running || u.recorded != nil; dated && time.Since(u.deletions.End).Abs() < clocksAgree {
		since = u.Since.Time()
	}
	u.selected, err = u.deletions.Select(u.ID, u.filter, since)
	if errors.Is(err, history.ErrNoAction) && u.readsAPIServer() && len(u.Spec.Archive.Identities) > 0 {
		return nil, fmt.Errorf("%w: %w", err, past.ErrForgotten) // an archive has the changes that the API server has missed
	}
	if err != nil {
		return nil, err
	}
	if len(u.selected.Actions)+len(u.selected.Undated)+len(u.selected.Undos)+len(u.selected.Outside) == 0 {
		return nil, errNothingMatches
	}
	input := planner.Input{Target: u.Target, Then: u.then, Running: u.running, Revision: u.deletions.To}
	if len(u.selected.Deletions.Only) > 0 {
		u.choice, err = u.deletions.Choose(ctx, u.selected.Deletions)
		if err != nil {
			return nil, err
		}
		input = u.keep(u.choice)
	}
	input.Except = u.selected.Deletions.Except
	return input.Plan(ctx, u.Etcd)
}

// noteActions adds the actions to the plan of an undo, and says what of them it leaves out.
func (u *undeleter) noteActions(ctx context.Context, plan *planner.Plan) {
	plan.Actions = u.selected.Actions
	others := 0
	for _, a := range plan.Actions {
		others += a.Others
	}
	if others > 0 && u.ID != "" {
		plan.Notes = append(plan.Notes, planner.Note{Text: "the names, -n or -l leave out " + etcd.Count(others, "more object") + " of this action"})
	}
	for _, o := range u.selected.Unreturned {
		plan.Notes = planner.AddNote(plan.Notes, planner.Object{Object: o},
			"stays deleted because it has a controller, but that has not created it again; undelete brings it back by its name")
	}
	for _, a := range u.selected.Outside {
		u.User.Warn(warning.Shortfall("some objects stay deleted, because they went with one that the names, -n or -l leave out; to undo that too: %s",
			u.withSource("undo", string(a.ID))))
	}
	for _, a := range u.selected.Neighbors {
		u.User.Warn(warning.Note(warning.Scope, "the same client wrote %s within seconds; if that was the same command, undo it too: %s",
			etcd.Count(len(a.Created)+len(a.Changed)+len(a.Deleted), "more object"), u.withSource("undo", string(a.ID))))
	}
	for _, a := range u.selected.Undos {
		u.User.Warn(warning.Note(warning.Scope, "an undo in this period stays, because it took back something older; to take it back too: %s",
			u.withSource("undo", string(a.ID))))
		if a.Reverses != "" {
			u.User.Warn(warning.Note(warning.Scope, "if that undo was interrupted, finish it: %s", u.withSource("undo", string(a.Reverses))))
		}
	}
	if u.ID == "" && (u.endsEarly() || u.missesNewest(ctx)) {
		later := []string{"--since", strconv.FormatInt(u.deletions.To+1, 10)}
		if u.Namespace != "" {
			later = append(later, "-n", u.Namespace)
		}
		u.User.Warn(warning.Shortfall("the backup ends at revision %d, so later actions are not included; undo those first: %s", u.deletions.To,
			u.withEtcd("undo", later...)))
	}
	if u.selected.Cut {
		u.User.Warn(warning.Shortfall("the history begins just before this, so the first part of the action may be missing; an archive has it"))
	}
	for _, a := range u.selected.Undated {
		u.User.Warn(warning.Shortfall("an action is left out, because nothing shows whether it is in the period; to undo it too: %s",
			u.withSource("undo", string(a.ID))))
	}
}

// endsEarly reports whether a backup ends more than an agent's usual delay before the period that was asked for.
func (u *undeleter) endsEarly() bool {
	const usualDelay = 30 * time.Second
	l := u.deletions
	if u.running || u.filter.Until > 0 && u.filter.Until < l.To {
		return false
	}
	return u.filter.Since > l.To || cmp.Or(u.Until.Time(), time.Now()).Sub(l.End) > usualDelay && u.Until.Revision() != l.To
}

// missesNewest reports whether the cluster has, or may have, actions of the period that have not reached the archive which is read in
// its place.
func (u *undeleter) missesNewest(ctx context.Context) bool {
	if !u.fellBack || !u.Until.IsZero() {
		return false
	}
	filter := u.filter
	filter.Since, filter.MaybeSince = u.deletions.To+1, 0
	floor, head, err := u.Etcd.Bounds(ctx)
	in := history.Input{Then: u.Etcd, Now: u.Etcd, Running: true, Prefix: u.Target.Prefix(), Namespace: u.home(), Writes: true}
	if u.APIServer != nil {
		in.Recent = u.APIServer.Compacted()
	}
	switch {
	case err != nil, max(floor, in.Recent) > u.deletions.To:
		return true
	case head < filter.Since:
		return false
	}
	newest, err := history.Read(ctx, in, filter.Since)
	return err != nil || slices.ContainsFunc(newest.Actions(filter), func(a history.Action) bool { return a.Client != writer.FieldManager })
}

var errNothingMatches = errors.New("no matching write was found in that action or period")

// whereToLook returns the hints for an action that was not found.
func (u *undeleter) whereToLook() []command.Text {
	hints := []command.Text{command.Textf("see what can be undone: %s", u.withSource("history"))}
	if unread := u.unreadTypes(); len(unread) > 0 {
		hints = append(hints, command.Textf("the writes of %s are not known, because they can't be listed; -v shows why", SomeTypes(unread)))
	}
	if u.readsAPIServer() && u.filter.Since > 0 {
		if lost := u.APIServer.Forgotten(u.filter.Since-1, u.namespacesAsked()...); len(lost) > 0 {
			hints = append(hints, command.Textf("the API server no longer shows every change of %s; see what revert could change back: %s",
				SomeTypes(lost), u.withEtcd("diff", "--at", strconv.FormatInt(max(u.filter.Since-1, u.APIServer.Compacted()), 10))))
		}
	}
	if u.Spec.NamesBackup() {
		hints = append(hints, command.Textf("the cluster itself has the actions since the end of the backup: %s", u.withEtcd("history")),
			command.Textf("if it has forgotten them, see what the backup has and the cluster lacks: %s", u.withSource("undelete")))
	}
	return hints
}

// explainActions adds the next steps to the error of a list of actions, or of the plan for an undo.
func (u *undeleter) explainActions(ctx context.Context, cause error) error {
	list := command.Textf("see what can be undone: %s", u.withSource("history"))
	_, tooNew := errors.AsType[*source.OrderError](cause)
	switch {
	case errors.Is(cause, errNothingMatches):
		return command.WithHints(fmt.Errorf("%w; nothing was changed", cause), u.whereToLook()...)
	case u.ID == "" && !errors.Is(cause, past.ErrForgotten):
		return cause
	case u.ID == "":
		if floor, _, err := u.Etcd.Bounds(ctx); err == nil && !u.Spec.NamesBackup() && u.Until.IsZero() {
			return command.WithHints(cause, command.Textf("begin where the history does: %s", rerun.Set("--since", rerun.From(&floor))), olderThanEtcd)
		}
		return command.WithHints(cause, list)
	case errors.Is(cause, history.ErrNoAction), tooNew:
		return command.WithHints(fmt.Errorf("%w with the ID %s; nothing was changed", history.ErrNoAction, u.ID), u.whereToLook()...)
	case errors.Is(cause, past.ErrForgotten):
		err := fmt.Errorf("the action %s is older than the history, or its ID is mistyped; nothing was changed: %w", u.ID, cause)
		if u.Spec.NamesBackup() {
			return command.WithHints(err, list)
		}
		return command.WithHints(err, command.Textf("an archive reaches further back: %s", rerun.Set("--archive", rerun.Location)), list)
	}
	return cause
}
