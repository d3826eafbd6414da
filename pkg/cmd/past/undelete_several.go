package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// runSeveral lists what was deleted, or brings back objects of any types.
func (u *undeleter) runSeveral(ctx context.Context) (err error) {
	if u.filter.Names, err = u.resolveNames(ctx, u.target.Prefix(), u.filter.Names); err != nil {
		return err
	}
	u.spec.Prefix, u.spec.WritesBack = u.target.Prefix(), true
	u.AddEtcd(&u.spec, u.cluster, u.client)
	var plan *undelete.Plan
	stretch, err := u.openStretch(ctx, func(stretch *source.Stretch) (err error) {
		if err := u.readLog(ctx, stretch); err != nil || u.lists {
			return err
		}
		if plan, err = u.planChoice(ctx); u.waiting {
			stretch.Pin()
		}
		return err
	})
	if err != nil {
		return cmp.Or(u.explainStuck(ctx, err), u.explainSeveral(ctx, err))
	}
	u.closeThen = stretch.Close
	if u.lists {
		plan, err = u.list(ctx, stretch)
		if plan == nil {
			return err
		}
	} else if all := u.deletions.Accidents(u.filter); len(all.Accidents) > 1 && u.filter.Names == nil {
		if err := u.ShowPlan(func(s *render.Screen) { viewAccidents(s, u.listing(all)) }); err != nil {
			return err
		}
		u.NoticeWrapped("note: these are %d separate accidents; for one of them, pass its --since and --until", len(all.Accidents))
	}
	if len(plan.StillDeleted(undelete.Outcome{})) > 0 && (u.filter.Namespace != "" || u.filter.Labels != nil) {
		u.NoticeWrapped("note: some objects stay deleted; they may need others that -n or -l leaves out")
	}
	return u.carryOut(ctx, plan)
}

// compares reports whether the objects that the user has named count as deleted at the moment of --at.
func (u *undeleter) compares() bool { return u.several && u.at != "" && !u.lists }

// openStretch opens the history. To compare, it needs only one moment, which may be in a base without changes.
func (u *undeleter) openStretch(ctx context.Context, read func(*source.Stretch) error) (stretch *source.Stretch, err error) {
	switch {
	case u.lists:
		return source.OpenStretch(ctx, u.spec, u.first.OrKept(), u.last, read)
	case !u.compares():
		return source.OpenStretch(ctx, u.spec, u.first, u.last, read)
	}
	_, err = source.Open(ctx, u.spec, u.first.OrKept(), func(state *source.State) error {
		u.kept = state.Kept
		_, running := state.Source.(undelete.Etcd)
		stretch = &source.Stretch{State: state, First: state.Revision + 1, Running: running}
		return read(stretch)
	})
	return stretch, err
}

// readLog reads the deletions.
func (u *undeleter) readLog(ctx context.Context, stretch *source.Stretch) (err error) {
	u.running, u.then = stretch.Running, stretch.Source
	if u.compares() {
		u.deletions, err = undelete.CompareStates(ctx, stretch.Source, u.client, stretch.First-1, stretch.Prefix)
		return err
	}
	u.filter.Since, u.filter.Until = stretch.First, stretch.Last
	if u.deletions, err = undelete.ReadLog(ctx, stretch.Source, u.client, !stretch.Running, stretch.Prefix, stretch.First); err != nil || stretch.Running {
		return err
	}
	u.filter.Since = min(u.filter.Since, u.deletions.To+1) // all that was deleted after the backup has this revision
	return nil
}

