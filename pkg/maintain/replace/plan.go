package replace

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// The actions on a machine.
const (
	actionStop  maintain.Action = "stop"
	actionStart maintain.Action = "start"
)

// Step is a change of the members, or of a machine.
type Step struct {
	maintain.MemberStep
	Host string `json:"host"` // the login of the member's machine

	machine *Machine
}

// String describes the step in a few words.
func (s Step) String() string {
	switch {
	case s.Action == actionStop:
		return "stop etcd on " + s.Host
	case s.Action == actionStart && s.ID != 0:
		return "keep the new etcd on " + s.Host + " running"
	case s.Action == actionStart:
		return fmt.Sprintf("set the old data aside in %s, and start etcd on %s as that learner", s.machine.DataDir, s.Host)
	}
	return s.MemberStep.String()
}

// Plan lists the changes, in order. If it has Refusals, none is made.
type Plan struct {
	Steps    []Step             `json:"steps"`
	Before   maintain.Shape     `json:"before"`
	After    maintain.Shape     `json:"after"`
	Refusals []maintain.Refusal `json:"refusals,omitempty"`
	Warnings []warning.Warning  `json:"warnings,omitempty"`

	roster roster
	leader etcd.ID
	size   int64 // of the leader's database
}

// Refuse adds reasons, and takes the steps away if there are any.
func (p *Plan) Refuse(refusals ...maintain.Refusal) {
	for _, r := range refusals {
		if !slices.ContainsFunc(p.Refusals, func(known maintain.Refusal) bool { return known.Reason == r.Reason }) {
			p.Refusals = append(p.Refusals, r)
		}
		p.Steps, p.After, p.Warnings = []Step{}, p.Before, nil
	}
}

func (p *Plan) add(m *Machine, steps ...maintain.MemberStep) {
	for _, step := range steps {
		step.Member = cmp.Or(step.Member, m.Member)
		p.Steps = append(p.Steps, Step{step, m.Login, m})
	}
}

// planner builds a Plan from those of package maintain.
type planner struct {
	Plan
	rest     etcd.Overview // the members that stay, as they are after the steps so far
	refusals []maintain.Refusal
}

// newPlan removes all lost members first, because older etcds take no new member while one is down. It then stops them, because
// a removed one without data may serve an empty cluster. They join one by one, because etcd has one learner at a time.
func newPlan(overview etcd.Overview, machines []*Machine, force bool) Plan {
	p := &planner{rest: overview, Plan: Plan{Steps: []Step{}, Before: maintain.ShapeOf(overview)}}
	var joining, learners []*Machine
	for _, m := range machines {
		switch view := viewOf(p.rest, m); {
		case view.Member == nil && hasOtherPort(overview, m):
			p.refusals = append(p.refusals, maintain.Refusal{
				Reason:  fmt.Sprintf("the etcd of %s is at %s, and all members use another port: it may belong to another cluster", m.Login, m.PeerURLs[0]),
				Instead: ByHand,
			})
		case view.Member == nil && m.Listens && !force: // a removed member ends by itself, and another cluster may share the CA
			p.refusals = append(p.refusals, maintain.Refusal{
				Reason:  m.Login + " runs an etcd that is no member of this cluster",
				Instead: command.Textf("check the host; to make it a member anyway: %s", rerun.For(rerun.From(&m.Member)).Overrule(rerun.Running)),
			})
		case view.Member == nil:
			joining = append(joining, m)
		case !force && view.Member.Learner && (view.Healthy || m.Listens && m.startedAs(view.Member.ID)):
			learners = append(learners, m)
		case !force && view.Healthy && view.Agreement == etcd.Agrees && m.startedAs(view.Member.ID): // an earlier run has finished it
		default:
			p.remove(m, view, force)
			joining = append(joining, m)
		}
	}
	for _, m := range joining {
		p.add(m, maintain.MemberStep{Action: actionStop})
	}
	for _, m := range learners {
		p.promote(m)
	}
	for _, m := range joining {
		p.join(m)
	}
	p.note(overview)
	p.After = maintain.ShapeOf(etcd.Overview{Members: slices.Concat(p.rest.Members,
		slices.Repeat([]etcd.MemberView{{Member: &etcd.Member{}, Healthy: true}}, len(joining)+len(learners)))})
	if at := slices.IndexFunc(p.rest.Members, func(v etcd.MemberView) bool { return v.NotAsked }); at >= 0 && len(p.refusals) > 0 {
		p.Refuse(maintain.Refusal{
			Reason:  p.rest.Members[at].Name + " was not asked, so it counts as down",
			Instead: command.Textf("name the machines of all members: %s", rerun.Set("--ssh", rerun.Login).Without("--endpoints")),
		})
	}
	p.Refuse(p.refusals...)
	return p.Plan
}

