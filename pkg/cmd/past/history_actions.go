package past

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// actionsQuestion returns what a list of actions needs of the API server.
func (o *objectOptions) actionsQuestion(context.Context, planner.Target) (question, error) {
	backup := o.spec.NamesBackup()
	return question{Options: apiserver.Options{Writes: !backup, Deletions: backup, Within: o.namespace}}, nil
}

// listActions is history without a name.
func (o *historyOptions) listActions(ctx context.Context, cluster *connect.Cluster, target planner.Target) error {
	env, err := o.env(ctx, cluster)
	if err != nil {
		return err
	}
	list, err := undo.ListActionsFurther(ctx, undo.Options{Env: env, Selection: undo.Selection{
		Target: target, Namespace: o.namespace, Since: undo.When{Moment: o.moment, Typed: o.since}, Until: undo.When{Moment: o.last, Typed: o.until},
	}})
	if err != nil {
		return explainOrder(err)
	}
	return o.printActions(list)
}

func (o *objectOptions) printActions(list *undo.Actions) error {
	return o.Print(render.Object{Kind: "Actions", Value: *list}, func(s *render.Screen) { viewActions(s, list, o.HintFlags) })
}

func viewActions(s *render.Screen, list *undo.Actions, flags command.Flags) {
	if list.Namespace != "" {
		s.Header("namespace " + list.Namespace)
	} else {
		s.Header()
	}
	if len(list.Actions) > 0 {
		s.Gap()
		viewActionTable(s, list.Actions, 7)
		s.Gap()
	}
	if len(list.Unread) > 0 {
		s.Finding(render.Dim, "", "not known, because they can't be listed: "+undo.SomeTypes(list.Unread))
	}
	if len(list.Gaps) > 0 {
		s.Finding(render.Dim, "", undo.DescribeGaps(list.Gaps))
	}
	if list.LastHour {
		s.Finding(render.Dim, "", "to look further back, add for example --since 24h")
	}
	read := "between " + momentText(s, list.Begin, list.From) + " and " + momentText(s, list.End, list.To)
	if len(list.Actions) == 0 {
		s.Result(render.Dim, "", "no action was found "+read)
		return
	}
	s.Result(render.Dim, "", s.Count(int64(len(list.Actions)), "action")+" "+read)
	s.Next("Next", "to see what an undo of the newest would change: "+list.Undo(list.Actions[0].ID, "--dry-run").With(flags))
}

// actionRow is an action, and how many earlier ones of its client have only changed the same object.
type actionRow struct {
	history.Action
	repeats int
}

// foldRepeats returns the rows of some actions. A client that keeps writing one object gets a single row, or it would hide all others.
func foldRepeats(actions []history.Action) (rows []actionRow) {
	const often = 5
	type habit struct {
		client string
		object registry.Object
	}
	habitOf := func(a history.Action) (habit, bool) {
		if len(a.Changed) != 1 || len(a.Created)+len(a.Deleted) > 0 {
			return habit{}, false
		}
		return habit{a.Client, a.Changed[0].Object}, a.Client != "" && !strings.HasPrefix(a.Client, "kubectl")
	}
	counts, shown := map[habit]int{}, map[habit]bool{}
	for _, a := range actions {
		if h, is := habitOf(a); is {
			counts[h]++
		}
	}
	for _, a := range actions {
		switch h, is := habitOf(a); {
		case !is || counts[h] < often:
			rows = append(rows, actionRow{Action: a})
		case !shown[h]:
			rows, shown[h] = append(rows, actionRow{a, counts[h] - 1}), true
		}
	}
	return rows
}

func (r actionRow) text() string {
	var parts []string
	for verb, objects := range map[history.Verb][]history.Object{history.Changed: r.Changed, history.Created: r.Created, history.Deleted: r.Deleted} {
		isRecord := func(o history.Object) bool { return history.IsRecord(o.Name) }
		objects = slices.DeleteFunc(slices.Clone(objects), isRecord)
		if len(objects) > 0 {
			parts = append(parts, string(verb)+" "+summarize(objects))
		}
	}
	slices.Sort(parts)
	if all := slices.Concat(r.Created, r.Changed, r.Deleted); len(parts) == 0 && len(all) > 0 {
		release, _ := history.RecordOf(all[0].Object)
		parts = []string{"wrote only the records of Helm release " + release}
	}
	if r.Others > 0 {
		parts = append(parts, etcd.Count(r.Others, "more object")+" elsewhere")
	}
	if r.repeats > 0 {
		parts = append(parts, "likewise "+etcd.Count(r.repeats, "time")+" before")
	}
	return strings.Join(parts, "; ")
}

// viewActionTable shows the newest actions: at a terminal at most limit, unless the output is wide.
func viewActionTable(s *render.Screen, actions []history.Action, limit int) {
	table := render.Table{Limit: limitOn(s, limit), Columns: []render.Column{{Title: "ID"}, {Title: "WHEN"}, {Title: "CLIENT"}, {Title: "WHAT", Below: true}}}
	rows := foldRepeats(actions)
	if s.Wide {
		rows = nil
		for _, a := range actions {
			rows = append(rows, actionRow{Action: a})
		}
	}
	for _, row := range rows {
		table.Rows = append(table.Rows, []render.Cell{
			{Text: string(row.ID), Tone: render.Strong}, {Text: whenText(s, row.At)}, {Text: cli.Dash(row.Client)}, {Text: row.text()},
		})
	}
	s.Table(table)
}

func whenText(s *render.Screen, at time.Time) string {
	if at.IsZero() {
		return "-"
	}
	return s.When(at)
}
