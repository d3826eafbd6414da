package past

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// differenceList is the result of diff without an object.
type differenceList struct {
	Revision    int64                 `json:"revision"` // of the earlier state
	Differences []undelete.Difference `json:"differences"`
	StatusOnly  int                   `json:"statusOnly"` // how many more objects differ only in their status
}

// runAll lists all objects that are not as they were.
func (o *revertOptions) runAll(ctx context.Context, cluster *connect.Cluster, target undelete.Target) (err error) {
	o.spec.Prefix = target.Prefix()
	live, err := o.etcd(ctx, cluster)
	if err != nil {
		return err
	}
	o.AddEtcd(&o.spec, cluster, live)
	var list differenceList
	state, err := source.Open(ctx, o.spec, o.moment, func(state *source.State) (err error) {
		list.Revision = state.Revision
		list.Differences, err = undelete.Differences(ctx, state.Source, live, state.Revision, state.Prefix, o.namespace)
		return err
	})
	if errors.Is(err, past.ErrForgotten) && !o.spec.NamesBackup() {
		if floor, _, failed := live.Bounds(ctx); failed == nil {
			return cli.WithHints(err, command.Textf("compare with the oldest state that etcd has: %s", rerun.Set("--at", rerun.From(&floor))),
				command.Textf("look for an older state in your backups: %s", cli.SeeBackups))
		}
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, state.Close()) }()
	all := len(list.Differences)
	list.Differences = slices.DeleteFunc(list.Differences, func(d undelete.Difference) bool { return d.StatusOnly })
	list.StatusOnly = all - len(list.Differences)
	return o.Print(render.Object{Kind: "Differences", Value: list}, func(s *render.Screen) {
		if len(list.Differences) > 0 {
			o.Noticef("comparing with revision %d", list.Revision)
		}
		viewDifferences(s, list)
	})
}

func viewDifferences(s *render.Screen, list differenceList) {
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
