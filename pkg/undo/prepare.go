package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/marks"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// undeleter is one undelete, from its first read to its last check.
type undeleter struct {
	Options
	marks *marks.Source              // Etcd reads through it
	core  coreclient.CoreV1Interface // nil without an API server
	mode  writer.Mode

	lists  bool // it began with List
	filter history.Filter

	then      past.Source    // has the past
	closeThen func() error   // nil until it is opened
	running   bool           // then is the running etcd
	fellBack  bool           // then is a backup that the user has not named
	backupEnd int64          // the last revision of then, if that is a backup
	revision  int64          // the one whose state comes back; 0 if each object has its own
	deletedAt *time.Time     // of the one named object, if its value shows that
	kept      time.Time      // see source.State
	recorded  *past.Coverage // nil unless then is a recording
	deletions *history.Log
	choice    *history.Choice
	selected  *history.Selected // set for an undo

	cluster *change.Cluster // set if the plan has steps
	changes *change.Runner  // set once those run

	held    *writer.Wait     // set if objects are still being deleted
	waited  bool             // the wait for them has begun
	removed []planner.Object // from etcd, to end that deletion

	omitted     []history.Omission // they belong to the target, and the plan lacks them
	before      int64              // a revision before the deletions of the plan; 0 until there is one
	forgettable bool               // some of the plan's objects are only in the history
	written     bool
	incomplete  bool // not all objects are back
	unchecked   bool // the user has ended the check
}

func newUndeleter(o Options) *undeleter {
	u := &undeleter{Options: o}
	u.Target.Cancels, u.Spec.WritesBack = u.cancels(), true
	u.filter = o.filter()
	if o.ID != "" {
		u.Since.Moment = source.AtRevision(o.ID.Revision())
	}
	u.begin(o.Target.Prefix())
	return u
}

// cancels reports whether deletions can be cancelled, which takes a write to etcd.
func (u *undeleter) cancels() bool { return !u.ThroughAPI && u.APIServer == nil }

// Prepare plans how the selected objects come back. It returns an error if they must not, or can't be found. The caller
// closes the job, whether it has run or not.
//
// Prepare changes nothing. If objects are still being deleted, the plan is the one that follows the end of that.
func Prepare(ctx context.Context, o Options) (*Job, error) {
	u := newUndeleter(o)
	if err := u.chooseMode(ctx); err != nil {
		return nil, err
	}
	u.showMarks()
	plan, err := u.find(ctx)
	if err == nil {
		plan, err = u.complete(ctx, plan)
	}
	if err != nil {
		return nil, u.fail(ctx, err)
	}
	return &Job{Plan: plan, undeleter: u}, nil
}

// Job is a plan together with the connections and the backup that [Run] needs for it.
type Job struct {
	*planner.Plan
	// DeletesData allows the steps that have a risk. The user has to agree to that separately.
	DeletesData bool

	undeleter *undeleter
}

// Close tells the [User] what is left to do, such as volumes that have kept another reclaim policy. It releases the backup.
func (j *Job) Close() error {
	if j.undeleter.DryRun {
		j.undeleter.nameRest()
	}
	return j.undeleter.close()
}

// fail closes an undelete that has no result to close.
func (u *undeleter) fail(ctx context.Context, cause error) error {
	if errors.Is(cause, past.ErrNotDeleted) {
		u.nameUnknownMarks(ctx, 0)
	}
	return errors.Join(cause, u.close())
}

func (u *undeleter) close() error {
	u.nameChanges()
	if u.closeThen == nil {
		return nil
	}
	return u.closeThen()
}

// narrowed reports whether -n or -l leaves out some of the deletions.
func (u *undeleter) narrowed() bool {
	return u.Several && (u.filter.Namespace != "" || u.filter.Labels != nil)
}

// complete turns a first plan into the one that the user sees.
func (u *undeleter) complete(ctx context.Context, plan *planner.Plan) (*planner.Plan, error) {
	accidents := u.separateAccidents()
	plan, err := u.planAhead(ctx, plan)
	if err != nil {
		return nil, err
	}
	if u.narrowed() && slices.ContainsFunc(plan.StillDeleted(), func(left planner.Left) bool { return !left.Reason.HasSuccessor() }) {
		u.User.Warn(warning.Note(warning.Verdict, "some objects stay deleted; they may need others that -n or -l leaves out"))
	}
	if !u.running {
		_, u.backupEnd, _ = u.then.Bounds(ctx) // only for a hint
	}
	if u.choice != nil {
		u.omitted = planner.AddOmissions(plan, u.choice.Omitted)
	}
	plan, err = u.offerOmissions(ctx, plan)
	if err != nil {
		return nil, err
	}
	plan, err = u.withoutUnreadable(ctx, plan)
	if err != nil {
		return nil, err
	}
	u.noteKept(plan)
	u.before = plan.Input.Revision
	if u.APIServer != nil {
		if err := u.noteHidden(ctx, plan); err != nil {
			return nil, err
		}
	}
	u.noteRecording(plan)
	u.nameUnknownMarks(ctx, plan.RevisionOf(planner.Object{}))
	u.forgettable = len(plan.NewUID) > 0 || slices.ContainsFunc(plan.Objects, planner.IsGone)
	if err := u.admit(ctx, plan); err != nil {
		return nil, err
	}
	plan.Cautions = u.cautions(plan)
	if err := u.addSteps(ctx, plan); err != nil {
		return nil, err
	}
	plan.At, plan.ByRevision = cmp.Or(u.kept, u.At.Time()), u.At.Revision() > 0
	if plan.At.IsZero() && !plan.ByRevision && u.backupEnd > 0 {
		plan.At = leaseTime(ctx, u.then, u.Target.Prefix(), plan.Revision)
	}
	if accidents != nil {
		plan.Cautions.Accidents, plan.Cautions.Now = accidents.Accidents, accidents.Now
	}
	return plan, nil
}

