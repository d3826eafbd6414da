package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This file plans and runs the steps for the objects that exist, around the return of the deleted ones.

// addSteps completes the plan of an undo.
func (u *undeleter) addSteps(ctx context.Context, plan *planner.Plan) error {
	if u.selected == nil {
		return nil
	}
	if plan.OtherCluster {
		return refuseAction(planner.ErrOtherCluster)
	}
	var steps []change.Step
	for _, life := range u.selected.Lives {
		if step, needed := change.StepFor(life); needed {
			steps = append(steps, step)
		}
	}
	if u.readsAPIServer() {
		change.HoldUnread(steps, u.isUnread)
		change.HoldReplacements(steps, u.APIServer.Forgotten(u.deletions.From))
	}
	if lacking := u.recorded.Unread(false); u.recorded != nil {
		change.HoldUnread(steps, func(object *metav1.PartialObjectMetadata) bool {
			return isOutside(object, u.recorded.Namespace, lacking)
		})
	}
	u.noteActions(ctx, plan)
	return u.planSteps(ctx, plan, steps)
}

// isUnread reports whether the API server doesn't show us the history of an object in a manifest.
func (u *undeleter) isUnread(object *metav1.PartialObjectMetadata) bool {
	var types []string
	for _, unread := range u.APIServer.Unread() {
		types = append(types, unread.Type)
	}
	return isOutside(object, u.APIServer.Namespace(), types)
}

// isOutside reports whether an object in a manifest has one of some unread types, or is outside of the only namespace, unless that is "".
func isOutside(object *metav1.PartialObjectMetadata, only string, types []string) bool {
	if only != "" && cmp.Or(object.Namespace, only) != only {
		return true
	}
	resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
	return slices.Contains(types, resource.Resource) || slices.Contains(types, resource.GroupResource().String())
}

func refuseAction(cause error) error {
	return command.WithHints(fmt.Errorf("%w; nothing was changed", cause), otherKubeconfig)
}

// planSteps compares steps with the cluster, and gives the plan those that are needed.
func (u *undeleter) planSteps(ctx context.Context, plan *planner.Plan, steps []change.Step) error {
	if len(steps) == 0 {
		return nil
	}
	if u.mode == writer.ModeEtcdOnly {
		return command.WithHint(errors.New("nothing was changed, because existing objects can be changed only through the API server of this etcd"),
			"bring back only the deleted objects: %s", u.again())
	}
	api, err := u.Clients.API()
	if err != nil {
		return err
	}
	o := change.PlanOptions{Returning: map[registry.Object][]byte{}, RehearseAll: u.DryRun}
	for _, back := range slices.Concat(plan.Objects, planner.ObjectsOf(plan.NewUID)) {
		o.Returning[back.Object] = back.Lost.Value
	}
	core, coreErr := u.Clients.Core()
	names, _, err := u.Clients.Metadata()
	if err := cmp.Or(coreErr, err); err != nil {
		return err
	}
	u.cluster = &change.Cluster{Resource: api.Resource, Types: discovery.NewDiscoveryClient(core.RESTClient()).ServerPreferredResources, Names: names}
	u.User.Step("comparing " + etcd.Count(len(steps), "object") + " with the cluster")
	plan.Steps, err = u.cluster.Plan(ctx, steps, o)
	plan.Stepped = map[registry.Object]bool{}
	for _, s := range steps {
		plan.Stepped[s.Object.Object] = true
	}
	plan.Left = slices.DeleteFunc(plan.Left, func(left planner.Left) bool { return left.Reason.HasSuccessor() && plan.Stepped[left.Object.Object] })
	redone := map[string]bool{}
	for _, s := range plan.Steps {
		if s.IsRunningRelease() {
			if !u.DryRun && !u.HelmStopped {
				return refuseRunningHelm(s, u.same())
			}
			plan.Notes = planner.AddNote(plan.Notes, planner.Object{Object: s.Object.Object}, "Helm has not finished this, and must no longer run")
		}
		if tool, pause := s.Redoer(); tool != "" && s.Acts() && !redone[command.Join(pause)] {
			redone[command.Join(pause)] = true
			plan.Cautions.Redoers = append(plan.Cautions.Redoers, planner.Redoer{Tool: tool, Pause: command.Join(pause)})
		}
	}
	return err
}

