package past

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// reversion compares one object with its earlier state, and may change it back.
type reversion struct {
	*revertOptions
	object   registry.Object
	revision int64
	then     *unstructured.Unstructured
	client   dynamic.ResourceInterface
	foreign  bool              // then is from another cluster
	leftOut  []string          // the fields that can't be changed back; then has their present values
	result   *objectDifference // is filled in on the way
}

func (r reversion) name() string { return nameOfTarget(undelete.Target{Object: r.object}) }

// differs shows how an object differs from its earlier state, and reports whether it does.
func (r reversion) differs(ctx context.Context, now *unstructured.Unstructured) (bool, error) {
	then := r.reverted(now)
	if !r.change { // revert can't change these
		then.SetDeletionTimestamp(r.then.GetDeletionTimestamp())
		then.SetDeletionGracePeriodSeconds(r.then.GetDeletionGracePeriodSeconds())
	}
	sides, err := diffSides(now, then, r.change)
	if err != nil || sides[0].text == sides[1].text {
		return false, err
	}
	r.result.Diff, err = unified(sides)
	if err != nil {
		return true, err
	}
	return true, r.show(ctx, sides)
}

// show shows a difference to people. If the standard output is for a program, they need it only before and after a change.
func (r reversion) show(ctx context.Context, sides [2]diffSide) error {
	if !r.Format.Structured() {
		return showDifference(ctx, r.Session, sides)
	}
	if !r.change || r.dryRun {
		return nil
	}
	aside := *r.Session
	aside.Out = r.ErrOut
	return showDifference(ctx, &aside, sides)
}

// counters are annotations that Kubernetes raises with each change, also with a revert.
var counters = []string{"deployment.kubernetes.io/revision", "deprecated.daemonset.template.generation"}

// reverted returns the object as revert writes it.
func (r reversion) reverted(now *unstructured.Unstructured) *unstructured.Unstructured {
	reverted := undelete.Reverted(now, r.then)
	for _, name := range counters {
		if value, has := now.GetAnnotations()[name]; has {
			_ = unstructured.SetNestedField(reverted.Object, value, "metadata", "annotations", name)
		}
	}
	if r.change {
		undelete.KeepState(now, reverted, now.GetUID() != r.then.GetUID())
	}
	return reverted
}

// leaveOut takes the fields that can't be changed back out of the earlier state. It returns why the API server refuses
// the whole state, or nil.
func (r *reversion) leaveOut(ctx context.Context, now *unstructured.Unstructured) (refusal, err error) {
	r.leftOut = undelete.KeepState(now, r.then.DeepCopy(), now.GetUID() != r.then.GetUID())
	part, err := undelete.ChangeableOf(now, r.reverted(now), func(changed *unstructured.Unstructured) error {
		_, err := r.client.Update(ctx, changed, metav1.UpdateOptions{FieldManager: undelete.FieldManager, DryRun: []string{metav1.DryRunAll}})
		return err
	})
	if err != nil {
		return nil, r.notChanged(now, err)
	}
	if part.Refusal != nil {
		then := undelete.Reverted(r.then, part.Object) // it keeps the UID and the owners of that time
		r.then, r.leftOut = then, append(r.leftOut, part.LeftOut...)
	}
	return part.Refusal, nil
}

func (r reversion) notChanged(now *unstructured.Unstructured, cause error) error {
	if apierrors.IsConflict(cause) {
		return cli.WithHint(fmt.Errorf("%s was not changed back, because something else has changed it meanwhile", r.name()), "see which client that is: %s", r.history())
	}
	return fmt.Errorf("change %s back: %w", r.name(), r.concealed(now, cause))
}

// concealed returns an answer of the API server without the values of a Secret.
func (r reversion) concealed(now *unstructured.Unstructured, cause error) error {
	if text := past.ConcealText(cause.Error(), now.Object, r.then.Object); text != cause.Error() {
		return errors.New(text)
	}
	return cause
}

