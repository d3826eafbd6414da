package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// findOmissions lets a plan name the missing objects that belong to its target, and that it lacks.
func (u *undeleter) findOmissions(ctx context.Context, plan *undelete.Plan) error {
	if u.choice != nil {
		u.omitted = undelete.AddDeletions(plan, u.choice.Omissions(plan))
		return nil
	}
	if u.at != "" || plan.OtherCluster || plan.Revision == 0 && !(undelete.Object{Object: plan.Target.Object}).HoldsOthers() {
		return nil
	}
	found, err := undelete.Before(ctx, u.then, u.client, plan)
	if err != nil && ctx.Err() == nil && !errors.Is(err, past.ErrForgotten) { // the plan may have the only copy, so it goes on
		u.Warn(warning.Advisory("it is not known whether more was deleted just before: %s", etcd.Shorten(err)))
	}
	u.omitted = undelete.AddDeletions(plan, found)
	return ctx.Err()
}

// offerOmissions asks at a terminal whether what was deleted just before the target comes back too, and returns the plan to
// go on with. --yes doesn't answer that, because the deletion may have been on purpose.
func (u *undeleter) offerOmissions(ctx context.Context, plan *undelete.Plan) (*undelete.Plan, error) {
	objects, more := undelete.EarlierDeletions(u.target.Prefix(), u.omitted)
	if len(objects) == 0 || u.yes || u.dryRun || plan.OtherCluster || !u.AtTerminal() {
		return plan, nil
	}
	u.NoticeWrapped("deleted just before %s: %s", nameOfTarget(plan.Target), nameSome(objects))
	wanted, err := u.Confirm(ctx, "Include "+countKinds(objects)+" in the plan?")
	if !wanted || err != nil {
		return plan, err
	}
	wider, err := plan.With(ctx, more, u.client)
	if err != nil { // the first plan may have the only copy of its objects
		u.Warn(warning.Shortfall("the plan goes on without them: %s", etcd.Shorten(err)))
		return plan, ctx.Err()
	}
	u.omitted = undelete.AddDeletions(wider, slices.DeleteFunc(u.omitted, func(o undelete.Omission) bool { return more.Target.Is(o.Object.Object) }))
	return wider, nil
}

// stillDeleted is an error if something did not come back.
func (u *undeleter) stillDeleted(plan *undelete.Plan, done undelete.Outcome) error {
	left := plan.StillDeleted(done)
	if len(left) == 0 {
		return nil
	}
	alike := slices.DeleteFunc(slices.Clone(left), func(l undelete.Left) bool { return l.Reason != left[0].Reason })
	err := fmt.Errorf("still deleted: %s: %s", nameSome(objectsOf(alike)), left[0].Reason)
	if more := len(left) - len(alike); more > 0 {
		err = fmt.Errorf("%w (and %d more, for other reasons)", err, more)
	}
	return cli.WithHints(err, u.nextSteps(plan, left)...)
}