// refuseRunningHelm is for a record that is still pending. If Helm goes on after the undo, it marks the earlier revision as superseded,
// and the release has no deployed one. The cluster doesn't show whether Helm was killed.
func refuseRunningHelm(record change.Step, same rerun.Line) error {
	release, _ := history.RecordOf(record.Object.Object)
	return command.WithHints(fmt.Errorf("nothing was changed, because Helm may still be working on the release %s", release),
		command.Textf("stop Helm with Ctrl-C, or wait for it; then run this again: %s", same),
		command.Textf("if you know that it no longer runs: %s", same.Overrule(rerun.Running)))
}

// beginSteps prepares the run of a job's steps.
func (u *undeleter) beginSteps(ctx context.Context, job *Job) {
	if len(job.Steps) == 0 {
		return
	}
	o := change.RunOptions{Returning: map[string]bool{}, DeletesData: job.DeletesData, Grace: writer.LimitsOf(ctx).Grace}
	for _, back := range slices.Concat(job.Objects, planner.ObjectsOf(job.NewUID)) {
		o.Returning[back.Resource] = true
	}
	u.changes = change.NewRunner(u.cluster, job.Steps, o)
}

// clearWay runs the steps that come before the deleted objects.
func (u *undeleter) clearWay(ctx context.Context) error {
	if u.changes == nil {
		return nil
	}
	return u.explainStopped(ctx, u.changes.Clear(ctx))
}

// runSteps runs the steps that are not done. done is what has become of the plan's deleted objects.
func (u *undeleter) runSteps(ctx context.Context, plan *planner.Plan, done writer.Outcome) error {
	if u.changes == nil {
		return nil
	}
	missing := map[string]registry.Object{}
	for _, left := range plan.StillDeleted(done.Conflict...) {
		if left.Reason.IsNotCreated() || left.Reason.Code == reason.Postponed {
			missing[history.InstalledBy(left.Meta)] = left.Object.Object
		}
	}
	u.User.Step("changing the objects back")
	return u.explainStopped(ctx, u.changes.Run(ctx, missing))
}

// finishSteps runs the remaining steps, gives controllers a moment, and adds to the result what the cluster shows then.
func (u *undeleter) finishSteps(ctx context.Context, result *Result) error {
	if u.changes == nil {
		return nil
	}
	if err := u.runSteps(ctx, result.Plan, *cmp.Or(result.Outcome, &writer.Outcome{})); err != nil && !u.unchecked {
		return err
	}
	pause := u.Check
	if u.Early {
		pause = writer.LimitsOf(ctx).Reacted
	}
	if result.Plan.Acts() {
		u.User.Step("waiting a moment, to see whether a controller changes them again")
		err := deadline.Sleep(ctx, pause)
		if err == nil {
			err = u.changes.Check(ctx)
		}
		if ctx.Err() != nil {
			u.unchecked = true
		} else if err != nil {
			return command.WithHint(fmt.Errorf("the objects were changed back, but can't be read again: %w", err), "see whether anything is left to do: %s", u.same())
		}
	}
	result.Steps = u.changes.Steps()
	return nil
}

// explainStopped adds the next step to the error of steps that have not all run.
func (u *undeleter) explainStopped(ctx context.Context, err error) error {
	if err == nil || u.unchecked {
		return err
	}
	if ctx.Err() != nil { // the error and its hint are not shown then
		u.User.Warn(warning.Note(warning.Verdict, "some of the objects may be changed back; do the rest: %s", u.same()))
	}
	return command.WithHint(fmt.Errorf("only some of the objects may be changed back: %w", err), "do the rest: %s", u.same())
}

