package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Result is what an undelete has done.
type Result struct {
	Plan    *Plan    `json:"plan"`
	Outcome *Outcome `json:"outcome,omitempty"` // nil if there was nothing to write
	// DeletedAgain were written, and are missing at the end of the check.
	DeletedAgain []Object `json:"deletedAgain,omitempty"`
	// Missing are the objects that are not back. A dry run has none, and no Verdict.
	Verdict Verdict `json:"result,omitempty"`
	Missing []Left  `json:"missing,omitempty"`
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

// Run brings back the objects of a plan of [Prepare], and checks that they stay. It never overwrites an existing object, and
// writes nothing in a dry run. There is an error if something stays deleted. The result is nil only if it is not known what
// came back.
func Run(ctx context.Context, plan *Plan) (*Result, error) {
	u := plan.undeleter
	result := &Result{Plan: plan, UnreadFiles: u.UnreadFiles}
	if u.DryRun {
		return result, nil
	}
	if err := u.carryOut(ctx, result); err != nil {
		return nil, err
	}
	plan = result.Plan
	done := *cmp.Or(result.Outcome, &Outcome{})
	result.Missing = plan.StillDeleted(done)
	for _, o := range result.DeletedAgain {
		result.Missing = append(result.Missing, Left{Object: o, Reason: reason.Of(reason.DeletedAgain)})
	}
	u.incomplete = len(result.Missing) > 0
	switch {
	case u.incomplete || len(result.UnreadFiles) > 0:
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
	return result, errors.Join(err, u.stillDeleted(plan, done))
}

// carryOut waits for the deletions that have not ended, and brings the objects of the result's plan back.
func (u *undeleter) carryOut(ctx context.Context, result *Result) (err error) {
	if !result.Plan.Acts() {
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
	result.Outcome = cmp.Or(result.Outcome, &Outcome{})
	result.Outcome.Written, result.Outcome.Took = result.Outcome.Written+early.Outcome.Written, result.Outcome.Took+early.Outcome.Took
	result.Plan.Objects = slices.Concat(early.Plan.Objects, result.Plan.Objects)
	return nil
}

// bringBack writes the objects and checks them. It fills in what happened.
func (u *undeleter) bringBack(ctx context.Context, plan *Plan, result *Result) error {
	writer, err := u.writerFor(plan)
	if err != nil {
		return err
	}
	u.User.Step("bringing the objects back")
	if err := writer.Write(ctx); err != nil {
		return u.explainWrite(ctx, err)
	}
	u.written, u.incomplete = true, true // until the check shows otherwise
	err = writer.Check(ctx)
	result.Plan, result.Outcome = plan, new(writer.Outcome())
	if harm, ok := errors.AsType[*harmError](err); ok {
		return u.explainHarm(ctx, harm)
	}
	if deleted, ok := errors.AsType[*deletedError](err); ok {
		result.DeletedAgain = deleted.Objects
	} else if err != nil {
		return u.explainUnchecked(err)
	}
	return nil
}

// writerFor returns the writer of the undelete's mode.
func (u *undeleter) writerFor(plan *Plan) (planWriter, error) {
	servers, err := u.Clients.Servers()
	if err != nil {
		return nil, err
	}
	if u.mode == modeThroughAPI {
		return u.newAPIWriter(plan, servers)
	}
	return &etcdWriter{
		Target: plan.Target, Etcd: u.Etcd, Waited: u.held, Plan: plan, Mode: u.mode,
		Core: u.core, API: u.Clients.API, Metadata: u.Clients.Metadata, Servers: servers,
		Period: u.Check, Early: u.Early, Report: u.report, Log: u.Log,
	}, nil
}

// Back returns how many of the deleted objects exist again as they were. Controllers may have created some of them during the write.
func (r Result) Back() int {
	count := r.Outcome.Written - len(r.DeletedAgain)
	for _, left := range r.Outcome.Conflict {
		if left.Reason.Code == reason.ExistsAgain {
			count++
		}
	}
	return max(count, 0)
}

// explainUnchecked adds the next step to the error of a check.
func (u *undeleter) explainUnchecked(err error) error {
	u.nameRest()
	unknown := fmt.Errorf("the objects were written, but it is not known whether they have stayed: %w", err)
	return command.WithHint(unknown, "bring back what is missing: %s", u.same())
}

// explainWrite adds the next step to the error of a write.
func (u *undeleter) explainWrite(ctx context.Context, err error) error {
	if harm, ok := errors.AsType[*harmError](err); ok {
		return u.explainHarm(ctx, harm)
	}
	partial, ok := errors.AsType[*writeError](err)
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
func (u *undeleter) explainHarm(ctx context.Context, harm *harmError) error {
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
func (u *undeleter) explainDeletedAgain(objects []Object) error {
	if len(objects) == 0 {
		return nil
	}
	var hints []command.Text
	if u.Flags.EncryptionConfig == "" && slices.ContainsFunc(objects, func(o Object) bool { return o.Kind == "" }) { // its owner may be gone
		hints = append(hints, u.ownersHint())
	}
	first := restartCollector
	if u.mode == modeThroughAPI { // the garbage collector has nothing against new UIDs
		first = "pause what deletes them"
	}
	hints = append(hints, command.Textf("unless they were deleted on purpose, %s; then run this again: %s", first, u.same()))
	return command.WithHints(fmt.Errorf("%w: %s", &deletedError{objects}, NameSome(objects)), hints...)
}

const restartCollector = "restart the leading kube-controller-manager: see which one leads with kubectl get lease kube-controller-manager -n kube-system, " +
	"and on that node run crictl stop $(crictl ps -q --name kube-controller-manager)"
