package undo

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// RevertResult is what [Revert] has done. The plan's comparison says whether the object was changed.
type RevertResult struct {
	Comparison
	// Remaining is set if the object still differed when it was read again.
	Remaining *Comparison
	// ForTheRest says how to get the fields that were left out. It is set only after a revert that has worked.
	ForTheRest command.Text
}

// Revert changes an object back through the API server, unless someone else has changed it since the plan. Then it reads
// it again. There is an error unless it is as it was. A plan that has nothing to write changes nothing.
func Revert(ctx context.Context, plan *RevertPlan) (RevertResult, error) {
	r, result := plan.reversion, RevertResult{Comparison: plan.Comparison}
	if !plan.Writes {
		return result, plan.Refusal
	}
	if plan.Risk != "" && !plan.DeletesData {
		return result, command.WithHints(fmt.Errorf("nothing was changed, because the revert of %s may destroy %s", r.name(), plan.Risk),
			append(r.claimHints(r.lostClaim), command.Textf("to do it all the same: %s", rerun.Overrule(rerun.DataLoss)))...)
	}
	if plan.OnlyManagers {
		if err := r.giveBack(ctx, r.now); err != nil {
			return result, err
		}
		result.Changed = true
		return result, nil
	}
	written, err := apiwrite.Update(ctx, r.client, r.reverted(r.now), apiwrite.Options{})
	if err != nil {
		return result, r.notChanged(err)
	}
	result.Changed = true
	if err := r.giveBack(ctx, written); err != nil {
		return result, err
	}
	err = r.readBack(ctx, &result)
	return result, err
}

// giveBack gives the fields that we have written their earlier managers. Nothing is owed to an object that is gone.
func (r *reversion) giveBack(ctx context.Context, now *unstructured.Unstructured) error {
	err := apiwrite.GiveBackFields(ctx, r.client, writer.FieldManager, now, r.then)
	if err == nil || apierrors.IsNotFound(err) {
		return nil
	}
	err = fmt.Errorf("%s was changed back, but %s still manages its fields, so a server-side apply may fail with a conflict: %w",
		r.name(), writer.FieldManager, err)
	return command.WithHint(err, "give them back: %s", r.atRevision("revert"))
}

// readBack gives controllers a moment. It returns an error unless the object is as it was then, and adds to result what it finds.
func (r *reversion) readBack(ctx context.Context, result *RevertResult) error {
	r.User.Step("waiting a moment, to see whether a controller changes it again")
	if err := deadline.Sleep(ctx, writer.LimitsOf(ctx).Reacted); err != nil {
		r.User.Warn(warning.Note(warning.Verdict, "%s was changed back, but not read again", r.name()))
		return err
	}
	now, err := r.client.Get(ctx, r.Target.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return command.WithHint(fmt.Errorf("%s was changed back, and has been deleted since", r.name()),
			"bring it back: %s", r.withSource("undelete", objectArgs(r.Target.Object)...))
	case err != nil:
		return command.WithHint(fmt.Errorf("%s was changed back, but can't be read again: %w", r.name(), err),
			"see whether anything is left to do: %s", r.atRevision("revert"))
	case now.GetDeletionTimestamp() != nil:
		return r.beingDeleted(now, "only its content was changed back")
	}
	remaining, err := r.compare(now, r.reverted(now))
	if err != nil {
		return err
	}
	if remaining.Diff != "" {
		result.Remaining = remaining
		return command.WithHints(
			fmt.Errorf("%s is not as it was at %s: a controller or a webhook has changed it again", r.name(), r.moment()),
			command.Textf("see which client writes it, and pause that first: %s", r.history()),
			command.Textf("if no other client has written it, look for the webhook: kubectl get mutatingwebhookconfigurations"))
	}
	result.Except = remaining.Except
	if len(r.leftOut) > 0 {
		result.ForTheRest = r.forTheRest(now)
	}
	return nil
}