// explainSteps returns an error with the next steps if some objects are not as they were, and otherwise nil.
func (u *undeleter) explainSteps(steps []change.Step) error {
	left := slices.DeleteFunc(slices.Clone(steps), func(s change.Step) bool { return s.Done })
	if len(left) == 0 {
		return nil
	}
	slices.SortStableFunc(left, func(a, b change.Step) int { return cmp.Compare(followsOthers(a), followsOthers(b)) })
	var hints []command.Text
	said := map[string]bool{}
	for _, s := range left {
		if s.Reason.Code == reason.NeedsConsent && len(hints) < planner.FewNames {
			hints = append(hints, u.claimHints(s.LostClaim)...)
		}
		if hint := u.stepHint(s); !hint.IsZero() && !said[hint.String()] && len(hints) < planner.FewNames {
			hints, said[hint.String()] = append(hints, hint), true
		}
	}
	err := fmt.Errorf("%s is not as it was: %s", left[0].Object, left[0].Reason)
	if more := len(left) - 1; more > 0 {
		err = fmt.Errorf("%w (and %s)", err, etcd.Count(more, "more object"))
	}
	return command.WithHints(err, hints...)
}

// followsOthers returns 1 for a step that is left only because another one is, and otherwise 0.
func followsOthers(s change.Step) int {
	if s.Reason.Code == reason.ReleaseHeld || s.Reason.Code == reason.HoldsOthers {
		return 1
	}
	return 0
}

// claimHints say how to keep the volume of a claim that scaling down has deleted. There are none if the claim is zero.
func (e *Env) claimHints(claim registry.Object) []command.Text {
	if claim.Name == "" {
		return nil
	}
	return []command.Text{command.Textf("bring back each deleted claim first, and then run this again: %s", e.withSource("undelete", objectArgs(claim)...))}
}

const setByHand = "start a shell in which kubectl shows the earlier values, and set them by hand: %s"

// stepHint says what to do about an object that a step has left. It is zero if another object's hint covers that.
func (u *undeleter) stepHint(s change.Step) command.Text {
	o := s.Object.Object
	_, version := history.RecordOf(o)
	switch code := s.Reason.Code; {
	case code == reason.NeedsConsent:
		return command.Textf("to do that too, although it may destroy data: %s", u.same().Overrule(rerun.DataLoss))
	case code == reason.Encrypted:
		return command.Textf("pass the API server's keys: %s", u.sameWithKeys())
	case code == reason.Refused, code == reason.NotReached:
		return command.Textf("remove the cause, then run this again: %s", u.same())
	case code == reason.ReleaseUnread:
		return command.Textf("let somebody who may read the whole release do the rest: %s", u.same())
	case code == reason.ReleaseHeld:
		return command.Text{}
	case version > 0:
		return command.Textf("undo each of Helm's operations as a whole, the newest first; see them: %s", u.withSource("history", "-n", o.Namespace))
	case code == reason.DeletedLater:
		return command.Textf("bring it back first: %s", u.alone(o))
	case code == reason.Outdated:
		return command.Textf("bring it back with its last content: %s", u.withEtcd("undelete", objectArgs(o)...))
	case code == reason.HoldsOthers:
		return command.Textf("undo the actions that made what it holds first; see them: %s", u.withSource("history"))
	case code == reason.BeingDeleted:
		return command.Textf("see what it waits for: %s", kubectl("describe", o))
	case code == reason.ChangedAgain, code == reason.CreatedAgain:
		return command.Textf("see which client writes it, and pause that first: %s", u.withEtcd("history", objectArgs(o)...))
	case code == reason.Unserved && s.Verb != change.Delete:
		return command.Textf(setByHand, u.withSource("at", strconv.FormatInt(s.Revision, 10)))
	case s.Verb == change.Delete:
		return command.Textf("to delete it all the same: %s", kubectl("delete", o))
	case code == reason.Unchangeable && o.ResourceName() == "secrets": // diff hides its values
		return command.Textf("see how to get the rest: %s", u.withSource("revert", append(objectAt(o, s.Revision), "--dry-run")...))
	case code == reason.Unchangeable, code == reason.Undecodable:
		return command.Textf("see the earlier values: %s", u.withSource("diff", objectAt(o, s.Revision)...))
	}
	return command.Textf("to give it all its earlier content, which overwrites the later changes: %s", u.withSource("revert", objectAt(o, s.Revision)...))
}
