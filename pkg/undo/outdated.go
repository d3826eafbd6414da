package undo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// checkOutdated returns an error if the running etcd remembers a deleted object that an archive lacks, or has only with older content.
// That happens when the archive's writer has stopped. A user who has named one of its moments gets that moment.
func (u *undeleter) checkOutdated(ctx context.Context) error {
	end := u.deletions.To
	endsWithin := u.filter.Until > 0 && u.filter.Until <= end
	fromArchive, namesMoment := !u.running && u.Spec.NamesArchive(), u.compares() || endsWithin
	if !fromArchive || namesMoment || u.OtherCluster {
		return nil
	}
	later, since, err := u.choiceAfter(ctx, end)
	if err != nil && ctx.Err() == nil {
		u.User.Warn(warning.Shortfall("it is not known whether these objects changed after the archive's end: %s", etcd.Shorten(err)))
	}
	if later == nil {
		return ctx.Err()
	}
	archived := map[string]past.KeyValue{}
	for _, kv := range u.choice.Values {
		archived[kv.Key] = kv
	}
	now, err := u.Etcd.Newest(ctx, slices.Collect(maps.Keys(later.Revisions)))
	if err != nil {
		return err
	}
	for _, kv := range later.Values {
		o, _ := u.Target.Parse(kv.Key)
		_, exists := now[kv.Key]
		chosen := later.Revisions[kv.Key] > 0 && !history.IsReplaceable(o)
		newer := kv.ModRevision > end && !history.SameContent(kv, archived[kv.Key])
		if !chosen || exists || !newer {
			continue
		}
		fromEtcd := rerun.Without("--archive", "--archive-name", "--identity", "--until")
		if u.Several && u.Names == nil {
			fromEtcd = fromEtcd.Set("--since", rerun.From(&since))
		}
		return command.WithHints(
			fmt.Errorf("nothing was changed, because the archive ends at revision %d, and etcd has a newer state of %s", end, planner.DescribeObject(o)),
			command.Textf("bring back what etcd remembers first: %s", fromEtcd),
			command.Textf("then run this again for anything older: %s", u.same()))
	}
	return nil
}

// choiceAfter returns what the selection means among the running etcd's deletions after a revision, and the first revision that was
// read. It is nil if there are none.
func (u *undeleter) choiceAfter(ctx context.Context, end int64) (_ *history.Choice, since int64, err error) {
	floor, head, err := u.Etcd.Bounds(ctx)
	if err != nil || head <= end {
		return nil, 0, err
	}
	in := history.Input{Then: u.Etcd, Now: u.Etcd, Running: true, Prefix: u.Target.Prefix(), Namespace: u.home()}
	filter := u.filter
	filter.Since, filter.Until, filter.MaybeSince, filter.MaybeUntil = max(floor, end)+1, 0, 0, 0
	l, err := history.Read(ctx, in, filter.Since)
	if err != nil {
		return nil, 0, err
	}
	later, err := l.Choose(ctx, filter)
	if errors.Is(err, past.ErrNotDeleted) {
		return nil, 0, nil
	}
	return later, filter.Since, err
}
