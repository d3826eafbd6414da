// Package maintain changes running etcd clusters: it defragments members, compacts the history,
// disarms alarms, and adds, removes and promotes members.
//
// Every change has two parts. A Plan function, such as PlanDefrag, is pure: it takes what was
// observed, and returns the steps, warnings, and the reasons not to start. Then a function such as
// Defrag runs the steps. It observes the cluster before each one, and stops at the first thing that
// is not as planned. For the members, [PlanChange] adds what only other machines and the lock can tell,
// and [PlanForOwner] plans for a distribution that changes them itself.
package maintain

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/coreos/go-semver/semver"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

var (
	// ErrUnready means that the cluster is not in the state that a step needs.
	ErrUnready = hint.New("can't continue", hint.Plain.Say("find the cause: %s", command.New(command.Cluster, "health")))
	// ErrFull means that a database is too near its quota for NOSPACE to be disarmed.
	ErrFull = hint.New("the alarm NOSPACE stays, because a database is too full",
		hint.Plain.Say("see what fills it, and how to fix that: %s", hint.SeeStatus))
	// ErrNoClock means that no value in the key space shows when a revision was written.
	ErrNoClock = hint.New("can't tell which revision was current at that time",
		hint.Plain.Say("choose a revision yourself, for example the current one minus 10000: %s; the current revision is in: %s",
			rerun.Set("--until", rerun.Revision).Without("--keep"), hint.SeeRevision))
	// errChanged means that the cluster is healthy but differs from the plan.
	errChanged = fmt.Errorf("%w", ErrUnready)
)

// Types of alarms (etcd api/etcdserverpb AlarmType).
const (
	NoSpace = "NOSPACE"
	Corrupt = "CORRUPT"
)

const (
	// maxGap is how many entries a member may be behind and still count as in sync. etcd refuses
	// writes at 5000 (server/v3 etcdserver, maxGapBetweenApplyAndCommitIndex); 1000 is our choice.
	maxGap = 1000
	// disarmBelow is the share of its quota that every database must be below before NOSPACE is
	// disarmed. Otherwise etcd raises it again at once. The figure is etcd-defrag's.
	disarmBelow = 0.9
)

// Next steps that several refusals and errors share.
var (
	statusCommand = command.New(command.Cluster, "status")
	seeHealth     = command.Textf("see the cause, and how to fix it: %s", command.New(command.Cluster, "health"))
	seeCorrupt    = command.Textf("find the damaged member: %s", command.New(command.Cluster, "health", "--check", "H20,H40", "--deep"))
	waitMinutes   = command.Textf("wait a few minutes, then run this again: %s", rerun.Same())
	awaitLock     = command.Textf("wait until it has finished, or stop it; then run this again: %s", rerun.Same())
	planAgain     = command.Textf("run this again, for a new plan: %s", rerun.Same())
	awaitElection = command.Textf("the members may be electing one; run this again: %s", rerun.Same())
	seeDown       = command.Textf("see which members are down, and how to fix that: %s", statusCommand)
	seeFull       = command.Textf("see what fills it, and how to fix that: %s", statusCommand)
	seeMembers    = command.Textf("see the current members: %s", command.New(command.Cluster, "member", "list"))
)

// allowPause returns how to allow a member a longer pause.
func allowPause(s distro.System) command.Text {
	switch {
	case s.Podless():
		return command.Textf("raise --max-pause; then run this again: %s", rerun.Same())
	case s.Known():
		return command.Textf("on its node, raise etcd-liveness-failure-threshold in control-plane-probe-configuration of %s (or raise --max-pause, if you set it); %s; then run this again: %s", s.Config(), s.ThenRestart(), rerun.Same())
	}
	return command.Textf("on its node, double failureThreshold of the livenessProbe in /etc/kubernetes/manifests/etcd.yaml (or raise --max-pause, if you set it); then run this again: %s", rerun.Same())
}

