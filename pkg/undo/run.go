package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Result is what an undelete has done.
type Result struct {
	Plan    *planner.Plan   `json:"plan"`
	Outcome *writer.Outcome `json:"outcome,omitempty"` // nil if there was nothing to write
	// DeletedAgain were written, and are missing at the end of the check.
	DeletedAgain []planner.Object `json:"deletedAgain,omitempty"`
	// Missing are the objects that are not back. A dry run has none, and no Verdict.
	Verdict Verdict        `json:"result,omitempty"`
	Missing []planner.Left `json:"missing,omitempty"`
	// Steps are those of the plan, with what became of them. A dry run has none.
	Steps []change.Step `json:"steps,omitempty"`
	// UnreadFiles are the errors of the manifests that can't be read. Their objects may be missing.
	UnreadFiles []string `json:"unreadFiles,omitempty"`
}

// Verdict says whether all is back.
type Verdict string

// The verdicts.
const (
	OK         Verdict = "ok"
	Incomplete Verdict = "incomplete"
	NotChecked Verdict = "not checked" // the user has ended the check
)

// Run carries out a job, and checks that the result stays. Only the steps of its plan change existing objects. It
// writes nothing in a dry run. There is an error if something is not as it was. The result is nil only if it is not known what
// came back.
func Run(ctx context.Context, job *Job) (*Result, error) {
	u, plan := job.undeleter, job.Plan
	result := &Result{Plan: plan, UnreadFiles: u.UnreadFiles}
	if u.DryRun {
		return result, nil
	}
	u.beginSteps(ctx, job)
	if err := u.carryOut(ctx, result); err != nil {
		return nil, err
	}
	if err := u.finishSteps(ctx, result); err != nil {
		return nil, err
	}
	stepsLeft := u.explainSteps(result.Steps)
	plan = result.Plan
	done := *cmp.Or(result.Outcome, &writer.Outcome{})
	result.Missing = plan.StillDeleted(done.Conflict...)
	for _, o := range result.DeletedAgain {
		result.Missing = append(result.Missing, planner.Left{Object: o, Reason: reason.Of(reason.DeletedAgain)})
	}
	u.incomplete = len(result.Missing) > 0
	switch {
	case u.incomplete || len(result.UnreadFiles) > 0 || stepsLeft != nil:
		result.Verdict = Incomplete
	case u.unchecked:
		result.Verdict = NotChecked
	default:
		result.Verdict = OK
	}
	err := u.explainDeletedAgain(result.DeletedAgain)
	if u.unchecked {
		err = ctx.Err()
	}
	return result, errors.Join(err, u.stillDeleted(plan, done), stepsLeft)
}

// carryOut waits for the deletions that have not ended, and brings the objects of the result's plan back.
func (u *undeleter) carryOut(ctx context.Context, result *Result) (err error) {
	if !result.Plan.Acts() || u.held == nil && !result.Plan.Writes() {
		return nil
	}
	if u.held == nil {
		return u.bringBack(ctx, result.Plan, result)
	}
	var early Result
	result.Plan, early, err = u.await(ctx, result.Plan)
	if err == nil && result.Plan.Writes() {
		err = u.bringBack(ctx, result.Plan, result)
	}
	if err != nil {
		return err
	}
	result.Outcome = cmp.Or(result.Outcome, &writer.Outcome{})
	result.Outcome.Written, result.Outcome.Took = result.Outcome.Written+early.Outcome.Written, result.Outcome.Took+early.Outcome.Took
	result.Plan.Objects = slices.Concat(early.Plan.Objects, result.Plan.Objects)
	return nil
}

// bringBack writes the objects and checks them. It fills in what happened.
func (u *undeleter) bringBack(ctx context.Context, plan *planner.Plan, result *Result) error {
	w, err := u.writerFor(plan)
	if err != nil {
		return err
	}
	u.User.Step("bringing the objects back")
	err = w.Prepare(ctx)
	if err == nil {
		err = u.clearWay(ctx)
	}
	if err == nil {
		err = w.Write(ctx)
	}
	if err != nil {
		return u.explainWrite(ctx, err)
	}
	u.written, u.incomplete = true, true // until the check shows otherwise
	if err := u.runSteps(ctx, plan, w.Outcome()); err != nil {
		return err
	}
	err = w.Check(ctx)
	result.Plan, result.Outcome = plan, new(w.Outcome())
	if harm, ok := errors.AsType[*writer.HarmError](err); ok {
		return u.explainHarm(ctx, harm)
	}
	if deleted, ok := errors.AsType[*writer.DeletedError](err); ok {
		result.DeletedAgain = deleted.Objects
	} else if err != nil {
		return u.explainUnchecked(err)
	}
	return nil
}

