package undo

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// stillDeleted is an error if something did not come back.
func (u *undeleter) stillDeleted(plan *planner.Plan, done writer.Outcome) error {
	left := plan.StillDeleted(done.Conflict...)
	if len(left) == 0 {
		return nil
	}
	alike := slices.DeleteFunc(slices.Clone(left), func(l planner.Left) bool { return l.Reason != left[0].Reason })
	err := fmt.Errorf("still deleted: %s: %s", planner.NameSome(planner.ObjectsOf(alike)), left[0].Reason)
	if more := len(left) - len(alike); more > 0 {
		err = fmt.Errorf("%w (and %d more, for other reasons)", err, more)
	}
	return command.WithHints(err, u.nextSteps(plan, left)...)
}

// nextSteps returns a hint for each kind of reason for which objects stay deleted.
func (u *undeleter) nextSteps(plan *planner.Plan, left []planner.Left) (hints []command.Text) {
	said := map[reason.Reason]bool{}
	if first := left[0]; first.Reason.Code == reason.Replaced && first.Volume == "" { // the error names it, and it may own the omitted ones
		hints, said[first.Reason] = append(hints, u.revertHint(plan.RevisionOf(first.Object), first)), true
	}
	if len(u.omitted) > 0 {
		hints = append(hints, u.restHint())
	}
	for _, o := range u.omitted {
		said[o.Reason] = true
	}
	blocked := false
	for _, l := range left {
		if l.Volume != "" && len(hints) < 2*planner.FewNames {
			hints = append(hints, volumeHints(l)...)
		}
		another := l.Reason.Code == reason.Replaced && l.Object.Object != left[0].Object.Object && len(hints) < planner.FewNames
		if said[l.Reason] && !another || l.Volume != "" {
			continue
		}
		said[l.Reason] = true
		switch l.Reason.Code {
		case reason.Replaced, reason.ReplacedEncrypted:
			hints = append(hints, u.revertHint(plan.RevisionOf(l.Object), l))
		case reason.EncryptedUndated, reason.EncryptedOwner, reason.EncryptedLabels, reason.Stuck, reason.BeforeDefinition:
			if l.Reason.Code != reason.Stuck && l.Reason.Code != reason.BeforeDefinition && u.Flags.EncryptionConfig == "" {
				hints = append(hints, u.ownersHint())
			}
			hints = append(hints, command.Textf("bring back each that you need by its name: %s", u.alone(l.Object.Object)))
		case reason.VolumeTerminating:
			volume := registry.Object{Resource: planner.VolumeType, Name: l.Reason.Details[0]}
			hints, blocked = append(hints, command.Textf("cancel the deletion of that volume now: %s", u.alone(volume))), true
		case reason.BoundVolume:
			hints = append(hints, command.Textf("don't delete its claim; to keep its disk even if that happens: %s", retainLine(l.Name)))
		case reason.TerminatingEncrypted:
			hints = append(hints, command.Textf("to end its deletion without loss, pass the keys that the API server had before it: %s", u.sameWithKeys()))
			blocked = true
		case reason.Unreadable, reason.OtherKey, reason.UnusedKey:
			hints = append(hints, u.unreadableHints(l)...)
		case reason.NeedsUnreadable: // the hint for what it needs brings it back too
		case reason.AlreadyDeleting, reason.BeganBeforeHistory, reason.BeganEarlier:
			hints = append(hints, u.earlierHints(l)...)
		case reason.RolloutHeld:
			hints = append(hints, command.Textf("create it with the template that all its Pods may have; start a shell in which kubectl still shows it: %s",
				u.withSource("at", strconv.FormatInt(plan.RevisionOf(l.Object), 10))))
		case reason.NoNamespace:
			hints, blocked = append(hints, u.placeHint(left, planner.NamespaceOf(l.Object.Object))...), true
		case reason.NoDefinition:
			hints, blocked = append(hints, u.placeHint(left, planner.DefinitionOf(l.Object.Object))...), true
		default:
			blocked = true
		}
	}
	if blocked {
		hints = append(hints, command.Textf("remove the cause, then run this again: %s", u.same()))
	}
	return hints
}

func (u *undeleter) sameWithKeys() rerun.Line { return u.same().Set("--encryption-config", rerun.File) }

