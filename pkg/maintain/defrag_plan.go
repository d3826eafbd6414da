package maintain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const (
	// assumedSpeed is used for a disk of unknown speed. The slowest disk that we measured was a
	// little faster: 291 MB in 11 s.
	assumedSpeed = 20 << 20
	// shortestPause is how long an empty database takes, because files are created and renamed.
	// Measured.
	shortestPause = 100 * time.Millisecond
	// longPause is the pause at or above which the plan warns: etcd gives up on a request after
	// 5 s and two election timeouts (server/v3 config, ReqTimeout).
	longPause = 5 * time.Second
	// recent is the maximum age of a backup that causes no warning. Our choice.
	recent = time.Hour
)

// PlanDefrag returns which members are defragmented in which order, the gain and the cost, and what
// prevents it.
func PlanDefrag(facts DefragFacts, options DefragOptions) DefragPlan {
	p := planner{facts: facts, options: options}
	p.plan = DefragPlan{Members: memberIDs(facts.Overview), Force: options.Force, system: facts.System}
	p.plan.Refusals = unwell(facts.Overview)
	leader, _ := leaderOf(facts.Overview)
	p.plan.Leader = leader.ID()
	p.awaitRunning()
	p.checkRoom()
	p.choose()
	if !p.plan.Empty() {
		p.locked()
		p.margin()
		for _, step := range p.plan.Steps {
			p.judge(step)
		}
		p.warnOfPauses()
		p.warnOfBackup()
		p.moveLeader()
	}
	p.compact()
	if isFull(facts.Overview) {
		p.plan.Steps = append(p.plan.Steps, DefragStep{Action: ActionDisarm})
		if names := unknownQuotas(facts.Overview); len(names) > 0 {
			p.warn("the quota of %s is not known, so NOSPACE is disarmed on trial: without room, etcd raises it again", strings.Join(names, ", "))
		}
	}
	if p.plan.Empty() && p.allAnswered() {
		p.plan.Refusals = nil // nothing would be done
	}
	return p.plan
}

// awaitRunning explains a member that doesn't answer because an interrupted run has left its defragmentation going on.
func (p *planner) awaitRunning() {
	for _, view := range p.facts.Overview.Members {
		if busy := p.facts.Around[view.ID()].Busy; view.Status == nil && len(busy) > 0 {
			p.plan.Refusals = slices.Insert(p.plan.Refusals, 0, Refusal{nameOf(view) + " " + busy[0], waitMinutes})
		}
	}
}

func (p *planner) locked() {
	if isFull(p.facts.Overview) {
		p.warn("a full etcd grants no lock, so start no other command that disturbs the members meanwhile")
	}
	if why := p.facts.LockUnseen; why != "" && len(p.plan.Refusals) == 0 { // without a leader, a refusal says more
		p.warn("it is not known whether another command is at work, so the run may refuse: %s", why)
	}
	if left := p.facts.Locked; left > 0 {
		p.refuse(awaitLock, "%s (if it was killed, the lock ends in %s)", cmp.Or(p.facts.LockedBy, ErrLocked.Error()), left.Round(time.Second))
	}
}

type planner struct {
	facts   DefragFacts
	options DefragOptions
	plan    DefragPlan
}

// allAnswered reports whether the state of every voter is known.
func (p *planner) allAnswered() bool {
	members := p.facts.Overview.Members
	return len(p.plan.Members) > 0 && !slices.ContainsFunc(members, func(v etcd.MemberView) bool {
		return v.Member != nil && !isLearner(v) && v.Status == nil
	})
}

func (p *planner) refuse(instead command.Text, format string, args ...any) {
	p.plan.Refusals = append(p.plan.Refusals, Refusal{fmt.Sprintf(format, args...), instead})
}

func (p *planner) warn(format string, args ...any) {
	p.plan.Warnings = append(p.plan.Warnings, warning.Advisory(warning.Cost, format, args...))
}

func (p *planner) skip(view etcd.MemberView, why string) {
	p.plan.Skipped = append(p.plan.Skipped, SkippedMember{nameOf(view), why})
}

// choose adds a step for every member that is worth it: the leader last, and the most fragmented
// first, so that a run that ends early has gained the most.
func (p *planner) choose() {
	worth := 0
	for _, view := range p.facts.Overview.Members {
		switch {
		case view.Member == nil:
			p.skip(view, "it is not in the member list")
		case p.planned(view.ID()):
			p.skip(view, "it is the same member as another endpoint")
		case isLearner(view):
			p.skip(view, "etcd does not defragment learners")
		case view.NotAsked:
			p.skip(view, "it was not asked")
		case view.Status == nil: // unwell refuses this already
			p.skip(view, "it does not answer")
		default:
			step := p.step(view)
			good := p.options.Rule.worth(step) || isFull(p.facts.Overview) && (view.Quota == 0 || tooLarge(view, step.DBSize))
			if good {
				worth++
			}
			if p.options.ByRule && !good {
				p.skip(view, fmt.Sprintf("not needed: %.0f%% free, %s", 100*step.Fragmentation, etcd.Size(step.Free)))
				continue
			}
			p.plan.Steps = append(p.plan.Steps, step)
			p.plan.Gain += step.Free
		}
	}
	if worth == 0 && !p.plan.Empty() && !p.options.Compact {
		p.warn("there is little to gain: etcd reuses free space on its own; --auto skips members like this")
	}
	slices.SortStableFunc(p.plan.Steps, func(a, b DefragStep) int {
		return cmp.Or(parallel.FalseFirst(a.Leader, b.Leader), cmp.Compare(b.Fragmentation, a.Fragmentation))
	})
}

