package source

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// seeDamage lists what is damaged in an archive.
var seeDamage = command.New(command.Archive, "verify")

// seeTimelines lists the timelines of an archive.
var seeTimelines = command.New(command.Archive, "backups")

// List returns all timelines of the archive that can be read, or only the one with an ID. damage is about the others,
// and doesn't keep these from being used.
func (o *Opened) List(ctx context.Context, only store.TimelineID) (timelines []store.Timeline, damage, err error) {
	timelines, damage = o.Timelines(ctx)
	if damage = store.Unlisted(timelines, damage); damage != nil && !store.OnlyDamaged(damage) {
		return nil, nil, damage
	}
	if only == "" {
		return timelines, damage, nil
	}
	if timelines = slices.DeleteFunc(timelines, func(t store.Timeline) bool { return t.ID != only }); len(timelines) == 0 {
		return nil, nil, &NoTimelineError{Location: o.Location(), ID: only}
	}
	return timelines, damage, nil
}

// timeline is the timeline of an archive that is read.
type timeline struct {
	*lineage
	contents *store.Contents
}

// openTimeline opens the timeline that a moment means.
func (a archiveReader) openTimeline(ctx context.Context, m Moment) (*timeline, error) {
	l, err := a.openLineage(ctx)
	if err != nil {
		return nil, err
	}
	c, err := l.at(ctx, m)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return &timeline{l, c}, nil
}

// genuine returns a timeline for reading segments one by one. It leaves out those that somebody else put there.
func (l *lineage) genuine(ctx context.Context, listed *store.Contents) (*store.Contents, error) {
	c, err := l.WithoutPlanted(ctx, listed)
	if err != nil {
		return nil, err
	}
	if planted := len(listed.Segments) - len(c.Segments); planted > 0 {
		l.spec.warn(warning.Advisory(warning.State,
			"ignored %s of the archive: damaged, of another cluster, or not signed by a trusted writer; check the archive: %s",
			etcd.Count(planted, "segment"), seeDamage))
	}
	return c, nil
}

// readAll returns the contents of all timelines.
func (a archiveReader) readAll(ctx context.Context, o *Opened) (all []*store.Contents, err error) {
	timelines, damage, err := o.List(ctx, "")
	switch {
	case err != nil:
		return nil, err
	case damage != nil && len(timelines) == 0:
		return nil, damage
	case damage != nil && a.Archive.Timeline == "":
		return nil, &DamagedTimelineError{damage}
	}
	for _, t := range timelines {
		c, err := o.Contents(ctx, t)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// choices returns the timeline with an ID. Without an ID, it returns all that the user may mean.
func choices(location string, all []*store.Contents, id store.TimelineID) ([]*store.Contents, error) {
	found := slices.DeleteFunc(slices.Clone(all), func(c *store.Contents) bool { return c.Timeline.ID != id && (id != "" || !offered(c)) })
	switch {
	case len(found) > 0:
		return found, nil
	case id != "":
		return nil, &NoTimelineError{Location: location, ID: id}
	}
	missing := &NoBaseError{Location: location}
	for _, c := range all {
		if n := len(c.Damaged); n > 0 {
			missing.Damage = c.Damaged[n-1]
		}
	}
	return nil, missing
}

// offered reports whether a timeline is one that the user may mean. A folder without a document, in which no trusted
// writer has signed a base, is not.
func offered(c *store.Contents) bool {
	return slices.ContainsFunc(c.Bases, func(b store.Base) bool { return b.Refused == nil || c.Timeline.Damage == nil })
}

// checkDamage warns of damage in the chosen timeline, and of newer timelines that can't be restored. If one of those
// has lost its full backups, the user must choose: the state that they want is probably there.
func (l *lineage) checkDamage(ctx context.Context, chosen *store.Contents) error {
	a, all := l.spec, l.all
	if n := len(chosen.Damaged); n > 0 {
		more := ""
		if n > 1 {
			more = fmt.Sprintf(" (and %d more)", n-1)
		}
		a.warn(warning.Advisory(warning.State, "%v%s; check the archive: %s", chosen.Damaged[0], more, seeDamage))
	}
	if a.Archive.Timeline != "" || chosen != l.end() {
		return nil
	}
	_, reached := chosen.Latest()
	for i, c := range all {
		if chosen.IsCopyOf(c) {
			return &LostTimelineError{Lost: c.Timeline.ID, Older: chosen.Timeline.ID}
		}
		newer := i > slices.Index(all, chosen) || c.Timeline.Damage != nil && c != chosen
		abandoned := !c.HasData() && !c.Timeline.Opened.After(reached) // the chosen timeline went on after it
		if !newer || abandoned || offered(c) {
			continue
		}
		sameCluster := store.SameCluster(c.Timeline.Identity.Segment(), chosen.Timeline.Identity.Segment()) == nil
		if trace, ok := beyond(ctx, c); ok && trace.Lost && sameCluster && c.Timeline.Damage == nil {
			return &LostTimelineError{Lost: c.Timeline.ID, Older: chosen.Timeline.ID}
		}
		a.warn(warning.Advisory(warning.State, "timeline %s may be newer, but has no full backup that can be used; check the archive: %s", c.Timeline.ID, seeDamage))
	}
	return nil
}

// checkNewest warns if the newest state that can be restored is not the newest that the archive knows of. It refuses
// [Latest] if that state was lost.
func (t *timeline) checkNewest(ctx context.Context, m Moment) error {
	a, c := t.spec, t.contents
	latest, _ := c.Latest()
	if !m.when().Latest || latest == 0 {
		return nil
	}
	trace, found := beyond(ctx, c)
	if !trace.Lost {
		switch lost, known, err := t.LostAfter(ctx, c, a.Archive.Timeline != ""); {
		case err != nil:
			a.warn(warning.Advisory(warning.Detour, "it is not known whether newer backups were deleted: %v", err))
		case known:
			trace, found = lost, true
		}
	}
	switch {
	case !found:
	case trace.Lost && m.latest:
		return &LostStateError{Trace: trace, Readable: latest}
	case trace.Lost:
		a.warn(warning.Shortfall("revision %d is not the newest state: %s, but can't be used; check the archive: %s", latest, trace, seeDamage))
	default:
		a.warn(warning.Advisory(warning.State, "revision %d is not the newest state: %s, but is incomplete or can't be used; check the archive: %s",
			latest, trace, seeDamage))
	}
	return nil
}
