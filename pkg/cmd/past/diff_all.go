package past

import (
	"context"
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// runAll lists all objects that are not as they were.
func (o *revertOptions) runAll(ctx context.Context, cluster *connect.Cluster, target planner.Target) error {
	env, err := o.env(ctx, cluster)
	if err != nil {
		return err
	}
	list, err := undo.CompareAll(ctx, env, target.Prefix(), o.namespace, o.moment)
	if err != nil {
		return err
	}
	return o.Print(render.Object{Kind: "Differences", Value: *list}, func(s *render.Screen) { viewDifferences(s, list) })
}

func viewDifferences(s *render.Screen, list *undo.Differences) {
	then := momentText(s, list.Time, list.Revision)
	tones := map[undo.Action]render.Tone{
		undo.ActionCreated: render.Good, undo.ActionDeleted: render.Bad, undo.ActionDeleting: render.Bad, undo.ActionReplaced: render.Warn,
	}
	table := render.Table{Columns: []render.Column{{Title: "ACTION"}, {Title: "OBJECT"}, {Title: "FIELDS", Min: 12}}, Limit: limitOn(s, 16)}
	for _, d := range list.Differences {
		table.Rows = append(table.Rows, []render.Cell{{Text: string(d.Action), Tone: tones[d.Action]}, {Text: d.String()}, {Text: someFields(d), Tone: render.Dim}})
	}
	s.Header()
	if len(table.Rows) > 0 {
		s.Gap()
		s.Table(table)
		s.Gap()
	}
	if list.StatusOnly > 0 && s.Wide {
		s.Note("not shown: "+s.Count(int64(list.StatusOnly), "object")+" with only another status", render.Dim)
	}
	if len(list.Unread) > 0 {
		s.Finding(render.Dim, "", "not known, because they can't be listed: "+undo.SomeTypes(list.Unread))
	}
	if len(table.Rows) == 0 && len(list.Unread) > 0 {
		s.Result(render.Dim, "", "no object of the other types was created, changed or deleted since "+then)
		return
	}
	if len(table.Rows) == 0 {
		s.Result(render.Good, "same", "no object was created, changed or deleted since "+then)
		return
	}
	s.Result(render.Warn, "different", s.Count(int64(len(table.Rows)), "object")+" since "+then)
}

// someFields names the first fields that have changed.
func someFields(d undo.Difference) string {
	const some = 3
	switch {
	case d.Encrypted:
		return "(its value is encrypted)"
	case len(d.Fields) > some:
		return fmt.Sprintf("%s, %d more", strings.Join(d.Fields[:some], ", "), len(d.Fields)-some)
	}
	return strings.Join(d.Fields, ", ")
}