func (p *planner) planned(id etcd.ID) bool {
	return slices.ContainsFunc(p.plan.Steps, func(s DefragStep) bool { return s.ID == id })
}

func (p *planner) step(view etcd.MemberView) DefragStep {
	s := view.Status
	step := DefragStep{
		Action: ActionDefrag, Member: nameOf(view), ID: s.MemberID, Leader: s.MemberID == p.plan.Leader,
		DBSize: s.DBSize, DBSizeInUse: p.kept(view),
	}
	step.Free = s.DBSize - min(step.DBSizeInUse, s.DBSize)
	if s.DBSize > 0 {
		step.Fragmentation = float64(step.Free) / float64(s.DBSize)
	}
	if view.Quota > 0 {
		step.QuotaUsage = float64(s.DBSize) / float64(view.Quota)
	}
	around := p.facts.Around[step.ID]
	switch {
	case p.options.Speed > 0:
		step.speed, step.PauseFrom = p.options.Speed, "the speed that was given"
	case around.Speed > 0:
		step.speed, step.PauseFrom = around.Speed, around.SpeedFrom
	default:
		step.speed, step.PauseFrom = assumedSpeed, fmt.Sprintf("assumed: %s a second", etcd.Size(assumedSpeed))
	}
	step.Pause, step.Limit = step.estimate(step.speed), around.Liveness/2
	if given := p.options.MaxPause; given > 0 && (step.Limit == 0 || given < step.Limit) {
		step.Limit = given
	}
	return step
}

// acceptOutage is the advice if etcd does not answer during the defragmentation.
var acceptOutage = command.Textf("if you can accept that outage: %s", rerun.Overrule(rerun.Outage))

// margin refuses if etcd would have no quorum while a member pauses.
func (p *planner) margin() {
	voters := p.facts.Overview.Tally.Voters
	switch {
	case p.options.Force || voters > 2:
	case isFull(p.facts.Overview): // it takes no writes anyway
		p.warn("etcd doesn't answer reads either for about %s, because it has only %s",
			deadline.Estimate.Format(p.longest()), etcd.Count(voters, "voter"))
	case voters == 1:
		p.refuse(acceptOutage, "there is only one member, so etcd doesn't answer for about %s", deadline.Estimate.Format(p.longest()))
	default:
		p.refuse(acceptOutage, "%d voters have no quorum while one pauses, so etcd may refuse writes for about %s",
			voters, deadline.Estimate.Format(p.longest()))
	}
}

func (p *planner) longest() (longest time.Duration) {
	for _, step := range p.plan.Steps {
		longest = max(longest, step.Pause)
	}
	return longest
}

// limitFrom says where DefragStep.Limit comes from.
const limitFrom = "half the time after which its liveness probe restarts it, or --max-pause"

// judge adds the refusals and warnings for one member.
func (p *planner) judge(step DefragStep) {
	view, _ := find(p.facts.Overview, step.ID)
	around := p.facts.Around[step.ID]
	if before(view.Status.Version, 5, 6) {
		p.refuse(command.Textf("upgrade etcd on this member first, to 3.5.6 or later; %s", p.facts.System.Upgrade()),
			"%s runs etcd %s: before 3.5.6 an interrupted defragmentation can damage the database", step.Member, view.Status.Version)
	}
	if step.Limit > 0 && step.Pause > step.Limit {
		p.refuse(command.Textf("%s; or, if its disk is fast, say what it writes in a second, such as 200MiB: %s", allowPause(p.facts.System), rerun.Set("--disk-speed", rerun.Size)),
			"%s would pause for about %s (%s), and at most %s is allowed (%s)",
			step.Member, deadline.Estimate.Format(step.Pause), step.PauseFrom, deadline.Estimate.Format(step.Limit), limitFrom)
	}
	if around.DiskFree != nil && *around.DiskFree < step.DBSizeInUse {
		p.refuse(freeDisk(step), "the disk of %s has %s free, and defragmentation needs %s", step.Member, etcd.Size(*around.DiskFree), etcd.Size(step.DBSizeInUse))
	}
	for _, busy := range around.Busy {
		p.refuse(command.Textf("wait a minute, then run this again: %s", rerun.Same()), "%s %s", step.Member, busy)
	}
	if around.Unseen != "" {
		p.warn("it is unknown whether %s is sending a snapshot: %s; if it is, its pause lasts until that has ended", step.Member, around.Unseen)
	}
}

