package maintain

import (
	"fmt"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// defragColumns are the columns of viewDefragPlan.
var defragColumns = []render.Column{
	{Title: "STEP", Right: true}, {Title: "MEMBER", Min: 12}, {Title: "DO"}, {Title: "DB SIZE", Right: true, Hide: 2}, {Title: "FREE", Right: true},
	{Title: "FREE %", Right: true, Wide: true}, {Title: "QUOTA", Right: true, Wide: true}, {Title: "PAUSE", Right: true}, {Title: "PAUSE IS", Wide: true},
}

// defraggedColumns are the columns of viewDefragReport.
var defraggedColumns = []render.Column{
	{Title: "MEMBER", Min: 12}, {Title: "BEFORE", Right: true}, {Title: "AFTER", Right: true}, {Title: "RECLAIMED", Right: true},
	{Title: "PAUSE", Right: true}, {Title: "OTHERS WAITED", Right: true, Wide: true}, {Title: "SEEN FROM", Wide: true},
}

// stepText describes a step in one sentence.
func stepText(step maintain.DefragStep) string {
	switch step.Action {
	case maintain.ActionMove:
		return "move the leadership from " + step.Member + " to " + step.To
	case maintain.ActionCompact:
		return "delete the history, and wait for all members"
	case maintain.ActionDisarm:
		return "disarm NOSPACE, if every database is below 90% of its quota"
	}
	return fmt.Sprintf("defragment %s: it doesn't answer for about %s", step.Member, render.Duration(step.Pause))
}

// headline says what a plan does.
func headline(plan maintain.DefragPlan) string {
	members := etcd.Count(len(plan.Defragmented()), "member")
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
	if !plan.Empty() {
		viewDefragSteps(s, done)
	}
	for _, m := range plan.Skipped {
		s.Note(m.Member+" is skipped: "+m.Why, render.Dim)
	}
	cli.ViewNotes(s, warning.State, done.Notes)
	switch {
	case plan.Empty() && len(plan.Refusals) == 0:
		cli.ViewWarnings(s, plan.Warnings)
		s.Result(render.Good, "ok", "nothing needs to be defragmented")
		return
	case plan.Empty():
		s.Finding(render.Dim, "unknown", "whether anything needs to be defragmented")
	}
	cli.ViewObstacles(s, plan.Refusals, plan.Warnings)
}

func viewDefragSteps(s *render.Screen, done defragmentation) {
	plan := done.Plan
	title := "plan: " + headline(plan)
	switch {
	case plan.Includes(maintain.ActionCompact): // the history is measured only if etcd is nearly full
		title += ", freeing " + render.Bytes(plan.Gain) + " or more"
	case plan.Includes(maintain.ActionDefrag):
		title += ", freeing about " + render.Bytes(plan.Gain)
	}
	s.Title(title)
	cli.SayHidden(s, s.Table(defragTable(plan)))
	s.Gap()
	if done.Waits > 0 {
		s.Note(fmt.Sprintf("It takes about %s, with %s of waiting between members (--settle).",
			render.Duration(done.Takes), render.Duration(done.Waits)), render.Plain)
	}
	for _, step := range plan.Steps {
		if s.Wide && step.Action == maintain.ActionCompact {
			s.Note(fmt.Sprintf("The history before revision %d is deleted.", step.Revision), render.Plain)
		}
	}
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
	if s.Wide || !r.Done {
		viewDefragged(s, r)
	}
	s.Note(r.Unchecked, render.Plain)
	s.Note(r.Unlocked, render.Plain)
	text := fmt.Sprintf("%s reclaimed from %s in %s", render.Bytes(r.Reclaimed), etcd.Count(len(r.Members), "member"), render.Duration(r.Duration))
	if r.Done {
		s.Result(render.Good, "ok", text)
	} else {
		s.Result(render.Bad, "not finished", text)
		s.Note(r.Progress, render.Plain)
	}
	switch {
	case len(r.Disarmed) > 0 && r.Done:
		s.Note("disarmed "+alarmTypes(r.Disarmed)+", and etcd takes writes again", render.Plain)
	case len(r.Disarmed) > 0:
		s.Note("disarmed "+etcd.Count(len(r.Disarmed), "alarm"), render.Plain)
	}
}

// viewDefragged shows the members that are done; with -o wide, also what the others have noticed.
func viewDefragged(s *render.Screen, r *maintain.DefragReport) {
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
		s.Gap()
		s.Table(table)
		s.Gap()
	}
	if !s.Wide {
		return
	}
	if r.LongestStall > 0 {
		s.Fact("stall", "a read through another member waited for at most "+render.Duration(r.LongestStall))
	}
	if r.Moved {
		s.Fact("leader", r.Leader)
	}
	for _, alarm := range r.Disarmed {
		s.Fact("disarmed", fmt.Sprintf("%s of %s", alarm.Type, alarm.MemberID))
	}
}
