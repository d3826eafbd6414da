package past

import (
	"context"
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// runAll lists all objects that are not as they were.
func (o *revertOptions) runAll(ctx context.Context, cluster *connect.Cluster, target undelete.Target) error {
	env, err := o.env(ctx, cluster)
	if err != nil {
		return err
	}
	list, err := undelete.CompareAll(ctx, env, target.Prefix(), o.namespace, o.moment)
	if err != nil {
		return err
	}
	return o.Print(render.Object{Kind: "Differences", Value: *list}, func(s *render.Screen) {
		if len(list.Differences) > 0 {
			o.Noticef("comparing with revision %d", list.Revision)
		}
		viewDifferences(s, list)
	})
}

func viewDifferences(s *render.Screen, list *undelete.Differences) {
	const some = 3
	for _, d := range list.Differences {
		fields := strings.Join(d.Fields[:min(len(d.Fields), some)], ", ")
		if len(d.Fields) > some {
			fields += fmt.Sprintf(", %d more", len(d.Fields)-some)
		}
		if d.Encrypted {
			fields = "(its value is encrypted)"
		}
		tone := map[undelete.Action]render.Tone{undelete.ActionCreated: render.Good, undelete.ActionDeleted: render.Bad, undelete.ActionDeleting: render.Bad, undelete.ActionReplaced: render.Warn}[d.Action]
		cells := []render.Cell{{Text: fmt.Sprintf("%-8s  ", d.Action), Tone: tone}, {Text: d.String()}}
		if fields != "" {
			cells = append(cells, render.Cell{Text: "  " + fields, Tone: render.Dim})
		}
		s.Say(10, cells...)
	}
	if len(list.Differences) == 0 {
		s.Text(0, fmt.Sprintf("no object was created, changed or deleted since revision %d", list.Revision), render.Strong)
	}
	if list.StatusOnly > 0 {
		s.Text(0, "not shown: "+etcd.Count(list.StatusOnly, "object")+" with only another status", render.Dim)
	}
}
