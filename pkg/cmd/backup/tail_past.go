package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// errShown ends the stream after --until.
var errShown = errors.New("all changes were shown")

// replay is the part of the running etcd's changes that --since and --until name. etcd stores no times, so those of old changes
// are taken from the Lease that is renewed among them.
type replay struct {
	after, last segment.Revision // last is 0 without --until
	head        segment.Revision // later changes are seen as they happen
	ticks       *past.TickLog
}

// findReplay finds --since and --until in the running etcd. If that has forgotten them, it makes an archive the source.
func (o *tailOptions) findReplay(ctx context.Context, c *connect.Cluster, head segment.Revision) (*replay, error) {
	r := &replay{after: head, head: head, ticks: &past.TickLog{}}
	if o.first.IsZero() && o.last.IsZero() {
		return r, nil
	}
	client := c.Reader(ctx, o.Timeout)
	if client == nil {
		return nil, cli.Unread(ctx, c, o.Timeout)
	}
	live := past.Live{Client: client}
	spec := source.Spec{Etcd: &source.Etcd{Source: live}, Prefix: "/registry/", Notice: o.spec.Notice, Warn: o.spec.Warn} // a revision needs no Kubernetes
	if len(o.prefixes) > 0 {
		spec.Prefix = o.prefixes[0]
	}
	stretch, err := source.OpenStretch(ctx, spec, o.first, o.last, func(*source.Stretch) error { return nil })
	if _, ok := errors.AsType[*source.OrderError](err); ok {
		return nil, cli.BadOrder(err)
	}
	if errors.Is(err, past.ErrForgotten) {
		o.spec.Prefix = spec.Prefix
		o.AddEtcd(&o.spec, c, live)
		_, err = o.spec.FallBack(ctx, command.WithHints(err,
			command.Textf("etcd remembers 5 to 10 minutes; an archive reaches further back: %s", rerun.Set("--archive", rerun.Location))))
		return nil, err
	}
	if err != nil {
		return nil, err
	}
	floor, _, err := live.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	r.after, r.last = min(segment.Revision(max(stretch.First-1, floor)), head), segment.Revision(stretch.Last)
	if err := r.checkDistance(); err != nil {
		return nil, err
	}
	r.ticks, _, err = past.FollowTicks(ctx, live, spec.Prefix, int64(r.after))
	return r, err
}

// checkDistance refuses a replay that begins too far back for a running etcd.
func (r *replay) checkDistance() error {
	behind := r.head - r.after
	if behind <= backup.MaxBehind {
		return nil
	}
	start, later := r.head-backup.MaxBehind/2, rerun.Set("--since", rerun.Revision)
	if r.last < start {
		later = later.Without("--until")
	}
	return command.WithHints(fmt.Errorf("that is %d changes ago, and more than %d would slow etcd down", behind, backup.MaxBehind),
		command.Textf("start at revision %d or later: %s", start, later),
		command.Textf("list only what was deleted: %s", command.New(command.Cluster, "undelete")))
}

// pass returns show for the records of the replay.
func (r *replay) pass(show func(segment.Record) error) func(segment.Record) error {
	return func(record segment.Record) error {
		change, ok := record.(segment.Change)
		if !ok {
			return nil
		}
		if change.Revision <= r.head {
			at := r.timeOf(change)
			change.Lower, change.Upper = at, at
		}
		if err := show(change); err != nil || r.last == 0 || change.Revision < r.last {
			return err
		}
		return errShown
	}
}

// timeOf returns the time of the next old change.
func (r *replay) timeOf(change segment.Change) time.Time {
	for _, e := range change.Events {
		var kv mvccpb.KeyValue
		if proto.Unmarshal(e.Record, &kv) == nil {
			r.ticks.See(kv.Key, kv.Value, int64(change.Revision))
		}
	}
	return r.ticks.TimeOf(int64(change.Revision))
}