// viewOf returns the member at a machine's address, or the zero value.
func viewOf(overview etcd.Overview, m *Machine) etcd.MemberView {
	if at := slices.IndexFunc(overview.Members, m.runs); at >= 0 {
		return overview.Members[at]
	}
	return etcd.MemberView{}
}

func (p *planner) leaveOut(m *Machine) {
	p.rest.Members = slices.DeleteFunc(slices.Clone(p.rest.Members), m.runs)
}

func (p *planner) remove(m *Machine, view etcd.MemberView, force bool) {
	removal := maintain.PlanReplace(p.rest, view, maintain.ReplaceOptions{Force: force || view.Member.Learner})
	p.refusals = append(p.refusals, removal.Refusals...)
	if removal.Empty() {
		return
	}
	p.add(m, removal.Steps...)
	p.Warnings = append(p.Warnings, removal.Warnings[:len(removal.Warnings)-1]...) // the last one asks to empty the data directory
	p.leaveOut(m)
	for i, other := range p.rest.Members {
		if move := removal.Steps[0]; move.Action == maintain.ActionMove && other.Status != nil {
			status := *other.Status
			status.Leader, p.rest.Members[i].Status = move.ToID, &status
		}
	}
}

// promote finishes a learner that runs.
func (p *planner) promote(m *Machine) {
	view := viewOf(p.rest, m)
	p.refusals = append(p.refusals, maintain.PlanPromote(p.rest, view).Refusals...)
	if m.startedAs(view.Member.ID) { // its release may be unfinished
		p.add(m, maintain.MemberStep{Action: actionStart, ID: view.Member.ID})
	}
	p.add(m, maintain.MemberStep{Action: maintain.ActionPromote, ID: view.Member.ID})
	p.leaveOut(m)
}

// join doesn't count the members that have joined before: a further healthy voter is never a reason to refuse.
func (p *planner) join(m *Machine) {
	if len(p.refusals) > 0 { // the old member may be in the way
		return
	}
	addition := maintain.PlanAdd(p.rest, maintain.NewMember{Name: m.Member, PeerURLs: m.PeerURLs})
	p.refusals = addition.Refusals
	p.add(m, addition.Steps...)
	p.add(m, maintain.MemberStep{Action: actionStart}, maintain.MemberStep{Action: maintain.ActionPromote})
}

// note records the cluster that the plan is for.
func (p *planner) note(overview etcd.Overview) {
	for _, view := range overview.Members {
		if view.Member != nil {
			p.roster.Members = append(p.roster.Members, view.Member.ID)
		}
		if view.Leads() && view.Healthy {
			p.leader, p.roster.Cluster, p.size = view.ID(), view.Status.ClusterID, view.Status.DBSize
		}
	}
	p.roster.Members = slices.Compact(slices.Sorted(slices.Values(p.roster.Members)))
	for _, view := range p.rest.Members {
		if view.Healthy && !view.Member.Learner {
			p.roster.Peers = append(p.roster.Peers, view.Member.PeerURLs...)
		}
	}
}