// forTheRest says how to get the fields that were left out.
func (r reversion) forTheRest(now *unstructured.Unstructured) command.Text {
	at := append(objectArgs(r.object), "--at", strconv.FormatInt(r.revision, 10))
	switch {
	case r.foreign: // neither diff nor undelete takes its state
		return command.Textf("those values are another cluster's, so keep these: %s", command.Join(slices.Concat([]string{"kubectl", "get"}, objectArgs(r.object), []string{"-o", "yaml"})))
	case now.GetKind() == "Node" && r.object.Group == "": // another Node may have the old range of addresses by now
		return command.Textf("those values describe the machine as it is now, so keep them; see the old ones: %s", r.withSource("diff", at...))
	case now.GetKind() == "PersistentVolume" && r.object.Group == "":
		return command.Textf("don't delete the volume for those values, because its disk may go with it; see the old ones: %s", r.withSource("diff", at...))
	case now.GetUID() == r.then.GetUID() && now.GetKind() != "Secret", // diff hides its values
		r.then.GetDeletionTimestamp() != nil: // undelete wouldn't bring it back
		return command.Textf("only a new object can have those values; see them: %s", r.withSource("diff", at...))
	case r.object.ResourceName() == "persistentvolumeclaims":
		return command.Textf("see how to get the old volume back: %s", r.withSource("undelete", at...))
	}
	return command.Textf("to get the old object whole, delete the new one with all that it holds, and bring back the old: %s && %s && %s",
		r.withSource("undelete", append(at, "--dry-run")...), // etcd may have forgotten it by then
		command.Join(append([]string{"kubectl", "delete"}, objectArgs(r.object)...)), r.withSource("undelete", at...))
}

// run shows the difference. For revert, it then asks, changes the object back, and reads it again.
func (r reversion) run(ctx context.Context, now *unstructured.Unstructured) (err error) {
	var refusal error
	if r.change {
		if refusal, err = r.leaveOut(ctx, now); err != nil {
			return err
		}
	}
	r.result.LeftOut = r.leftOut
	fixed := strings.Join(r.leftOut, ", ")
	differs, err := r.differs(ctx, now)
	going := r.change && now.GetDeletionTimestamp() != nil
	switch {
	case err != nil:
		return err
	case going && (!differs || r.dryRun):
		return r.beingDeleted(now, "nothing was changed")
	case !differs && fixed != "":
		if refusal != nil && now.GetKind() != "Secret" { // a policy explains itself there, but the message may repeat values
			first, _, _ := strings.Cut(refusal.Error(), "\n")
			r.NoticeWrapped("note: the API server says: %s", first)
		}
		return cli.WithHints(fmt.Errorf("%s differs only in what can't be changed back: %s; nothing was changed", r.name(), fixed), r.forTheRest(now))
	case !differs && r.change && undelete.HasTakenFields(undelete.FieldManager, now, r.then):
		return r.onlyGiveBack(ctx, now)
	case !differs:
		r.Noticef("nothing to do: %s is as it was at revision %d%s", r.name(), r.revision, r.except(now))
		return nil
	case going:
		r.Warn(warning.Advisory("%s is being deleted, and revert changes only its content", r.name()))
	}
	if fixed != "" {
		r.Warn(warning.Shortfall("left out, because it can't be changed back: %s", fixed))
	}
	if !r.change || r.dryRun {
		return nil
	}
	if err := r.Agreed(ctx, fmt.Sprintf("Change %s back?", r.name()), r.yes); err != nil {
		return err
	}
	written, err := r.client.Update(ctx, r.reverted(now), metav1.UpdateOptions{FieldManager: undelete.FieldManager})
	if err != nil {
		return r.notChanged(now, err)
	}
	r.result.Changed = true
	if err := r.giveBack(ctx, written); err != nil {
		return err
	}
	return r.readBack(ctx)
}

// onlyGiveBack ends a revert that was interrupted between its two writes.
func (r reversion) onlyGiveBack(ctx context.Context, now *unstructured.Unstructured) error {
	r.NoticeWrapped("%s is as it was at revision %d, but %s still manages some of its fields", r.name(), r.revision, undelete.FieldManager)
	if r.dryRun {
		return nil
	}
	if err := r.Agreed(ctx, "Give them back to their earlier managers?", r.yes); err != nil {
		return err
	}
	if err := r.giveBack(ctx, now); err != nil {
		return err
	}
	r.result.Changed = true
	r.Noticef("done: the fields of %s have their earlier managers", r.name())
	return nil
}

