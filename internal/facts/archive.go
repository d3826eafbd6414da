package facts

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Archive returns the newest times of an archive's timelines. It ignores timelines that another one continues, because
// they have ended.
func Archive(ctx context.Context, a *store.Archive) (health.Archive, error) {
	timelines, err := a.Timelines(ctx)
	if err != nil && !store.OnlyDamaged(err) { // a planted file must not hide that the backup has stopped
		return health.Archive{}, err
	}
	all := make([]timelineTimes, len(timelines))
	for i, t := range timelines {
		if all[i], err = readTimes(ctx, a, t); err != nil {
			return health.Archive{}, err
		}
	}
	found := newestOf(all)
	found.Location = a.Location()
	return found, nil
}

// timelineTimes are the newest times of one timeline.
type timelineTimes struct {
	id, parent            store.TimelineID
	hasBase               bool
	capture, base, verify time.Time
}

func readTimes(ctx context.Context, a *store.Archive, t store.Timeline) (timelineTimes, error) {
	times := timelineTimes{id: t.ID, parent: t.Parent}
	c, err := a.Contents(ctx, t)
	if err == nil && a.Origin().Proven {
		c, err = a.Signed(ctx, c)
	}
	if err != nil {
		return times, err
	}
	_, times.capture = c.Latest()
	if n := len(c.Bases); n > 0 {
		times.hasBase, times.base = true, c.Bases[n-1].Time
	}
	verified, err := a.LastVerified(ctx, t.ID)
	if errors.Is(err, store.ErrDamaged) {
		return times, nil
	}
	if verified != nil && verified.Faults == 0 {
		times.verify = verified.At
	}
	return times, err
}

func newestOf(timelines []timelineTimes) (found health.Archive) {
	for _, t := range timelines {
		if slices.ContainsFunc(timelines, func(next timelineTimes) bool { return next.parent == t.id && next.hasBase }) {
			continue
		}
		found.LastCapture = latest(found.LastCapture, t.capture)
		found.LastBase = latest(found.LastBase, t.base)
		found.LastVerify = latest(found.LastVerify, t.verify)
	}
	return found
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