// Refusal is a reason not to run a plan.
type Refusal struct {
	Reason string `json:"reason"`
	// Instead says how to fix the reason, or which flag overrides it.
	Instead command.Text `json:"instead,omitzero"`
}

// Members are the connections to a cluster's members.
type Members []etcd.Source

// client returns the client of the member in view; nil if there is none.
func (m Members) client(view etcd.MemberView) etcd.Control {
	for _, source := range m {
		if source.Name == view.Source {
			return etcd.ControlOf(source)
		}
	}
	return nil
}

// without returns all connections but one.
func (m Members) without(source string) Members {
	return slices.DeleteFunc(slices.Clone(m), func(s etcd.Source) bool { return s.Name == source })
}

// voter returns the client and the name of a healthy voter other than the excluded one, preferring
// a follower.
func (m Members) voter(overview etcd.Overview, but etcd.ID) (client etcd.Control, name string) {
	for _, view := range overview.Members {
		found := m.client(view)
		if found == nil || view.Status == nil || isLearner(view) || view.ID() == but || !view.Healthy {
			continue
		}
		if client, name = found, nameOf(view); !view.Leads() {
			break
		}
	}
	return client, name
}

// nameOf returns the name to show to users: the pod's, if there is one.
func nameOf(view etcd.MemberView) string { return cmp.Or(view.Pod, view.Name) }

func isLearner(view etcd.MemberView) bool {
	return view.Member != nil && view.Member.Learner || view.Status != nil && view.Status.Learner
}

// hasQuorum is false also if too few members answered to tell.
func hasQuorum(overview etcd.Overview) bool {
	return overview.Tally.QuorumWorks()
}

// orDefault replaces a duration that is not set.
func orDefault(d, usual time.Duration) time.Duration { return cmp.Or(max(d, 0), usual) }

// inStep reports whether the member has received and applied about as much as the others.
func inStep(view etcd.MemberView) bool {
	s := view.Status
	return s != nil && view.Lag != nil && *view.Lag < maxGap && s.RaftIndex-min(s.RaftApplied, s.RaftIndex) < maxGap
}

// leaderOf returns the member that leads at the highest term, if there is exactly one.
func leaderOf(overview etcd.Overview) (leader etcd.MemberView, ok bool) {
	for _, view := range overview.Members {
		if !view.Leads() {
			continue
		}
		if ok && leader.Status.RaftTerm == view.Status.RaftTerm && leader.ID() != view.ID() {
			return etcd.MemberView{}, false
		}
		if !ok || view.Status.RaftTerm > leader.Status.RaftTerm {
			leader, ok = view, true
		}
	}
	return leader, ok
}

// find returns the member with an ID.
func find(overview etcd.Overview, id etcd.ID) (etcd.MemberView, bool) {
	at := slices.IndexFunc(overview.Members, func(v etcd.MemberView) bool { return v.ID() == id })
	if at < 0 {
		return etcd.MemberView{}, false
	}
	return overview.Members[at], true
}

// alarmsOf returns all alarms of a type, those of members and those of the cluster.
func alarmsOf(overview etcd.Overview, kind string) []etcd.Alarm {
	var alarms []etcd.Alarm
	for _, view := range overview.Members {
		alarm := etcd.Alarm{MemberID: view.ID(), Type: kind}
		if slices.Contains(view.Alarms, kind) && !slices.Contains(alarms, alarm) {
			alarms = append(alarms, alarm)
		}
	}
	for _, alarm := range overview.Alarms {
		if alarm.Type == kind {
			alarms = append(alarms, alarm)
		}
	}
	return alarms
}

