package maintain

import (
	"fmt"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// defragColumns are the columns of viewDefragPlan.
var defragColumns = []render.Column{
	{Title: "STEP", Right: true}, {Title: "MEMBER", Min: 12}, {Title: "DO"}, {Title: "DB SIZE", Right: true, Hide: 2}, {Title: "FREE", Right: true},
	{Title: "FREE %", Right: true, Hide: 1}, {Title: "QUOTA", Right: true, Hide: 3}, {Title: "PAUSE", Right: true}, {Title: "PAUSE IS", Wide: true},
}

// defraggedColumns are the columns of viewDefragReport.
var defraggedColumns = []render.Column{
	{Title: "MEMBER", Min: 12}, {Title: "BEFORE", Right: true}, {Title: "AFTER", Right: true}, {Title: "RECLAIMED", Right: true},
	{Title: "PAUSE", Right: true}, {Title: "OTHERS WAITED", Right: true}, {Title: "SEEN FROM", Hide: 1},
}

// stepText describes a step in one sentence.
func stepText(step maintain.DefragStep) string {
	switch step.Action {
	case maintain.ActionMove:
		return "move the leadership from " + step.Member + " to " + step.To
	case maintain.ActionCompact:
		return fmt.Sprintf("delete the history before revision %d, and wait for all members", step.Revision)
	case maintain.ActionDisarm:
		return "disarm NOSPACE, if every database is below 90% of its quota"
	}
	return fmt.Sprintf("defragment %s: it doesn't answer for about %s", step.Member, render.Duration(step.Pause))
}

// headline says what a plan does. members stands for those that it defragments.
func headline(plan maintain.DefragPlan, members string) string {
	switch compacts, defragments := plan.Includes(maintain.ActionCompact), plan.Includes(maintain.ActionDefrag); {
	case compacts && defragments:
		return "delete the history, and defragment " + members
	case compacts:
		return "delete the history"
	case defragments:
		return "defragment " + members
	}
	return "disarm NOSPACE"
}

// viewDefragPlan shows the summary, the steps, the skipped members, and what prevents the plan.
func viewDefragPlan(s *render.Screen, done defragmentation) {
	plan := done.Plan
	names := plan.Defragmented()
	switch {
	case plan.Empty() && len(plan.Refusals) == 0:
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: ": nothing needs to be defragmented", Tone: render.Strong})
	case plan.Empty():
		s.Say(2, s.State("unknown", render.Dim), render.Cell{Text: ": whether anything needs to be defragmented", Tone: render.Strong})
	default:
		gain := render.Bytes(plan.Gain)
		if plan.Includes(maintain.ActionCompact) { // the history is measured only if etcd is nearly full
			gain += " or more"
		}
		s.Line(render.Cell{Text: fmt.Sprintf("plan: %s of etcd %s, freeing about %s", headline(plan, etcd.Count(len(names), "member")), done.Cluster, gain), Tone: render.Strong})
		cli.SayHidden(s, s.Table(defragTable(plan)))
		if done.Waits > 0 {
			s.Item(fmt.Sprintf("about %s in total, including %s of waiting between members (--settle)", render.Duration(done.Takes), render.Duration(done.Waits)), render.Plain)
		}
	}
	for _, m := range plan.Skipped {
		s.Item(m.Member+" is skipped: "+m.Why, render.Dim)
	}
	cli.ViewRefusals(s, plan.Refusals, plan.Warnings)
	cli.ViewNotes(s, done.Notes)
}

func defragTable(plan maintain.DefragPlan) render.Table {
	table := render.Table{Columns: defragColumns}
	for i, step := range plan.Steps {
		row := []render.Cell{{Text: strconv.Itoa(i + 1)}, {Text: cli.Dash(step.Member)}, {}, {Text: "-"}, {Text: "-"}, {Text: "-"}, {Text: "-"}, {Text: "-"}, {Text: "-"}}
		switch step.Action {
		case maintain.ActionMove:
			row[2].Text = "hand over to " + step.To
		case maintain.ActionCompact:
			row[2].Text = "delete the history"
		case maintain.ActionDisarm:
			row[2].Text = "disarm NOSPACE"
		default:
			row[2].Text = "defragment"
			row[3].Text, row[4].Text, row[5].Text = render.Bytes(step.DBSize), render.Bytes(step.Free), render.Percent(step.Free, step.DBSize)
			row[7].Text, row[8].Text = render.Duration(step.Pause), step.PauseFrom
			if step.QuotaUsage > 0 {
				row[6].Text = fmt.Sprintf("%.1f%%", 100*step.QuotaUsage)
			}
		}
		table.Rows = append(table.Rows, row)
	}
	return table
}

// viewDefragReport shows the result and, if the run ended early, how far it got.
func viewDefragReport(s *render.Screen, done defragmentation) {
	r := done.Report
	state := s.State("ok", render.Good)
	if !r.Done {
		state = s.State("not finished", render.Bad)
	}
	s.Say(2, state, render.Cell{Text: fmt.Sprintf(": %s reclaimed from %s in %s", render.Bytes(r.Reclaimed), etcd.Count(len(r.Members), "member"), render.Duration(r.Duration)), Tone: render.Strong})
	table := render.Table{Columns: defraggedColumns}
	for _, m := range r.Members {
		stall := "-"
		if m.Through != "" {
			stall = render.Duration(m.Stall)
		}
		table.Rows = append(table.Rows, []render.Cell{
			{Text: m.Member}, {Text: render.Bytes(m.Before)}, {Text: render.Bytes(m.After)}, {Text: render.Bytes(m.Reclaimed)},
			{Text: render.Duration(m.Pause)}, {Text: stall}, {Text: cli.Dash(m.Through)},
		})
	}
	if len(table.Rows) > 0 {
		cli.SayHidden(s, s.Table(table))
	}
	if r.LongestStall > 0 {
		s.Item("a read through another member waited for at most "+render.Duration(r.LongestStall), render.Plain)
	}
	if r.Moved {
		s.Item("the leader is now "+r.Leader, render.Plain)
	}
	if r.Unchecked != "" {
		s.Item(r.Unchecked, render.Plain)
	}
	if r.Unlocked != "" && !r.Done {
		s.Item(r.Unlocked, render.Plain)
	}
	for _, alarm := range r.Disarmed {
		s.Item(fmt.Sprintf("disarmed %s of %s", alarm.Type, alarm.MemberID), render.Plain)
	}
	if r.Done && len(r.Disarmed) > 0 {
		s.Item("etcd takes writes again", render.Strong)
	}
	if r.Progress != "" {
		s.Item("progress: "+r.Progress, render.Strong)
	}
}