// leaseTime returns the time of a backup's revision, for a header. It is zero if no Lease shows it, whatever the reason.
func leaseTime(ctx context.Context, backup past.Source, prefix string, revision int64) time.Time {
	clock, err := past.FindClock(ctx, backup, prefix)
	if err != nil {
		return time.Time{}
	}
	at, _ := clock.TimeOf(ctx, revision)
	return at
}

func (u *undeleter) cautions(plan *planner.Plan) planner.Cautions {
	c := planner.Cautions{
		RestartCollector: plan.Checked > 0 && u.mode == writer.ModeEtcdOnly,
		OtherEtcds:       slices.DeleteFunc(slices.Clone(u.OtherEtcds), history.IsTransient),
		PastAdmission:    u.mode != writer.ModeThroughAPI && len(plan.Objects) > 0,
	}
	inEtcd := !u.Spec.NamesBackup() && !u.onlyCached()
	if at := plan.DeletedAt; at != nil && inEtcd && slices.ContainsFunc(plan.Objects, planner.IsGone) {
		c.ForgottenFrom = at.Add(u.remembered())
	}
	if u.held != nil {
		c.Terminating, c.Endangered, c.Protects = u.held.Objects, u.held.Endangered, u.core != nil
	}
	return c
}

// withoutUnreadable returns a plan that writes no value of which it is known that the API server can't read it.
func (u *undeleter) withoutUnreadable(ctx context.Context, plan *planner.Plan) (*planner.Plan, error) {
	if u.mode != writer.ModeDirect {
		return plan, nil
	}
	api, err := u.Clients.API()
	if err != nil {
		return nil, err
	}
	intact, err := writer.WithoutMarks(ctx, api, u.Etcd, plan)
	if err != nil {
		return nil, err
	}
	if intact != plan {
		plan, u.omitted = intact, planner.AddOmissions(intact, u.omitted)
	}
	unreadable := writer.FindUnreadable(ctx, api, u.Etcd, plan)
	if len(unreadable) == 0 {
		return plan, nil
	}
	plan, err = plan.ReplanWithout(ctx, unreadable, u.Etcd)
	if err != nil {
		return nil, err
	}
	u.omitted = planner.AddOmissions(plan, u.omitted)
	return plan, nil
}

// noteKept lets a plan say that it is from an earlier state than was asked for.
func (u *undeleter) noteKept(plan *planner.Plan) {
	if u.kept.IsZero() {
		return
	}
	asked := "the deletion"
	if !u.At.IsZero() {
		asked = stamp(u.At.Time())
	}
	text := fmt.Sprintf("this is the state of %s, the last backup before %s; the archive lacks the changes in between", stamp(u.kept), asked)
	plan.Notes = append(plan.Notes, planner.Note{Text: text})
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// admit returns an error if a plan must not run. Another cluster's objects come back only as copies. Copies are rehearsed
// first: without the named object, those that it owned must not come back either.
func (u *undeleter) admit(ctx context.Context, plan *planner.Plan) error {
	if u.mode != writer.ModeThroughAPI {
		if plan.OtherCluster {
			return planner.ErrOtherCluster
		}
		return nil
	}
	plan.Checked = 0 // the garbage collector remembers only the old UIDs
	api, err := u.Clients.API()
	if err != nil {
		return err
	}
	refused, err := api.RehearsePlan(ctx, plan)
	for _, left := range refused {
		if left.Object.Object == plan.Target.Object {
			u.nameRest()
			refusal := fmt.Errorf("nothing was changed, because the API server refused %s in a dry run: %s", plan.Target.Describe(), left.Reason)
			return command.WithHint(refusal, "remove the cause, then run this again: %s", u.same())
		}
	}
	return err
}

// remembered returns how long etcd keeps a change at least. That is the usual time, unless its history is known to be shorter.
func (u *undeleter) remembered() time.Duration {
	if l := u.deletions; l != nil && l.Compacted && !l.End.IsZero() {
		return min(l.End.Sub(l.TimeOf(l.Start())), past.CompactionInterval)
	}
	return past.CompactionInterval
}

// separateAccidents returns the accidents of a period that the user has chosen, or nil unless there are several.
func (u *undeleter) separateAccidents() *Deletions {
	named := u.Names != nil || u.Undoes
	if !u.Several || u.lists || named {
		return nil
	}
	if all := u.listing(); len(all.Accidents) > 1 {
		return all
	}
	return nil
}
