package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Actions of a MemberPlan, besides ActionMove.
const (
	ActionAdd     Action = "add"
	ActionPromote Action = "promote"
	ActionRemove  Action = "remove"
)

// maxVoters is the largest useful number of voters: each write waits for more than half of them (etcd's
// FAQ, "What is maximum cluster size?").
const maxVoters = 7

// MemberStep is one change of the member list or of the leader.
type MemberStep struct {
	Action   Action   `json:"action"`
	Member   string   `json:"member"`
	ID       etcd.ID  `json:"id,omitzero"` // empty with ActionAdd: etcd chooses it
	PeerURLs []string `json:"peerURLs,omitempty"`
	Learner  bool     `json:"learner,omitempty"` // with ActionAdd: add it without a vote
	Lost     bool     `json:"lost,omitempty"`    // with ActionRemove: only if it doesn't answer
	To       string   `json:"to,omitempty"`      // with ActionMove
	ToID     etcd.ID  `json:"toID,omitzero"`
}

// String describes the step in a few words.
func (s MemberStep) String() string {
	switch s.Action {
	case ActionMove:
		return "move the leadership from " + s.Member + " to " + s.To
	case ActionAdd:
		kind := "voter"
		if s.Learner {
			kind = "learner"
		}
		return fmt.Sprintf("add %s as a %s, at %s", s.Member, kind, strings.Join(s.PeerURLs, ", "))
	case ActionPromote:
		return "promote learner " + s.Member + " to a voter"
	}
	return fmt.Sprintf("remove %s (%s)", s.Member, s.ID)
}

// MemberPlan lists the changes, in order. If it has Refusals, none is made.
type MemberPlan struct {
	Steps    []MemberStep      `json:"steps"`
	Before   Shape             `json:"before"`
	After    Shape             `json:"after"`
	Refusals []Refusal         `json:"refusals,omitempty"`
	Warnings []warning.Warning `json:"warnings,omitempty"`
	Members  []etcd.ID         `json:"members"` // the member list when the plan was made, sorted
	Leader   etcd.ID           `json:"leader,omitzero"`
	// Existing is the requested member, if it is already in the list and was never started.
	Existing *etcd.Member `json:"there,omitempty"`
}

// Empty reports whether there is nothing to change.
func (p MemberPlan) Empty() bool { return len(p.Steps) == 0 }

// NewMember describes a member to add.
type NewMember struct {
	Name     string
	PeerURLs []string
	Voter    bool // without being a learner first
}

// othersFirst is the advice when a change of members would cost the quorum.
var othersFirst = command.Textf("start the members that are down first; see which: %s", statusCommand)

// regainQuorum leaves the way to status: recover refuses unless it is told which machines are gone.
var regainQuorum = command.Textf("start one of the members that are down; if that is impossible, see how to recover: %s", statusCommand)

// replaceAnyway is the advice for a member that is not lost.
var replaceAnyway = command.Textf("nothing to do; to replace it anyway: %s", rerun.Overrule(rerun.Running))

// askItsNode is the advice for a member that doesn't join the others. A new member would fail for the same reasons.
var askItsNode = command.Textf("check that its peer URL has its machine's address, and that its peer certificate is for that address; or find the cause on its node, as root: %s",
	command.New(command.Nothing, "status", "--on-node"))

// PlanAdd plans to add a member.
func PlanAdd(overview etcd.Overview, member NewMember) MemberPlan {
	p := newMemberPlanner(overview)
	p.steady()
	p.add(member)
	if p.plan.Existing != nil { // the member only has to be started, which may even restore the quorum
		p.plan.Refusals = nil
	}
	return p.done()
}

// PlanPromote plans to make a learner a voter.
func PlanPromote(overview etcd.Overview, view etcd.MemberView) MemberPlan {
	p := newMemberPlanner(overview)
	p.steady()
	if !isLearner(view) {
		p.refuse(command.Textf("nothing to do; see its state: %s", command.New(command.Cluster, "member", "list")), "%s is a voter already", listName(view))
		return p.done()
	}
	switch learner := (NewMember{Name: listName(view), PeerURLs: view.Member.PeerURLs}); {
	case view.Member.Name == "" && p.stranded(learner):
		p.unreachable(learner)
	case view.Member.Name == "":
		p.warn("%s has not started yet, and the command waits for it; answer no, and start it first with the steps from: %s",
			listName(view), view.AddCommand())
	case view.Status == nil:
		p.warn("%s does not answer, so the leader's view of it is used%s", listName(view), because(view))
	}
	p.plan.Steps = append(p.plan.Steps, MemberStep{Action: ActionPromote, Member: listName(view), ID: view.Member.ID})
	p.after(1, 1, -1)
	if left := p.plan.After; left.CanLose < 0 {
		p.refuse(othersFirst, "with %s as a voter there would be no quorum: %s", listName(view), left)
	}
	p.warnOfNumber()
	return p.done()
}

