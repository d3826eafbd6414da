package undelete

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Cautions are what the user should know before a plan runs.
type Cautions struct {
	// Accidents is set if the period has several separate ones.
	Accidents *Deletions
	// RestartCollector means that no API server is used, so the garbage collector deletes the plan's Checked objects again,
	// unless it is restarted first.
	RestartCollector bool
	OtherEtcds       []string // the types that don't come back, because they are in another etcd
	PastAdmission    bool     // objects are written directly to etcd
	// ForgottenFrom is the time from which etcd may forget the objects. It is zero if that is unknown, or a backup has them.
	ForgottenFrom time.Time
}

// undeleter is one undelete, from its first read to its last check.
type undeleter struct {
	Options
	marks *markSource                // Etcd reads through it
	core  coreclient.CoreV1Interface // nil without an API server
	mode  writeMode

	then      past.Source  // shows the target before its deletion, at revision
	closeThen func() error // nil until it is opened
	revision  int64
	end       int64     // see source.State
	kept      time.Time // see source.State
	fellBack  bool      // then is a backup that the user has not named
	backupEnd int64     // the last revision of then, if that is a backup

	// For objects of several types:
	lists     bool // it began with List
	filter    logFilter
	deletions *deletionLog
	running   bool // they were read from the running etcd
	choice    *logChoice

	waiting bool            // the user was asked whether to wait for a deletion
	waited  *heldDeletion   // set if objects were still being deleted
	going   registry.Object // the first of them
	removed []Object        // from etcd, to end that deletion

	lookedBack *lookBack // what was read for deletedBefore while the plan was made; may be nil

	omitted     []omission // they belong to the target, and the plan lacks them
	before      int64      // a revision before the deletions of the plan; 0 until there is one
	forgettable bool       // some of the plan's objects are only in the history
	written     bool
	incomplete  bool // not all objects are back
	unchecked   bool // the user has ended the check
}

func newUndeleter(o Options) *undeleter {
	u := &undeleter{Options: o}
	u.Target.Cancels, u.Spec.WritesBack = u.cancels(), true
	u.filter = logFilter{Labels: o.Target.Selector.Labels, Names: o.Names, Releases: len(o.Manifests) > 0, All: o.All, Cancels: u.cancels()}
	u.filter.Hidden = o.APIServer != nil
	if o.Names == nil {
		u.filter.Namespace = o.Namespace
	}
	u.begin(o.Target.prefix)
	return u
}

// cancels reports whether deletions can be cancelled, which takes a write to etcd.
func (u *undeleter) cancels() bool { return !u.ThroughAPI && u.APIServer == nil }

// Prepare plans how the selected objects come back. It returns an error if they must not, or can't be found. The caller
// closes the plan, whether it has run or not.
//
// Prepare changes the cluster only if objects are still being deleted, and the [User] agrees to wait for that.
func Prepare(ctx context.Context, o Options) (*Plan, error) {
	u := newUndeleter(o)
	if err := u.chooseMode(ctx); err != nil {
		return nil, err
	}
	u.showMarks()
	find := u.planOne
	if o.Several {
		find = u.planSeveral
	}
	plan, err := find(ctx)
	if err == nil {
		plan, err = u.complete(ctx, plan)
	}
	if err != nil {
		return nil, u.fail(ctx, err)
	}
	return plan, nil
}

// Writes reports whether there is anything to bring back.
func (p *Plan) Writes() bool { return len(p.Objects)+len(p.NewUID) > 0 }

// Cancelled returns the error for a plan that the user has declined.
func (p *Plan) Cancelled() error { return errors.New("cancelled; " + p.undeleter.nothingDone()) }