// unwell returns why the cluster can't do without a member now, not even for a short time. NOSPACE
// doesn't count, because defragmentation is the fix for it.
func unwell(overview etcd.Overview) (refusals []Refusal) {
	refuse := func(instead command.Text, format string, args ...any) {
		refusals = append(refusals, Refusal{fmt.Sprintf(format, args...), instead})
	}
	if overview.Disagree {
		refuse(seeHealth, "the members disagree about the member list")
	}
	if len(memberIDs(overview)) == 0 {
		refuse(seeHealth, "the member list is unknown")
	}
	if len(alarmsOf(overview, Corrupt)) > 0 {
		refuse(seeCorrupt, "the alarm CORRUPT is active: a member has different data")
	}
	if !hasQuorum(overview) {
		refuse(seeHealth, "there is no quorum, or too few members can be reached")
	}
	for _, view := range overview.Members {
		switch name := nameOf(view); {
		case view.Member == nil: // it is not in the member list, so it has no vote
		case view.NotAsked:
			refuse(command.Textf("%s; or %s", seenBy(view), askAll(view)), "%s was not asked, so its state is not known", name)
		case isLearner(view) && view.Status == nil:
			refuse(command.Textf("if it is not just starting, remove it: %s", removeCommand(view)), "learner %s has not caught up with the leader%s", name, because(view))
		case isLearner(view) && !inStep(view):
			refuse(waitMinutes, "learner %s has not caught up with the leader%s", name, because(view))
		case isLearner(view):
		case !view.Healthy:
			refuse(seenBy(view), "%s is not healthy%s", name, because(view))
		case !inStep(view):
			refuse(waitMinutes, "%s is %d entries behind or more", name, maxGap)
		}
	}
	allAsked := !slices.ContainsFunc(overview.Members, func(v etcd.MemberView) bool { return v.NotAsked })
	if _, ok := leaderOf(overview); !ok && allAsked { // the leader may be one of the members reported above
		refuse(seeHealth, "there is no clear leader among the members that answer")
	}
	return refusals
}

func removeCommand(view etcd.MemberView) command.Command {
	return command.New(command.Cluster, "member", "remove", view.Argument())
}

// seenBy returns how to learn more about an unhealthy member. If there is no connection to it, the
// user must add its endpoint first.
func seenBy(view etcd.MemberView) command.Text {
	if view.Source != "" || len(view.Member.ClientURLs) == 0 {
		return seeHealth
	}
	return command.Textf("add this address to --endpoints: %s", command.Quote(view.Member.ClientURLs[0]))
}

func because(view etcd.MemberView) string {
	if view.Error == "" {
		return ""
	}
	return ": " + view.Error
}

// asError returns the first refusal as an error; nil if there is none.
func asError(refusals []Refusal) error {
	if len(refusals) == 0 {
		return nil
	}
	return withNext(fmt.Errorf("%w: %s", ErrUnready, refusals[0].Reason), refusals[0].Instead)
}

// StoppedError is an error that ended a run, and whose next step is known.
type StoppedError struct {
	Err  error
	Next command.Text
}

func (e *StoppedError) Error() string { return e.Err.Error() }
func (e *StoppedError) Unwrap() error { return e.Err }

// Hint implements [hint.Error].
func (e *StoppedError) Hint() hint.Hint {
	return hint.Cluster.Say("%s", e.Next).If(func(hint.Failure) bool { return !e.Next.IsZero() })
}

func withNext(err error, next command.Text) error { return &StoppedError{err, next} }

// before reports whether version is older than 3.minor.patch. An unreadable version counts as
// older.
func before(version string, minor, patch int64) bool {
	v, err := semver.NewVersion(version)
	if err != nil {
		return true
	}
	v.PreRelease = ""
	return v.LessThan(semver.Version{Major: 3, Minor: minor, Patch: patch})
}

// askAll returns what to do about a member that was not asked.
func askAll(view etcd.MemberView) command.Text {
	if errors.Is(view.Err, deadline.ErrOwnMachine) {
		return command.Textf("use etcdctl on each member's machine, because no other can reach it")
	}
	return command.Textf("ask all members: %s", rerun.Add("--all-members"))
}