// writerFor returns the writer of the undelete's mode.
func (u *undeleter) writerFor(plan *planner.Plan) (writer.Writer, error) {
	servers, err := u.Clients.Servers()
	if err != nil {
		return nil, err
	}
	o := writer.Options{
		Plan: plan, Etcd: u.Etcd, Waited: u.held, API: u.Clients.API, Servers: servers, Period: u.Check, Early: u.Early, Report: u.report, Log: u.Log,
	}
	if u.mode != writer.ModeThroughAPI {
		return &writer.ToEtcd{Options: o, Mode: u.mode, Core: u.core, Metadata: u.Clients.Metadata}, nil
	}
	chosen := u.narrowed() || u.compares() || u.Undoes
	return writer.NewCopies(o, writer.CopyOptions{
		APIServer: u.APIServer, HasPast: u.readsAPIServer(), NamesEarlier: !chosen, Since: u.filter.Since, TryAgain: u.User.TryAgain,
	})
}

// Back returns how many of the deleted objects exist again as they were.
func (r Result) Back() int { return max(r.Outcome.Back()-len(r.DeletedAgain), 0) }

// explainUnchecked adds the next step to the error of a check.
func (u *undeleter) explainUnchecked(err error) error {
	u.nameRest()
	unknown := fmt.Errorf("the objects were written, but it is not known whether they have stayed: %w", err)
	return command.WithHint(unknown, "bring back what is missing: %s", u.same())
}

// explainWrite adds the next step to the error of a write.
func (u *undeleter) explainWrite(ctx context.Context, err error) error {
	if harm, ok := errors.AsType[*writer.HarmError](err); ok {
		return u.explainHarm(ctx, harm)
	}
	partial, ok := errors.AsType[*writer.PartialError](err)
	if !ok {
		return err
	}
	u.nameRest()
	if ctx.Err() != nil { // the error and its hint are not shown then
		u.User.Warn(warning.Note(warning.Verdict, "some of the objects may be back; bring back the rest: %s", u.same()))
	}
	return command.WithHint(partial.Err, "bring back the rest: %s", u.same())
}

// explainHarm says how to remove by hand what could not be taken back.
func (u *undeleter) explainHarm(ctx context.Context, harm *writer.HarmError) error {
	lines := []string{"remove it now, with etcdctl's flags for this etcd:"}
	for _, key := range harm.Keys {
		lines = append(lines, "  "+command.Join([]string{"etcdctl", "del", key}))
	}
	if ctx.Err() != nil { // the error and its hint are not shown then
		u.User.Warn(warning.Advisory(warning.Verdict, "%v", harm))
		for _, line := range lines {
			u.noticeLine(line)
		}
	}
	return command.WithHint(harm, "%s", strings.Join(lines, "\n"))
}

// explainDeletedAgain returns the error for objects that were missing at the end of the check, or nil if there are none.
func (u *undeleter) explainDeletedAgain(objects []planner.Object) error {
	if len(objects) == 0 {
		return nil
	}
	var hints []command.Text
	if u.Flags.EncryptionConfig == "" && slices.ContainsFunc(objects, func(o planner.Object) bool { return o.Kind == "" }) { // its owner may be gone
		hints = append(hints, u.ownersHint())
	}
	first := restartCollector
	if u.mode == writer.ModeThroughAPI { // the garbage collector has nothing against new UIDs
		first = "pause what deletes them"
	}
	hints = append(hints, command.Textf("unless they were deleted on purpose, %s; then run this again: %s", first, u.same()))
	return command.WithHints(fmt.Errorf("%w: %s", &writer.DeletedError{Objects: objects}, planner.NameSome(objects)), hints...)
}

const restartCollector = "restart the leading kube-controller-manager: see which one leads with kubectl get lease kube-controller-manager -n kube-system, " +
	"and on that node run crictl stop $(crictl ps -q --name kube-controller-manager)"
