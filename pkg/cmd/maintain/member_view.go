package maintain

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// viewMemberList shows the members, then the quorum. It keeps the IDs, because other commands send the reader here for them.
func viewMemberList(s *render.Screen, c memberList) {
	namedAfterNodes := !slices.ContainsFunc(c.Members, func(m etcd.MemberView) bool { return m.Node != "" && m.Node != m.Name })
	table := render.Table{Columns: []render.Column{
		{Title: "MEMBER", Min: 8}, {Title: "ID"}, {Title: "NODE", Hide: 2, Wide: namedAfterNodes}, {Title: "ROLE"}, {Title: "STATE"},
		{Title: "PEER URLS", Hide: 1}, {Title: "CLIENT URLS", Wide: true}, {Title: "ERRORS", Below: true},
	}}
	for _, m := range c.Members {
		table.Rows, table.Marks = append(table.Rows, memberListRow(m)), append(table.Marks, memberState(m).Tone)
	}
	s.Gap()
	cli.SayHidden(s, s.Table(table))
	s.Gap()
	if c.Shape.Voters == 0 {
		s.Result(render.Dim, "unknown", "the member list")
		return
	}
	cli.ViewNotes(s, warning.State, c.Notes)
	switch shape := c.Shape.String(); {
	case c.HasQuorum != nil && !*c.HasQuorum:
		s.Result(render.Bad, "no quorum", shape)
	case slices.ContainsFunc(c.Members, func(m etcd.MemberView) bool { return m.NotAsked }):
		s.Result(render.Dim, "not known",
			fmt.Sprintf("%s, quorum %d, at least %d healthy: not all were asked", etcd.Count(c.Shape.Voters, "voter"), c.Shape.Quorum, c.Shape.Healthy))
	case c.Shape.CanLose < 1 && c.Shape.Voters > 1:
		s.Result(render.Warn, "warning", shape)
	default:
		s.Result(render.Good, "ok", shape)
	}
	cli.ViewFix(s, c.Fix)
}

func memberListRow(m etcd.MemberView) []render.Cell {
	id, peers, clients := "-", "-", "-"
	if m.Member != nil {
		id, peers, clients = m.Member.ID.String(), strings.Join(m.Member.PeerURLs, ","), cli.Dash(strings.Join(m.Member.ClientURLs, ","))
	}
	name := m.Name
	if m.Member != nil && m.Member.Name == "" {
		name = cmp.Or(m.Pod, "-")
	}
	return []render.Cell{
		{Text: cli.Dash(name)}, {Text: id}, {Text: cli.Dash(m.Node)}, {Text: roleInList(m)}, memberState(m),
		{Text: peers}, {Text: clients}, {Text: cli.Dash(m.Error)},
	}
}

func roleInList(m etcd.MemberView) string {
	switch {
	case m.Member == nil:
		return "no member"
	case m.Member.Learner:
		return "learner"
	case m.Leads():
		return "leader"
	}
	return "voter"
}

func memberState(m etcd.MemberView) render.Cell {
	switch {
	case m.Member == nil:
		return render.Cell{Text: "not in the member list", Tone: render.Warn}
	case m.Member.Name == "":
		return render.Cell{Text: "never started", Tone: render.Warn}
	case m.NotAsked:
		return render.Cell{Text: "not asked", Tone: render.Dim}
	case m.Agreement != etcd.Agrees:
		return render.Cell{Text: "other data", Tone: render.Bad}
	case m.Healthy, m.Member.Learner && m.Status != nil && m.Error == "":
		return render.Cell{Text: "healthy", Tone: render.Good}
	case m.Status == nil:
		return render.Cell{Text: "no answer", Tone: render.Bad}
	}
	return render.Cell{Text: "not healthy", Tone: render.Bad}
}

// viewMembership shows a change before or after it is made, and the steps that follow.
func viewMembership(s *render.Screen, done membership) {
	if done.Report == nil {
		viewMemberPlan(s, done)
	} else {
		viewMemberReport(s, done)
	}
	viewJoining(s, done)
}

// viewMemberPlan shows the steps, the quorum before and after, and what prevents the plan.
func viewMemberPlan(s *render.Screen, done membership) {
	plan := done.Plan
	for i, step := range plan.Steps {
		viewMemberStep(s, i, step, step.String())
	}
	s.Fact("now", plan.Before.String())
	if !plan.Empty() {
		s.Fact("then", plan.After.String())
	}
	s.Gap()
	cli.ViewObstacles(s, plan.Refusals, plan.Warnings)
	cli.ViewNotes(s, warning.State, done.Notes)
	switch {
	case plan.Existing != nil:
		s.Result(render.Good, "ok", fmt.Sprintf("%s is in the list already (%s), and was never started", plan.Existing.Name, plan.Existing.ID))
	case plan.Empty() && len(plan.Refusals) == 0:
		s.Result(render.Good, "ok", "there is nothing to change")
	}
}

// viewMemberStep shows step i of a plan by its text. Only -o wide has the ID of a member that is removed.
func viewMemberStep(s *render.Screen, i int, step maintain.MemberStep, text string) {
	if step.Action == maintain.ActionRemove && !s.Wide {
		text = "remove " + step.Member
	}
	label := ""
	if i == 0 {
		label = "plan"
	}
	s.Fact(label, strconv.Itoa(i+1)+". "+text)
}

// viewMemberReport shows what was done and, if the run ended early, how far it got.
func viewMemberReport(s *render.Screen, done membership) {
	r := done.Report
	if s.Wide {
		s.Fact("before", done.Plan.Before.String())
	}
	if r.After != nil {
		s.Fact("now", r.After.String())
	}
	if r.Finished {
		s.Result(render.Good, "ok", r.DoneText())
	} else {
		s.Result(render.Bad, "not finished", r.Progress)
	}
	s.Next("to continue", done.GoOn)
}

// viewJoining shows how to start a member that was added. Where kubeadm's two ways apply, only -o wide adds the bare settings.
func viewJoining(s *render.Screen, done membership) {
	if len(done.Next) > 0 && done.system.Known() {
		cli.ViewSteps(s, "next, in this order:", done.Next)
		return
	}
	cli.ViewSteps(s, "next, on a node that already has etcd's manifest, in this order:", done.Next)
	if len(done.Machine) > 0 {
		title := "next, run this on a control plane node, and what it prints on the new machine"
		if len(done.Next) > 0 {
			title = "or, for a new machine at that address, run this on a control plane node, and what it prints on the new machine"
		}
		s.Title(title)
		s.Command(strings.Join(done.Machine, "\n"))
		viewAgentStep(s, done)
	}
	if len(done.Environment) == 0 || len(done.Machine) > 0 && !s.Wide {
		return
	}
	title := "start etcd with an empty data directory and these settings:"
	if len(done.Next) > 0 {
		title = "without kubeadm: " + title
	}
	s.Title(title)
	s.Command(strings.Join(done.Environment, "\n"))
	if done.Promote != "" {
		s.Notice("then give it a vote; the command waits until it has started: " + done.Promote)
	}
}

func viewAgentStep(s *render.Screen, done membership) {
	if !done.Agent.IsZero() {
		s.Gap()
		s.Notice(done.Agent.String())
	}
}