// giveBack gives the fields that we have written their earlier managers. Nothing is owed to an object that is gone.
func (r reversion) giveBack(ctx context.Context, now *unstructured.Unstructured) error {
	err := undelete.GiveBackFields(ctx, r.client, undelete.FieldManager, now, r.then)
	if err == nil || apierrors.IsNotFound(err) {
		return nil
	}
	return cli.WithHint(fmt.Errorf("%s was changed back, but %s still manages its fields, so a server-side apply may fail with a conflict: %w",
		r.name(), undelete.FieldManager, r.concealed(now, err)),
		"give them back: %s", r.withSource("revert", append(objectArgs(r.object), "--at", strconv.FormatInt(r.revision, 10))...))
}

// readBack gives controllers a moment, and says whether the object is as it was.
func (r reversion) readBack(ctx context.Context) error {
	if err := deadline.Sleep(ctx, undelete.LimitsOf(ctx).Reacted); err != nil {
		r.NoticeWrapped("note: %s was changed back, but not read again", r.name())
		return err
	}
	now, err := r.client.Get(ctx, r.object.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return cli.WithHint(fmt.Errorf("%s was changed back, and has been deleted since", r.name()), "bring it back: %s", r.withSource("undelete", objectArgs(r.object)...))
	case err != nil:
		return cli.WithHint(fmt.Errorf("%s was changed back, but can't be read again: %w", r.name(), err),
			"see whether it is as it was: %s", r.withSource("diff", append(objectArgs(r.object), "--at", strconv.FormatInt(r.revision, 10))...))
	case now.GetDeletionTimestamp() != nil:
		return r.beingDeleted(now, "only its content was changed back")
	}
	sides, err := diffSides(now, r.reverted(now), true)
	if err != nil {
		return err
	}
	if sides[0].text == sides[1].text {
		r.Noticef("done: %s is again as it was at revision %d%s", r.name(), r.revision, r.except(now))
		if len(r.leftOut) > 0 {
			r.Noticef("%s", command.Textf("hint: %s", r.forTheRest(now)).With(r.HintFlags))
		}
		return nil
	}
	r.Noticef("after the change, this still differs:")
	return errors.Join(r.show(ctx, sides), cli.WithHints(
		fmt.Errorf("%s is not as it was at revision %d: a controller or a webhook has changed it again", r.name(), r.revision),
		command.Textf("see which client writes it, and pause that first: %s", r.history()),
		command.Textf("if no other client has written it, look for the webhook: kubectl get mutatingwebhookconfigurations")))
}

// history returns the command that shows the object's newest changes, which no backup has.
func (r reversion) history() command.Command {
	live := objectOptions{config: r.config, prefix: r.prefix}
	return live.withSource("history", objectArgs(r.object)...)
}

// beingDeleted returns the error for an object whose deletion has begun. result is what the command has done.
func (r reversion) beingDeleted(now *unstructured.Unstructured, result string) error {
	err := fmt.Errorf("%s is being deleted, and revert can't stop that; %s", r.name(), result)
	var hints []command.Text
	if r.then.GetDeletionTimestamp() == nil {
		hints = append(hints, command.Textf("undo the deletion: %s", r.withSource("undelete", objectArgs(r.object)...)))
	}
	see := command.Join(slices.Concat([]string{"kubectl", "describe"}, objectArgs(r.object)))
	if finalizers := now.GetFinalizers(); len(finalizers) > 0 {
		return cli.WithHints(err, append(hints, command.Textf("it waits for the finalizer %s; see why: %s", strings.Join(finalizers, ", "), see))...)
	}
	return cli.WithHints(err, append(hints, command.Textf("see what it waits for: %s", see))...)
}

// except returns the end of a verdict: what is not as it was, because revert leaves it alone.
func (r reversion) except(now *unstructured.Unstructured) string {
	var parts []string
	if now.GetUID() != r.then.GetUID() {
		parts = append(parts, "UID")
	}
	if !reflect.DeepEqual(now.GetOwnerReferences(), r.then.GetOwnerReferences()) {
		parts = append(parts, "owners")
	}
	if !slices.Equal(now.GetFinalizers(), r.then.GetFinalizers()) {
		parts = append(parts, "finalizers")
	}
	if parts = append(parts, r.leftOut...); len(parts) == 0 {
		return ""
	}
	last := len(parts) - 1
	return ", except for its " + strings.TrimPrefix(strings.Join(parts[:last], ", ")+" and ", " and ") + parts[last]
}
