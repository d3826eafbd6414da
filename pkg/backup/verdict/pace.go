package verdict

import (
	"context"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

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
		later := note.Revision == last && note.Time.After(until)
		if later && store.DefaultLateLimits().Judge(signed, note.Time).State == store.BackupOnTime {
			until = note.Time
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