// planChoice plans for what the filter selects.
func (u *undeleter) planChoice(ctx context.Context) (_ *undelete.Plan, err error) {
	if u.choice, err = u.deletions.Choose(u.filter); err != nil {
		return nil, err
	}
	if len(u.choice.Unknown) > 0 && len(u.manifests) == 0 {
		return nil, fmt.Errorf("%w between revisions %d and %d", past.ErrNotDeleted, u.deletions.From, u.deletions.To)
	}
	if err := u.leaveUnknown(ctx); err != nil {
		return nil, err
	}
	u.target = u.choice.Target()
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
	now, err := u.client.Newest(ctx, keys)
	for _, name := range u.choice.Unknown {
		kv, exists := now[name.Key]
		object, _ := registry.Metadata(kv.Value)
		why := "it doesn't exist, and no deletion of it was found"
		switch {
		case name.Key == "":
			why = "no deletion of it was found, and its type is unknown or belongs to an aggregated API server"
		case object != nil && object.DeletionTimestamp != nil:
			why = undelete.ReasonStuck
		case exists:
			continue
		}
		u.choice.Leave(registry.Object{Group: name.Type.Group, Resource: name.Type.Resource, Namespace: name.Namespace, Name: name.Name}, why)
	}
	return err
}

// explainStuck replaces the error that no deletion was found, if a named object has been in Terminating since before the
// history. Otherwise it returns nil.
func (u *undeleter) explainStuck(ctx context.Context, cause error) error {
	if !errors.Is(cause, past.ErrNotDeleted) || u.spec.NamesBackup() || u.at+u.since+u.until != "" {
		return nil
	}
	var keys []string
	if begun, ok := errors.AsType[*undelete.BegunError](cause); ok {
		keys = begun.Keys
	}
	if u.named != "" {
		keys = append(keys, u.target.Key())
	}
	for _, name := range u.selector.Names {
		keys = append(keys, u.target.Key()+name)
	}
	for _, name := range u.filter.Names {
		if name.Key != "" && name.Name != "" {
			keys = append(keys, name.Key)
		}
	}
	now, _ := u.client.Newest(ctx, keys) // after a failure, the first error is reported
	for _, key := range keys {
		if object, _ := registry.Metadata(now[key].Value); object == nil || object.DeletionTimestamp == nil {
			continue
		}
		if _, err := past.FindDeletion(ctx, u.client, key); !errors.Is(err, past.ErrNotDeleted) {
			continue
		}
		o, _ := registry.ParseKey([]byte("/registry/" + strings.TrimPrefix(key, u.target.Prefix())))
		err := fmt.Errorf("%s: %s; nothing was changed", o, undelete.ReasonStuck)
		if u.named == "" {
			return cli.WithHint(err, "name each such object alone: %s", u.again(objectArgs(o)...))
		}
		return cli.WithHints(err,
			command.Textf("this command can't cancel that deletion; see what it waits for: %s", command.Join(slices.Concat([]string{"kubectl", "get"}, objectArgs(o), []string{"-o", "yaml"}))),
			command.Textf("look for an older state in your backups: %s", cli.SeeBackups))
	}
	return nil
}