// nextSteps returns a hint for each kind of reason for which objects stay deleted.
func (u *undeleter) nextSteps(plan *undelete.Plan, left []undelete.Left) (hints []command.Text) {
	said := map[string]bool{}
	if first := left[0]; first.Reason == undelete.ReasonReplaced && first.Volume == "" { // the error names it, and it may own the omitted ones
		hints, said[first.Reason] = append(hints, u.revertHint(plan, first)), true
	}
	if len(u.omitted) > 0 {
		hints = append(hints, u.restHint())
	}
	for _, o := range u.omitted {
		said[o.Reason] = true
	}
	blocked := false
	for _, l := range left {
		if l.Volume != "" && len(hints) < 2*fewNames {
			hints = append(hints, volumeHints(l)...)
		}
		if said[l.Reason] || l.Volume != "" {
			continue
		}
		switch said[l.Reason] = true; l.Reason {
		case undelete.ReasonReplaced, undelete.ReasonReplacedSealed:
			hints = append(hints, u.revertHint(plan, l))
		case undelete.ReasonUndated, undelete.ReasonSealedOwner, undelete.ReasonSealedLabels, undelete.ReasonStuck:
			if l.Reason != undelete.ReasonStuck && u.config == "" {
				hints = append(hints, u.ownersHint())
			}
			hints = append(hints, command.Textf("bring back each that you need by its name: %s", u.again(u.alone(l.Object.Object)...)))
		case undelete.ReasonSealedGoing:
			hints = append(hints, command.Textf("to end its deletion without loss, pass the keys that the API server had before it: %s",
				u.same().Set("--encryption-config", rerun.File)))
			blocked = true
		case undelete.ReasonUnreadable, undelete.ReasonOtherKey:
			hints = append(hints, u.unreadableHints(l)...)
		case undelete.ReasonNeedsUnreadable: // the hint for what it needs brings it back too
		case undelete.ReasonTooLate, undelete.ReasonEarlier:
			hints = append(hints, u.earlierHints(l)...)
		case undelete.ReasonNoNamespace(l.Namespace):
			hints, blocked = append(hints, u.placeHint(left, registry.Object{Resource: "namespaces", Name: l.Namespace})...), true
		case undelete.ReasonNoDefinition(l.ResourceName()):
			hints, blocked = append(hints, u.placeHint(left, registry.Object{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions", Name: l.ResourceName()})...), true
		case undelete.ReasonUnusedKey(registry.EncryptionKey(l.Stored().Stored().Value), l.Resource):
			hints = append(hints, u.unreadableHints(l)...)
		default:
			blocked = true
		}
	}
	if blocked {
		hints = append(hints, command.Textf("remove the cause, then run this again: %s", u.same()))
	}
	return hints
}

// ownersHint is for encrypted objects, whose UIDs and owners can't be read.
func (u *undeleter) ownersHint() command.Text {
	return command.Textf("the owners of encrypted objects can be checked only with the API server's keys: %s", u.same().Set("--encryption-config", rerun.File))
}

// explainSealedOwners adds a hint to the error for objects that were deleted again, if an owner that is gone may be the cause.
func (u *undeleter) explainSealedOwners(err error, deleted []undelete.Object) error {
	hinted, ok := errors.AsType[*cli.HintedError](err)
	if ok && u.config == "" && slices.ContainsFunc(deleted, func(o undelete.Object) bool { return o.Kind == "" }) {
		hinted.Hints = append([]command.Text{u.ownersHint()}, hinted.Hints...)
	}
	return err
}

// placeHint says how to get a namespace or a definition back, unless that stays deleted for a reason of its own.
func (u *undeleter) placeHint(left []undelete.Left, place registry.Object) []command.Text {
	if slices.ContainsFunc(left, func(l undelete.Left) bool { return l.Object.Object == place }) {
		return nil
	}
	return []command.Text{command.Textf("bring back %s, with all that it held: %s", nameOfTarget(undelete.Target{Object: place}), u.again(u.alone(place)...))}
}

// unreadableHints say how to get an object whose stored value the API server can't read.
func (u *undeleter) unreadableHints(l undelete.Left) []command.Text {
	switch stored := l.Stored(); {
	case stored.Encrypted != nil:
		return []command.Text{command.Textf("add its old key to the API servers' --encryption-provider-config, then run this again: %s", u.same())}
	case registry.EncryptionKey(stored.Value) == "":
		earlier := u.again(append(u.alone(l.Object.Object), "--at", rerun.Moment.String())...)
		return []command.Text{command.Textf("choose an earlier time, at which its value was intact: %s", earlier)}
	case strings.HasPrefix(registry.EncryptionKey(stored.Value), "k8s:enc:kms:"):
		return []command.Text{command.Textf("check that the API servers' KMS plugin works and has the old key, then run this again at once: %s", u.same())}
	}
	withKey := u.same().Set("--encryption-config", rerun.File)
	return []command.Text{
		command.Textf("to create it with today's key, pass the EncryptionConfiguration that has its old key: %s", withKey),
		command.Textf("without that key, nothing can read its content: create the object again"),
	}
}

// earlierHints say how to get an object whose deletion had already begun.
func (u *undeleter) earlierHints(l undelete.Left) []command.Text {
	hint := command.Textf("choose a time before its deletion: %s", rerun.Set("--at", rerun.Moment).Without("--since", "--until"))
	if u.several && !slices.ContainsFunc(u.filter.Names, func(n undelete.Name) bool { return n.Name != "" }) { // --at needs names
		hint = command.Textf("for each that you need, choose a time before its deletion: %s", u.again(append(u.alone(l.Object.Object), "--at", rerun.Moment.String())...))
	}
	return []command.Text{hint, command.Textf("that may need an older backup: %s", cli.SeeBackups)}
}

// alone returns the arguments that bring back one object in the way that the user has chosen.
func (u *undeleter) alone(o registry.Object) []string {
	if u.throughAPI {
		return append(objectArgs(o), "--through-api")
	}
	return objectArgs(o)
}

// same returns the command that means the same objects later. An age would then mean another time, and the agent's archive
// is not read for an object that is back.
func (u *undeleter) same() rerun.Line {
	line, timed := rerun.Same(), !u.first.Time().IsZero() || !u.last.Time().IsZero()
	switch {
	case u.compares() && timed:
		return line.Set("--at", rerun.From(&u.deletions.To))
	case u.several && (timed || u.lists):
		since, until := max(u.filter.Since, u.deletions.From), cmp.Or(u.filter.Until, u.deletions.To)
		if !u.running && u.filter.Until == 0 {
			until++ // what was deleted after the backup
		}
		until = u.deletions.Lasting(until)
		return line.Without("--at").Set("--since", rerun.From(&since)).Set("--until", rerun.From(&until))
	case u.revision > 0 && (!u.moment.Time().IsZero() || u.fellBack && u.at == ""):
		return line.Set("--at", rerun.From(&u.revision))
	}
	return line
}

func (u *undeleter) restHint() command.Text {
	return command.Textf("bring back %s, unless the deletion was on purpose: %s", etcd.Count(len(u.omitted), "more object"), u.restCommand())
}

// nameRest ends a dry run, or one that has failed, with the command for the omitted objects.
func (u *undeleter) nameRest() {
	if len(u.omitted) > 0 {
		u.Noticef("%s", command.Textf("hint: afterwards, %s", u.restHint()).With(u.HintFlags))
	}
}

// restCommand returns the undelete for the omitted objects: by their names if they are few, or else by their types.
func (u *undeleter) restCommand() command.Command {
	var names, kinds, namespaces []string
	since, until := u.omitted[0].Revision, u.omitted[0].Revision
	for _, o := range u.omitted {
		since, until = min(since, o.Revision), max(until, o.Revision)
		names, kinds = append(names, o.ResourceName()+"/"+o.Name), append(kinds, o.ResourceName())
		if o.Namespace != "" && !slices.Contains(namespaces, o.Namespace) {
			namespaces = append(namespaces, o.Namespace)
		}
	}
	args := names
	if len(names) > fewNames || len(namespaces) > 1 {
		slices.Sort(kinds)
		args = []string{strings.Join(slices.Compact(kinds), ",")}
	}
	if len(namespaces) == 1 {
		args = append(args, "-n", namespaces[0])
	} else if len(namespaces) > 1 {
		args = append(args, "-A")
	}
	if u.throughAPI {
		args = append(args, "--through-api")
	}
	if u.compares() { // the objects have no deletions of their own then
		if !strings.ContainsAny(args[0], "/,") {
			args = append(args, "--all") // or one type would need a name
		}
		return u.again(append(args, "--at", strconv.FormatInt(u.deletions.To, 10))...)
	}
	if u.deletions != nil {
		until = u.deletions.Lasting(until)
	}
	return u.again(append(args, "--since", strconv.FormatInt(since, 10), "--until", strconv.FormatInt(until, 10))...)
}

// volumeHints say how a new claim gets the volume of the one that it has replaced. A volume that names a claim without a UID
// waits for the next unbound claim of that name, so this also works while a tool keeps creating the claim.
func volumeHints(l undelete.Left) []command.Text {
	claim := fmt.Sprintf(`{"spec":{"claimRef":{"namespace":%q,"name":%q,"uid":null}}}`, l.Namespace, l.Name) // the volume may name no claim
	patch := command.Join([]string{"kubectl", "patch", "pv/" + l.Volume, "--type=merge", "-p", claim})
	return []command.Text{
		command.Textf("give the volume %s to the new claim: %s", l.Volume, patch),
		command.Textf("then, only if the new claim has a volume of its own: save that data, delete the claim, and create it again; see which it has: %s",
			command.Join(append([]string{"kubectl", "get"}, objectArgs(l.Object.Object)...))),
	}
}

// revertHint says how to get the content of an object that another one has replaced.
func (u *undeleter) revertHint(plan *undelete.Plan, l undelete.Left) command.Text {
	revision, reading := plan.RevisionOf(l.Object), u.withSource
	if u.choice != nil {
		revision = cmp.Or(u.choice.RevisionOf(l.Object.Object), revision)
	}
	if u.backupEnd > 0 && revision > u.backupEnd {
		reading = u.withEtcd
	}
	args := append(objectArgs(l.Object.Object), "--at", strconv.FormatInt(revision, 10))
	if l.Reason == undelete.ReasonReplacedSealed && u.config == "" {
		args = append(args, "--encryption-config", rerun.File.String())
	}
	if l.Risk != "" { // a claim whose volume is gone, or belongs to another claim
		return command.Textf("see what the deleted claim was like: %s", reading("diff", args...))
	}
	return command.Textf("to give %s its old content: %s", l.String(), reading("revert", args...))
}
