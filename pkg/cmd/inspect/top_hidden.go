package inspect

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/top"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// estimate reports on a hidden etcd, from the API server's metrics.
func (o *options) estimate(ctx context.Context, missing *discover.NotFoundError, rows top.Options) (result, error) {
	if rows.By != top.ByResource {
		return result{}, cli.RunThis(cli.Usagef("etcd is hidden here, and the API server counts only by resource"), rerun.Without("--by"))
	}
	k, err := o.WithoutSearch()
	if err != nil {
		return result{}, err
	}
	o.Stepf("reading the API server's metrics")
	switch storage := collect.HiddenStorage(ctx, k, missing.Provider, max(o.Timeout, pageTimeout)); {
	case ctx.Err() != nil:
		return result{}, ctx.Err()
	case !storage.Known():
		return result{}, command.WithHint(fmt.Errorf("etcd is hidden here, and %s", storage.Reason), "check your right: kubectl auth can-i get /metrics")
	case storage.Value.Uncounted != "":
		return result{}, command.WithHint(fmt.Errorf("etcd is hidden here, and %s", storage.Value.Uncounted), "try again in a few minutes: %s", rerun.Same())
	default:
		for _, resource := range slices.Sorted(maps.Keys(storage.Value.Objects)) {
			if storage.Value.Objects[resource] < 0 {
				o.Warn(warning.Shortfall("%s are missing, because the API server has failed to count them", resource))
			}
		}
		return result{"the API server's metrics", top.Estimate(storage.Value.Measured, rows.Limit)}, nil
	}
}

// viewEstimate is view for a hidden etcd.
func viewEstimate(s *render.Screen, r result) {
	s.Header(r.Source)
	s.Gap()
	cli.SayHidden(s, s.Table(table(s, r.Report)))
	s.Gap()
	if r.Total.Bytes == 0 {
		s.Note("this API server counts only objects; Kubernetes 1.34 and later also estimate their size", render.Dim)
	} else {
		s.Note("sizes are the API server's estimates, without history and free pages", render.Dim)
	}
	switch d := r.Database; {
	case d == nil:
		s.Result(render.Plain, "counted", s.Count(r.Total.Objects, "object")+"; the database's size is not known")
	case d.Quota == 0:
		s.Result(render.Plain, "counted", "the database has "+render.Bytes(d.Size)+"; its limit is not known")
	case r.HasRoom():
		s.Result(render.Good, "enough room", sizeText(d.Size, d.Quota))
	default:
		s.Result(render.Warn, "attention", sizeText(d.Size, d.Quota))
		s.Note("the file includes history and free pages, and stays as large after a cleanup", render.Dim)
		if len(r.Rows) > 0 {
			s.Next(toShrink, "delete what you don't need of these: kubectl get --all-namespaces "+command.Quote(r.Rows[0].Resource))
		}
	}
}

// estimatedColumns are the columns for a hidden etcd.
func estimatedColumns(objects column, r *top.Report) []column {
	if r.Total.Bytes == 0 {
		return []column{objects}
	}
	return []column{objects, {render.Column{Title: "SIZE"}, func(c top.Count) string {
		if c.Bytes == 0 {
			return "not known"
		}
		return render.Bytes(c.Bytes)
	}}}
}
