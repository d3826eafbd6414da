package collect

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Archive returns the newest times of an archive, and its interval.
func Archive(ctx context.Context, a *store.Archive) (health.Archive, error) {
	timelines, err := a.Timelines(ctx)
	if err != nil && !store.OnlyDamaged(err) { // a planted file must not hide that the backup has stopped
		return health.Archive{}, err
	}
	all := make([]*store.Contents, len(timelines))
	for i, t := range timelines {
		all[i], err = a.Contents(ctx, t)
		if err != nil {
			return health.Archive{}, err
		}
	}
	live, pace, err := Pace(ctx, a, all)
	if err != nil || live == nil {
		return health.Archive{Location: a.Location()}, err
	}
	found := health.Archive{Location: a.Location(), LastBase: live.Bases[len(live.Bases)-1].Time, LastCapture: pace.Newest, Every: pace.Every}
	verified, err := a.LastVerified(ctx, live.Timeline.ID)
	if errors.Is(err, store.ErrDamaged) {
		return found, nil
	}
	if verified != nil && verified.Faults == 0 {
		found.LastVerify = verified.At
	}
	if verified != nil {
		found.Faults = verified.Faults
	}
	return found, err
}

// Pace returns the timeline that the archive's backup goes on in, when that was last written, and how often that is due.
// all are the archive's timelines, in its order. If it has trusted writers, only their backups count. Without a base,
// there is no timeline.
func Pace(ctx context.Context, a *store.Archive, all []*store.Contents) (live *store.Contents, pace store.Backup, err error) {
	if a.Origin().Proven {
		all = slices.Clone(all)
		for i, c := range all {
			all[i], err = a.Signed(ctx, c)
			if err != nil {
				return nil, pace, err
			}
		}
	}
	live, pace = paceOf(all)
	return live, pace, nil
}

// paceOf passes over timelines that another one continues, because they have ended. A restored copy doesn't make up for
// its original.
func paceOf(all []*store.Contents) (live *store.Contents, pace store.Backup) {
	copies := store.Copies(all)
	own := slices.DeleteFunc(slices.Clone(all), func(c *store.Contents) bool { return copies[c.Timeline.ID] })
	var bases []time.Time
	continued := map[store.TimelineID]bool{}
	for _, c := range slices.Backward(own) { // children first
		for _, b := range c.Bases {
			bases = append(bases, b.Time)
		}
		if len(c.Bases) > 0 || continued[c.Timeline.ID] {
			continued[c.Timeline.Parent] = true
		}
		if _, at := c.Latest(); !continued[c.Timeline.ID] && at.After(pace.Newest) {
			live, pace.Newest = c, at
		}
	}
	if live == nil {
		return nil, pace
	}
	pace.Every = store.IntervalOfJob(slices.DeleteFunc(bases, func(at time.Time) bool { return store.Ahead(at, pace.Newest) }))
	pace.Newest = idleUntil(live, pace)
	if writes := writesOf(live, pace.Newest); slices.ContainsFunc(writes, func(at time.Time) bool { return !store.Ahead(pace.Newest, at) }) {
		pace.Every = store.IntervalOfWriter(writes) // the newest state is no job's
	}
	return live, pace
}

// idleUntil returns up to when an idle etcd is backed up, by the notes that have no signature. Anyone may have added
// those, so they count only until the next signed base is overdue.
func idleUntil(c *store.Contents, signed store.Backup) time.Time {
	last, until := c.Latest()
	for _, note := range c.Unsigned {
		if note.Revision == last && store.DefaultLateLimits().Judge(signed, note.Time).State == store.BackupOnTime {
			until = latest(until, note.Time)
		}
	}
	return until
}

// writesOf returns the times of what only a continuous writer stores. It leaves out those after until.
func writesOf(c *store.Contents, until time.Time) (times []time.Time) {
	for _, s := range c.Segments {
		times = append(times, s.Time)
	}
	for _, note := range slices.Concat(c.Idle, c.Unsigned) {
		times = append(times, note.Time)
	}
	return slices.DeleteFunc(times, func(at time.Time) bool { return store.Ahead(at, until) })
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