func (u *undeleter) explainSeveral(ctx context.Context, err error) error {
	older := command.Textf("etcd remembers 5 to 10 minutes; look for an older state in your backups: %s", cli.SeeBackups)
	if u.spec.NamesArchive() {
		older = command.Textf("an archive is read for its last hour; look further back: %s", rerun.Set("--since", rerun.Moment).Without("--at"))
	}
	if _, ok := errors.AsType[*source.BeginsError](err); ok && u.since != "" && u.first.Revision() == 0 {
		return cli.WithHints(err, command.Textf("see what was deleted since then, also from older full backups: %s", u.again("--at", u.since)),
			command.Textf("or start later: %s", rerun.Set("--since", rerun.Moment)))
	}
	if _, ok := errors.AsType[*source.OrderError](err); ok {
		return cli.RunThis(cli.Usagef("--since is too late: %w", err), rerun.Set("--since", rerun.Moment))
	}
	switch {
	case errors.Is(err, past.ErrForgotten):
		if floor, _, failed := u.client.Bounds(ctx); failed == nil && u.since != "" && u.until == "" && !u.spec.NamesBackup() {
			return cli.WithHints(err, command.Textf("begin where etcd's history does: %s", rerun.Set("--since", rerun.From(&floor))), older)
		}
		return cli.WithHints(err, command.Textf("see what is left: %s", u.again()), older)
	case !errors.Is(err, past.ErrNotDeleted):
		return err
	case len(u.manifests) > 0:
		err = fmt.Errorf("the objects of %s: %w", undelete.ShownManifest(u.manifests...), err)
	case len(u.filter.Names) > 0:
		name := u.filter.Names[0]
		if u.choice != nil && len(u.choice.Unknown) > 0 {
			name = u.choice.Unknown[0]
		}
		if now, _ := u.client.Newest(ctx, []string{name.Key}); u.config == "" && registry.EncryptionKey(now[name.Key].Value) != "" {
			return cli.WithHint(fmt.Errorf("%s exists and is encrypted, so it is not known whether it is being deleted; nothing was changed", name),
				"leave it out, or pass the API server's keys: %s", rerun.Set("--encryption-config", rerun.File))
		}
		err = fmt.Errorf("%s: %w%s", name, err, u.didYouMean(u.deletions.Nearest(name.Name)))
		if o, ok := registry.ParseKey([]byte("/registry/" + strings.TrimPrefix(name.Key, u.target.Prefix()))); ok && u.searchedPart() && name.Name != "" {
			older = command.Textf("name it alone, to search all of the archive: %s", u.again(u.alone(o)...))
		}
	case u.deletions != nil:
		if cause, ok := u.deletions.Cause(u.filter); ok {
			return cli.WithHint(fmt.Errorf("%w, except as part of the deletion of %s", err, cause),
				"bring that back, with all that belonged to it: %s", u.again(u.alone(cause)...))
		}
	}
	return cli.WithHints(err, append(u.meantHint(), command.Textf("see what was deleted: %s", u.again()), older)...)
}

// searchedPart reports whether only the end of an archive was searched, because the user has named no time.
func (u *undeleter) searchedPart() bool { return u.spec.NamesArchive() && u.at+u.since+u.until == "" }

// didYouMean returns the end of an error's text: the deleted objects with a name like the user's, if there are any.
func (u *undeleter) didYouMean(near []registry.Object) string {
	var names []string
	for _, o := range near {
		if !slices.Contains(names, o.String()) {
			names, u.meant = append(names, o.String()), append(u.meant, o)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "; these were deleted: " + strings.Join(names, ", ")
}

// meantHint returns the hint for the nearest name, if didYouMean has found one.
func (u *undeleter) meantHint() []command.Text {
	if len(u.meant) == 0 {
		return nil
	}
	return []command.Text{command.Textf("if you meant %s: %s", u.meant[0], u.again(u.alone(u.meant[0])...))}
}

// withNearest adds similar names to the error for named objects that the running etcd has no deletion of.
func (u *undeleter) withNearest(ctx context.Context, cause error) error {
	names := u.selector.Names
	if u.named != "" {
		names = []string{u.named}
	}
	if !errors.Is(cause, past.ErrNotDeleted) || len(names) == 0 || u.spec.NamesBackup() {
		return cause
	}
	deletions, err := undelete.ReadLog(ctx, u.client, u.client, false, u.target.Prefix(), 0)
	if err != nil {
		return cause
	}
	typed := func(o registry.Object) bool {
		return o.ResourceName() == u.target.ResourceName() && o.Namespace == u.target.Namespace && slices.Contains(names, o.Name)
	}
	var meant []registry.Object
	for _, name := range names {
		near := deletions.Nearest(name)
		if !slices.ContainsFunc(near, func(o registry.Object) bool { return typed(o) && o.Name == name }) { // or else it is spelled right
			meant = append(meant, slices.DeleteFunc(near, typed)...)
		}
	}
	return fmt.Errorf("%w%s", cause, u.didYouMean(meant))
}

// again returns an undelete that reads the same source.
func (o *undeleteOptions) again(args ...string) command.Command {
	return o.withSource("undelete", args...)
}