// outage is what doesn't answer while one of some members is defragmented.
type outage struct {
	members, servers []string
	longest          time.Duration
}

func (o *outage) add(step DefragStep, servers []string) {
	o.members, o.servers, o.longest = append(o.members, step.Member), append(o.servers, servers...), max(o.longest, step.Pause)
}

// oneOf returns "a, b or c".
func oneOf(names []string) string {
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " or " + names[last]
}

func (o *outage) who() string   { return oneOf(o.members) }
func (o *outage) pause() string { return "for about " + deadline.Estimate.Format(o.longest) }

// warnOfPauses adds one warning for all members whose pauses have the same effect.
func (p *planner) warnOfPauses() {
	var ours, others, long outage
	for _, step := range p.plan.Steps {
		switch around := p.facts.Around[step.ID]; {
		case around.Ours:
			ours.add(step, around.APIServers)
		case len(around.APIServers) > 0:
			others.add(step, around.APIServers)
		case step.Pause > longPause:
			long.add(step, nil)
		}
	}
	if len(ours.members) > 0 {
		p.warn("while %s is defragmented, the API server that you use (%s) doesn't answer %s",
			ours.who(), strings.Join(ours.servers, ", "), ours.pause())
	}
	if len(others.members) > 0 {
		p.warn("while %s is defragmented, an API server (%s) doesn't answer %s", others.who(), oneOf(others.servers), others.pause())
	}
	if len(long.members) > 0 {
		p.warn("while %s is defragmented, requests to it fail %s", long.who(), long.pause())
	}
}

func (p *planner) warnOfBackup() {
	b := p.facts.Backup
	switch age := p.facts.At.Sub(b.Newest); {
	case b.Reason != "":
		p.warn("no recent backup is known: %s; take one first: %s", b.Reason, command.New(command.Cluster, "backup", "-f", "snapshot.db"))
	case b.Newest.IsZero():
		p.warn("there is no backup; take one first: %s", command.New(command.Cluster, "backup", "-f", "snapshot.db"))
	case age < -recent:
		p.warn("the age of the newest backup is unknown: "+
			"its time is %s in the future, so a clock is wrong; take one first: %s", (-age).Round(time.Minute),
			command.New(command.Cluster, "backup", "-f", "snapshot.db"))
	case age > recent:
		p.warn("the newest backup is %s old; take one first: %s", deadline.Age.Format(age),
			command.New(command.Cluster, "backup", "-f", "snapshot.db"))
	}
}

// moveLeader moves the leadership away before the leader is defragmented.
func (p *planner) moveLeader() {
	last := len(p.plan.Steps) - 1
	if last < 0 || !p.plan.Steps[last].Leader || p.facts.Overview.Tally.Voters < 2 {
		return
	}
	own := p.plan.Steps[last]
	to, ok := fittest(p.facts.Overview, p.plan.Leader) // all others are defragmented by then, or don't need to be
	if !ok {
		p.refuse(seeHealth, "no healthy voter can take over the leadership from %s", own.Member)
		return
	}
	move := DefragStep{Action: ActionMove, Member: own.Member, ID: own.ID, To: nameOf(to), ToID: to.ID()}
	p.plan.Steps = slices.Insert(p.plan.Steps, last, move)
}

// quicker compares members by how many entries they lack, then by latency.
func quicker(a, b etcd.MemberView) int {
	return cmp.Or(cmp.Compare(*a.Lag, *b.Lag), cmp.Compare(a.Status.Latency, b.Status.Latency), cmp.Compare(a.Name, b.Name))
}

// memberIDs returns the sorted IDs of the member list.
func memberIDs(overview etcd.Overview) (ids []etcd.ID) {
	for _, view := range overview.Members {
		if view.Member != nil {
			ids = append(ids, view.Member.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids) // a member may have two endpoints
}

// Includes reports whether a step has this action.
func (p DefragPlan) Includes(action Action) bool {
	return slices.ContainsFunc(p.Steps, func(s DefragStep) bool { return s.Action == action })
}

// Defragmented returns the names of the members that the plan defragments, in order.
func (p DefragPlan) Defragmented() (names []string) {
	for _, step := range p.Steps {
		if step.Action == ActionDefrag {
			names = append(names, step.Member)
		}
	}
	return names
}

// Estimate returns how long the plan takes with a pause of settle between members, and how much of that is waiting.
func (p DefragPlan) Estimate(settle time.Duration) (takes, waits time.Duration) {
	for _, step := range p.Steps {
		if step.Action == ActionDefrag {
			takes += step.Pause
		}
	}
	waits = time.Duration(max(len(p.Defragmented())-1, 0)) * settle
	return takes + waits, waits
}