// planRemove plans to remove a member, after moving the leadership away from it.
func planRemove(overview etcd.Overview, view etcd.MemberView) MemberPlan {
	p := newMemberPlanner(overview)
	p.steady()
	p.remove(view)
	p.warnOfNumber()
	return p.done()
}

// planMove plans to move the leadership to a member, or to the best one if to is nil.
func planMove(overview etcd.Overview, to *etcd.MemberView) MemberPlan {
	p := newMemberPlanner(overview)
	p.steady()
	switch {
	case len(p.plan.Refusals) > 0: // the leader may be unknown
	case to == nil:
		p.moveAway(p.leader)
	case to.ID() == p.plan.Leader:
		// already the leader: nothing to do
	case to.Agreement == etcd.Outvoted:
		p.refuse(to.Repair(), "%s can't lead: it has other data than most members", listName(*to))
	case !fitToLead(*to):
		p.refuse(seeHealth, "%s can't lead: it is not a healthy voter that has caught up%s", listName(*to), because(*to))
	default:
		p.move(p.leader, *to)
	}
	return p.done()
}

// ReplaceOptions configures PlanReplace.
type ReplaceOptions struct {
	With NewMember // the new member; without PeerURLs none is added, because kubeadm does it
	// Force replaces a member that still answers.
	Force bool
}

// PlanReplace plans to remove a lost member and then to add the new one. The order matters: a
// member that is down blocks additions on older servers, and counts for the quorum until it is
// removed (etcd's FAQ, "Should I add a member before removing an unhealthy member?").
func PlanReplace(overview etcd.Overview, view etcd.MemberView, options ReplaceOptions) MemberPlan {
	p := newMemberPlanner(overview)
	if len(p.list) == 1 {
		p.refuse(command.Textf("if its data is bad, go back to a backup: %s", command.New(command.Nothing, "recover", "--help")),
			"%s is the only member, so no other has the data for a new one", listName(view))
		return p.done()
	}
	p.steady()
	switch {
	case view.HiddenByCtl() && !options.Force:
		p.refuse(replaceAnyway, "%s answers on its metrics port: it is not lost, but etcdctl in its pod is too slow", listName(view))
	case view.Status == nil && !options.Force && !view.HiddenByKubelet():
		p.doubtLoss(view)
	case view.Status == nil || options.Force:
	case view.Agreement != etcd.Agrees:
		p.refuse(view.Repair(), "%s answers: it is not lost, but it has other data than most members", listName(view))
	case !view.Healthy:
		p.refuse(command.Textf("%s; to replace it anyway: %s", askItsNode, rerun.Overrule(rerun.Running)),
			"%s answers: it is not lost, but it is not healthy%s", listName(view), because(view))
	default:
		p.refuse(replaceAnyway, "%s answers: it is not lost", listName(view))
	}
	if view.NotAsked && !options.Force {
		p.refuse(command.Textf("add its address to --endpoints; or, if you know that it is lost: %s", rerun.Overrule(rerun.Running)),
			"%s was not asked, so it may be running", listName(view))
	}
	if view.HiddenByKubelet() { // not refused: a lost member takes its node's API server with it
		p.warn("%s may be running: it can't be asked, because its kubelet has no API server. If you are not sure, answer no; %s",
			listName(view), etcd.PastKubelet())
	}
	if options.With.Name == "" && len(options.With.PeerURLs) > 0 {
		p.refuse(command.Textf("choose a name for the new member: %s", rerun.Set("--name", rerun.Member)), "%s never started, so its name is unknown", listName(view))
	}
	p.remove(view)
	if last := len(p.plan.Steps) - 1; last >= 0 {
		p.plan.Steps[last].Lost = !options.Force
	}
	if len(options.With.PeerURLs) > 0 {
		p.list = slices.DeleteFunc(slices.Clone(p.list), func(v etcd.MemberView) bool { return v.Member.ID == view.Member.ID })
		p.add(options.With)
	}
	return p.done()
}

// doubtLoss looks at why a member has not answered. The cause may be on the way to it.
func (p *memberPlanner) doubtLoss(view etcd.MemberView) {
	switch err := view.Err; {
	case apierrors.IsForbidden(err), errors.Is(err, etcd.ErrPermission):
		p.refuse(command.Textf("if you know that it is lost: %s", rerun.Overrule(rerun.Running)), "%s may be running: it can't be asked%s", listName(view),
			because(view))
	case apierrors.IsServiceUnavailable(err), apierrors.IsTimeout(err), errors.Is(err, context.DeadlineExceeded): // a lost node looks the same
		p.warn("%s counts as lost only because it can't be asked%s", listName(view), because(view))
	}
}

// memberPlanner builds a MemberPlan.
type memberPlanner struct {
	overview etcd.Overview
	list     []etcd.MemberView // the member list after the steps so far
	leader   etcd.MemberView
	plan     MemberPlan
	noQuorum bool // that is then the only refusal: the advice of the others needs a quorum
}

