package pastcmd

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

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/wait"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/undelete/limits"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// reversion compares one object with its earlier state, and may change it back.
type reversion struct {
	*revertOptions
	object   registry.Object
	revision int64
	then     *unstructured.Unstructured
	client   dynamic.ResourceInterface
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
	return true, showDifference(ctx, r.Session, sides)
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
	return reverted
}

// run shows the difference. For revert, it then asks, changes the object back, and reads it again.
func (r reversion) run(ctx context.Context, now *unstructured.Unstructured) error {
	differs, err := r.differs(ctx, now)
	going := r.change && now.GetDeletionTimestamp() != nil
	switch {
	case err != nil:
		return err
	case going && (!differs || r.dryRun):
		return r.beingDeleted(now, "nothing was changed")
	case !differs:
		r.Noticef("nothing to do: %s is as it was at revision %d%s", r.name(), r.revision, r.except(now))
		return nil
	case !r.change || r.dryRun:
		return nil
	case going:
		r.NoticeWrapped("warning: %s is being deleted, and revert changes only its content", r.name())
	}
	if err := r.Agreed(ctx, fmt.Sprintf("Change %s back?", r.name()), r.yes); err != nil {
		return err
	}
	_, err = r.client.Update(ctx, r.reverted(now), metav1.UpdateOptions{FieldManager: undelete.FieldManager})
	if apierrors.IsConflict(err) {
		return cli.WithHint(fmt.Errorf("%s was not changed back, because something else has changed it meanwhile", r.name()), "see which client that is: %s", r.history())
	}
	if err != nil {
		return fmt.Errorf("change %s back: %w", r.name(), err)
	}
	return r.readBack(ctx)
}

// readBack gives controllers a moment, and says whether the object is as it was.
func (r reversion) readBack(ctx context.Context) error {
	if err := wait.Sleep(ctx, limits.Of(ctx).Reacted); err != nil {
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
		return nil
	}
	r.Noticef("after the change, this still differs:")
	return errors.Join(showDifference(ctx, r.Session, sides), cli.WithHints(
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
		since := append(objectArgs(r.object), "--since", strconv.FormatInt(r.revision+1, 10))
		hints = append(hints, command.Textf("let the deletion end, and bring it back: %s", r.withSource("undelete", since...)))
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
	if len(parts) == 0 {
		return ""
	}
	return ", except for its " + strings.Join(parts, " and ")
}