// Close tells the [User] what is left to do, such as volumes that have kept another reclaim policy. It releases the backup.
func (p *Plan) Close() error {
	if p.undeleter.DryRun {
		p.undeleter.nameRest()
	}
	return p.undeleter.close()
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

func (u *undeleter) planner() planner {
	return planner{
		Target: u.Target, Etcd: u.Etcd, Then: u.then, Revision: u.revision, End: u.end, Choice: u.choice, Going: u.going,
		Waited: u.waited, LooksBack: u.At.IsZero(),
	}
}

// narrowed reports whether -n or -l leaves out some of the deletions.
func (u *undeleter) narrowed() bool {
	return u.Several && (u.filter.Namespace != "" || u.filter.Labels != nil)
}

// complete turns a first plan into the one that the user sees.
func (u *undeleter) complete(ctx context.Context, plan *Plan) (*Plan, error) {
	accidents := u.separateAccidents()
	if u.narrowed() && len(plan.StillDeleted(Outcome{})) > 0 {
		u.User.Warn(warning.Note(warning.Verdict, "some objects stay deleted; they may need others that -n or -l leaves out"))
	}
	if _, running := u.then.(Etcd); !running {
		_, u.backupEnd, _ = u.then.Bounds(ctx) // only for a hint
	}
	if err := u.findOmissions(ctx, plan); err != nil {
		return nil, err
	}
	plan, err := u.offerOmissions(ctx, plan)
	if err != nil {
		return nil, err
	}
	plan, err = u.withoutUnreadable(ctx, plan)
	if err != nil {
		return nil, err
	}
	u.noteKept(plan)
	u.before = plan.kept.Revision
	if u.APIServer != nil {
		if err := u.noteHidden(ctx, plan); err != nil {
			return nil, err
		}
	}
	u.nameUnknownMarks(ctx, plan.revisionOf(Object{}))
	u.forgettable = len(plan.NewUID) > 0 || slices.ContainsFunc(plan.Objects, isGone)
	if err := u.admit(ctx, plan); err != nil {
		return nil, err
	}
	if u.DryRun && u.waited != nil {
		u.User.Warn(warning.Note(warning.Cost,
			"%s is still being deleted; without --dry-run, the command waits for that, and offers to end it if it is blocked", describeObject(u.going)))
	}
	plan.undeleter, plan.say, plan.step, plan.Cautions = u, u.noticeLine, u.User.Step, u.cautions(plan)
	plan.At, plan.ByRevision = cmp.Or(u.kept, u.At.Time()), u.At.Revision() > 0
	if plan.At.IsZero() && !plan.ByRevision && u.backupEnd > 0 {
		plan.At = leaseTime(ctx, u.then, u.Target.prefix, plan.Revision)
	}
	plan.Cautions.Accidents = accidents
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

func isGone(o Object) bool { return o.Held == "" }

func (u *undeleter) cautions(plan *Plan) Cautions {
	c := Cautions{
		RestartCollector: plan.Checked > 0 && u.mode == modeEtcdOnly,
		OtherEtcds:       slices.DeleteFunc(slices.Clone(u.OtherEtcds), IsTransient),
		PastAdmission:    u.mode != modeThroughAPI && len(plan.Objects) > 0,
	}
	if at := plan.DeletedAt; at != nil && !u.Spec.NamesBackup() && slices.ContainsFunc(plan.Objects, isGone) {
		c.ForgottenFrom = at.Add(past.CompactionInterval)
	}
	return c
}

// findOmissions lets a plan name the missing objects that belong to its target, and that it lacks.
func (u *undeleter) findOmissions(ctx context.Context, plan *Plan) error {
	if u.choice != nil {
		u.omitted = addOmissions(plan, u.choice.Omissions(plan))
		return nil
	}
	unrelated := plan.Revision == 0 && !(Object{Object: plan.Target.Object}).holdsOthers() // each has its own deletion
	if !u.At.IsZero() || plan.OtherCluster || unrelated {
		return nil
	}
	found, err := deletedBefore(ctx, u.then, u.Etcd, plan, u.lookedBack)
	if err != nil && ctx.Err() == nil && !errors.Is(err, past.ErrForgotten) { // the plan may have the only copy, so it goes on
		u.warnOfEarlier(err)
	}
	u.omitted = addOmissions(plan, found)
	return ctx.Err()
}

func (u *undeleter) warnOfEarlier(cause error) {
	u.User.Warn(warning.Advisory(warning.Detour, "it is not known whether more was deleted just before: %s", etcd.Shorten(cause)))
}

// offerOmissions asks whether what was deleted just before the target comes back too, and returns the plan to go on with.
func (u *undeleter) offerOmissions(ctx context.Context, plan *Plan) (*Plan, error) {
	objects, more := earlierDeletions(u.Target.prefix, u.omitted)
	if len(objects) == 0 || plan.OtherCluster || u.User.Include == nil {
		return plan, nil
	}
	wanted, err := u.User.Include(ctx, plan.Target, objects)
	if !wanted || err != nil {
		return plan, err
	}
	var wider *Plan
	if err = u.refresh(ctx); err == nil {
		wider, err = plan.replanWith(ctx, more, u.Etcd)
	}
	if err != nil { // the first plan may have the only copy of its objects
		u.User.Warn(warning.Shortfall("the plan goes on without them: %s", etcd.Shorten(err)))
		return plan, ctx.Err()
	}
	u.omitted = addOmissions(wider, slices.DeleteFunc(u.omitted, func(o omission) bool { return more.Target.Is(o.Object.Object) }))
	return wider, nil
}

// withoutUnreadable returns a plan that writes no value of which it is known that the API server can't read it.
func (u *undeleter) withoutUnreadable(ctx context.Context, plan *Plan) (*Plan, error) {
	if u.mode != modeDirect {
		return plan, nil
	}
	api, err := u.Clients.API()
	if err != nil {
		return nil, err
	}
	intact, err := withoutMarks(ctx, api, u.Etcd, plan)
	if err != nil {
		return nil, err
	}
	if intact != plan {
		plan, u.omitted = intact, addOmissions(intact, u.omitted)
	}
	unreadable := findUnreadable(ctx, api, u.Etcd, plan)
	if len(unreadable) == 0 {
		return plan, nil
	}
	plan, err = plan.replanWithout(ctx, unreadable, u.Etcd)
	if err != nil {
		return nil, err
	}
	u.omitted = addOmissions(plan, u.omitted)
	return plan, nil
}

// noteKept lets a plan say that it is from an earlier state than was asked for.
func (u *undeleter) noteKept(plan *Plan) {
	if u.kept.IsZero() {
		return
	}
	asked := "the deletion"
	if !u.At.IsZero() {
		asked = stamp(u.At.Time())
	}
	text := fmt.Sprintf("this is the state of %s, the last backup before %s; the archive lacks the changes in between", stamp(u.kept), asked)
	plan.Notes = append(plan.Notes, Note{Text: text})
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// admit returns an error if a plan must not run. Another cluster's objects come back only as copies. Copies are rehearsed
// first: without the named object, those that it owned must not come back either.
func (u *undeleter) admit(ctx context.Context, plan *Plan) error {
	if u.mode != modeThroughAPI {
		if plan.OtherCluster {
			return ErrOtherCluster
		}
		return nil
	}
	plan.Checked = 0 // the garbage collector remembers only the old UIDs
	api, err := u.Clients.API()
	if err != nil {
		return err
	}
	refused, err := api.rehearsePlan(ctx, plan)
	for _, left := range refused {
		if left.Object.Object == plan.Target.Object {
			u.nameRest()
			refusal := fmt.Errorf("%s, because the API server refused %s in a dry run: %s", u.nothingDone(), plan.Target.Describe(), left.Reason)
			return command.WithHint(refusal, "remove the cause, then run this again: %s", u.same())
		}
	}
	return err
}