// ownersHint is for encrypted objects, whose UIDs and owners can't be read.
func (u *undeleter) ownersHint() command.Text {
	return command.Textf("the owners of encrypted objects can be checked only with the API server's keys: %s", u.sameWithKeys())
}

// placeHint says how to get a namespace or a definition back, unless that stays deleted for a reason of its own.
func (u *undeleter) placeHint(left []planner.Left, place registry.Object) []command.Text {
	if slices.ContainsFunc(left, func(l planner.Left) bool { return l.Object.Object == place }) {
		return nil
	}
	return []command.Text{command.Textf("bring back %s, with all that it held: %s", planner.DescribeObject(place), u.alone(place))}
}

// unreadableHints say how to get an object whose stored value the API server can't read.
func (u *undeleter) unreadableHints(l planner.Left) []command.Text {
	switch stored := l.Stored(); {
	case stored.Encrypted != nil:
		return []command.Text{command.Textf("add its old key to the API servers' --encryption-provider-config, then run this again: %s", u.same())}
	case registry.EncryptionKey(stored.Value) == "":
		earlier := u.alone(l.Object.Object, "--at", rerun.Moment.String())
		return []command.Text{command.Textf("choose an earlier time, at which its value was intact: %s", earlier)}
	case strings.HasPrefix(registry.EncryptionKey(stored.Value), "k8s:enc:kms:"):
		return []command.Text{command.Textf("check that the API servers' KMS plugin works and has the old key, then run this again at once: %s", u.same())}
	}
	return []command.Text{
		command.Textf("to create it with today's key, pass the EncryptionConfiguration that has its old key: %s", u.sameWithKeys()),
		command.Textf("without that key, nothing can read its content: create the object again"),
	}
}

// earlierHints say how to get an object whose deletion had already begun.
func (u *undeleter) earlierHints(l planner.Left) []command.Text {
	hint := command.Textf("choose a time before its deletion: %s", rerun.Set("--at", rerun.Moment).Without("--since", "--until"))
	if u.Several && !slices.ContainsFunc(u.Names, func(n history.Name) bool { return n.Name != "" }) { // --at needs names
		hint = command.Textf("for each that you need, choose a time before its deletion: %s", u.alone(l.Object.Object, "--at", rerun.Moment.String()))
	}
	return []command.Text{hint, command.Textf("that may need an older backup: %s", seeBackups)}
}

// retainLine is the command that makes Kubernetes keep a volume's disk.
func retainLine(volume string) string {
	return command.Join([]string{"kubectl", "patch", "pv/" + volume, "-p", `{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}`})
}

// volumeHints say how a new claim gets the volume of the one that it has replaced. A volume that names a claim without a UID
// waits for the next unbound claim of that name, so this also works while a tool keeps creating the claim.
func volumeHints(l planner.Left) []command.Text {
	claim := fmt.Sprintf(`{"spec":{"claimRef":{"namespace":%q,"name":%q,"uid":null}}}`, l.Namespace, l.Name) // the volume may name no claim
	patch := command.Join([]string{"kubectl", "patch", "pv/" + l.Volume, "--type=merge", "-p", claim})
	return []command.Text{
		command.Textf("give the volume %s to the new claim: %s", l.Volume, patch),
		command.Textf("then, only if the new claim has a volume of its own: save that data, delete the claim, and create it again; see which it has: %s",
			kubectl("get", l.Object.Object)),
	}
}

// revertHint says how to get the content of an object that another one has replaced.
func (u *undeleter) revertHint(revision int64, l planner.Left) command.Text {
	reading := u.withSource
	if u.backupEnd > 0 && revision > u.backupEnd {
		reading = u.withEtcd
	}
	args := objectAt(l.Object.Object, revision)
	if l.Reason.Code == reason.ReplacedEncrypted && u.Flags.EncryptionConfig == "" {
		args = append(args, "--encryption-config", rerun.File.String())
	}
	if l.Risk != "" { // a claim whose volume is gone, or belongs to another claim
		return command.Textf("see what the deleted claim was like: %s", reading("diff", args...))
	}
	return command.Textf("to give %s its old content: %s", l.String(), reading("revert", args...))
}