func newMemberPlanner(overview etcd.Overview) *memberPlanner {
	p := &memberPlanner{overview: overview, plan: MemberPlan{Steps: []MemberStep{}, Members: memberIDs(overview)}}
	for _, view := range overview.Members {
		if view.Member != nil {
			p.list = append(p.list, view)
		}
	}
	p.plan.Before = ShapeOf(overview)
	p.plan.After = p.plan.Before
	if leader, ok := leaderOf(overview); ok && leader.Member != nil {
		p.leader, p.plan.Leader = leader, leader.ID()
	}
	return p
}

func (p *memberPlanner) refuse(instead command.Text, format string, args ...any) {
	if !p.noQuorum {
		p.plan.Refusals = append(p.plan.Refusals, Refusal{fmt.Sprintf(format, args...), instead})
	}
}

func (p *memberPlanner) warn(format string, args ...any) {
	p.plan.Warnings = append(p.plan.Warnings, warning.Advisory(warning.Cost, format, args...))
}

// after adds the effect of a step to the plan's shape.
func (p *memberPlanner) after(voters, healthy, learners int) {
	a := p.plan.After
	p.plan.After = newShape(a.Voters+voters, a.Healthy+healthy, a.Learners+learners)
}

func (p *memberPlanner) done() MemberPlan {
	if len(p.plan.Refusals) > 0 {
		p.plan.Steps, p.plan.After = []MemberStep{}, p.plan.Before
	}
	return p.plan
}

// steady refuses if there is no quorum to agree on a change, or if the member list is uncertain.
func (p *memberPlanner) steady() {
	leader := namedLeader(p.overview)
	switch has := p.overview.Tally.HasQuorum; {
	case p.overview.Disagree:
		p.refuse(seeHealth, "the members disagree about the member list")
	case slices.ContainsFunc(p.overview.Members, etcd.MemberView.IsProxy):
		p.refuse(etcd.PastProxy(), "the member list is unknown: %v", etcd.ErrProxy)
	case len(p.list) == 0:
		p.refuse(seeHealth, "the member list is unknown: no member could be asked")
	case has == nil:
		p.refuse(seeHealth, "it is unknown whether there is quorum")
	case !*has:
		p.refuse(regainQuorum, "quorum is lost: %s", p.plan.Before)
		p.noQuorum = true
	case p.plan.Leader == 0 && leader.Member != nil && leader.Status == nil && leader.Source == "":
		p.refuse(seenBy(leader), "the leader, %s, was not asked", listName(leader))
	case p.plan.Leader == 0:
		p.refuse(awaitElection, "there is no clear leader among the members that answer")
	}
	if len(alarmsOf(p.overview, Corrupt)) > 0 {
		p.warn("the alarm CORRUPT is active: a member has different data, and a new one copies the leader's; find the damaged one first: %s",
			command.New(command.Cluster, "health", "--check", "H40", "--deep"))
	}
	if len(alarmsOf(p.overview, NoSpace)) > 0 {
		p.warn("etcd is full (NOSPACE) and accepts no writes; once all members are healthy, make room: %s", roomCommand(p.overview))
	}
}

// namedLeader returns the member that a healthy one follows, or the zero value.
func namedLeader(overview etcd.Overview) (leader etcd.MemberView) {
	for _, view := range overview.Members {
		if view.Healthy {
			leader, _ = find(overview, view.Status.Leader)
		}
	}
	return leader
}

// remove plans to remove a member.
func (p *memberPlanner) remove(view etcd.MemberView) {
	name := listName(view)
	if len(p.list) == 1 {
		p.refuse(command.Textf("nothing to do: the last member can't be removed"), "%s is the only member", name)
		return
	}
	if !isLearner(view) {
		healthy := 0
		if view.Healthy {
			healthy = 1
		}
		p.after(-1, -healthy, 0)
		if left := p.plan.After; left.CanLose < 0 {
			p.refuse(othersFirst, "without %s there would be no quorum: %s", name, left)
		}
	} else {
		p.after(0, 0, -1)
	}
	if view.ID() == p.plan.Leader && p.plan.Leader != 0 {
		p.moveAway(view)
	}
	p.plan.Steps = append(p.plan.Steps, MemberStep{Action: ActionRemove, Member: name, ID: view.Member.ID, PeerURLs: view.Member.PeerURLs})
	p.warn("before the machine of %s can join again, its data directory must be emptied; if its etcd runs, it stops when you confirm", name)
}

// moveAway plans to give the leadership of view to another member.
func (p *memberPlanner) moveAway(view etcd.MemberView) {
	to, ok := fittest(p.overview, view.ID())
	if !ok {
		p.refuse(seeHealth, "no healthy voter can take over the leadership from %s", nameOf(view))
		return
	}
	p.move(view, to)
}

func (p *memberPlanner) move(from, to etcd.MemberView) {
	p.plan.Steps = append(p.plan.Steps, MemberStep{
		Action: ActionMove, Member: listName(from), ID: from.ID(), To: listName(to), ToID: to.ID(),
	})
}
