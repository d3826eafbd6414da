package maintain

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// memberColumns are the columns of viewMemberList.
var memberColumns = []render.Column{
	{Title: "MEMBER", Min: 8}, {Title: "ID"}, {Title: "NODE", Hide: 2}, {Title: "ROLE"}, {Title: "STATE"},
	{Title: "PEER URLS", Hide: 1}, {Title: "CLIENT URLS", Wide: true}, {Title: "ERRORS", Below: true},
}

// viewMemberList shows the members, then the quorum.
func viewMemberList(s *render.Screen, c memberList) {
	table := render.Table{Columns: memberColumns}
	for _, m := range c.Members {
		table.Rows = append(table.Rows, memberListRow(s, m))
	}
	hidden := s.Table(table)
	s.Line()
	state, shape := s.State("ok", render.Good), c.Shape.String()
	switch {
	case c.Shape.Voters == 0:
		s.Say(2, s.State("unknown", render.Dim), render.Cell{Text: ": the member list", Tone: render.Strong})
		return
	case c.HasQuorum != nil && !*c.HasQuorum:
		state = s.State("no quorum", render.Bad)
	case slices.ContainsFunc(c.Members, func(m etcd.MemberView) bool { return m.NotAsked }):
		state = s.State("not known", render.Dim)
		shape = fmt.Sprintf("%s, quorum %d, at least %d healthy: not all were asked", etcd.Count(c.Shape.Voters, "voter"), c.Shape.Quorum, c.Shape.Healthy)
	case c.Shape.CanLose < 1 && c.Shape.Voters > 1:
		state = s.State("warning", render.Warn)
	}
	s.Say(2, state, render.Cell{Text: ": " + shape, Tone: render.Strong})
	cli.ViewFix(s, c.Fix)
	cli.SayHidden(s, hidden)
	cli.ViewNotes(s, c.Notes)
}

func memberListRow(s *render.Screen, m etcd.MemberView) []render.Cell {
	id, peers, clients := "-", "-", "-"
	if m.Member != nil {
		id, peers, clients = m.Member.ID.String(), strings.Join(m.Member.PeerURLs, ","), cli.Dash(strings.Join(m.Member.ClientURLs, ","))
	}
	name := m.Name
	if m.Member != nil && m.Member.Name == "" {
		name = cmp.Or(m.Pod, "-")
	}
	return []render.Cell{
		{Text: cli.Dash(name)}, {Text: id}, {Text: cli.Dash(m.Node)}, {Text: roleInList(m)}, memberState(s, m), {Text: peers}, {Text: clients}, {Text: cli.Dash(m.Error)},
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

func memberState(s *render.Screen, m etcd.MemberView) render.Cell {
	switch {
	case m.Member == nil:
		return s.State("not in the member list", render.Warn)
	case m.Member.Name == "":
		return s.State("never started", render.Warn)
	case m.NotAsked:
		return s.State("not asked", render.Dim)
	case m.Agreement != etcd.Agrees:
		return s.State("other data", render.Bad)
	case m.Healthy, m.Member.Learner && m.Status != nil && m.Error == "":
		return s.State("healthy", render.Good)
	case m.Status == nil:
		return s.State("no answer", render.Bad)
	}
	return s.State("not healthy", render.Bad)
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
	switch {
	case plan.Existing != nil:
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: fmt.Sprintf(": %s is in the list of etcd %s already (%s), and was never started", plan.Existing.Name, done.Cluster, plan.Existing.ID), Tone: render.Strong})
	case plan.Empty() && len(plan.Refusals) == 0:
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: ": there is nothing to change in etcd " + done.Cluster, Tone: render.Strong})
	case plan.Empty():
	default:
		s.Line(render.Cell{Text: "plan for etcd " + done.Cluster + ":", Tone: render.Strong})
		for i, step := range plan.Steps {
			s.Line(render.Cell{Text: "  " + strconv.Itoa(i+1) + ". " + step.String()})
		}
	}
	cli.ViewFact(s, "now", "%s", plan.Before)
	if !plan.Empty() {
		cli.ViewFact(s, "then", "%s", plan.After)
	}
	cli.ViewRefusals(s, plan.Refusals, plan.Warnings)
	cli.ViewNotes(s, done.Notes)
}

// viewMemberReport shows what was done and, if the run ended early, how far it got.
func viewMemberReport(s *render.Screen, done membership) {
	r := done.Report
	if r.Finished {
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: ": " + r.DoneText(), Tone: render.Strong})
	} else {
		s.Say(2, s.State("not finished", render.Bad), render.Cell{Text: ": " + r.Progress, Tone: render.Strong})
	}
	cli.ViewFact(s, "before", "%s", done.Plan.Before)
	if r.After != nil {
		cli.ViewFact(s, "now", "%s", *r.After)
	}
	if done.GoOn != "" {
		s.Line(render.Cell{Text: "to continue: " + done.GoOn, Tone: render.Strong})
	}
}

// viewJoining shows how to start a member that was added.
func viewJoining(s *render.Screen, done membership) {
	if len(done.Next) > 0 && done.system.Known() {
		cli.ViewSteps(s, "next, in this order:", done.Next)
		return
	}
	if len(done.Next) > 0 {
		cli.ViewSteps(s, "next, on a node that already has etcd's manifest, in this order:", done.Next)
	}
	if len(done.Machine) > 0 {
		title := "next, run this on a control plane node, then run the command that it prints on the new machine:"
		if len(done.Next) > 0 {
			title = "or, for a new machine at that address: run this on a control plane node, then run the command that it prints on the new machine:"
		}
		s.Line()
		s.Line(render.Cell{Text: title, Tone: render.Strong})
		for _, command := range done.Machine {
			s.Line(render.Cell{Text: "     " + command})
		}
		viewAgentStep(s, done)
	}
	if len(done.Environment) > 0 {
		s.Line()
		title := "start etcd with an empty data directory and these settings:"
		if !done.system.Known() {
			title = "without kubeadm: " + title
		}
		s.Line(render.Cell{Text: title, Tone: render.Strong})
		for _, line := range done.Environment {
			s.Line(render.Cell{Text: "  " + line})
		}
		if done.Promote != "" {
			s.Line(render.Cell{Text: "then give it a vote; the command waits until it has started:"})
			s.Line(render.Cell{Text: "  " + done.Promote, Tone: render.Strong})
		}
	}
}

func viewAgentStep(s *render.Screen, done membership) {
	if !done.Agent.IsZero() {
		s.Line()
		s.Text(0, done.Agent.Mark(render.Whole), render.Strong)
	}
}
