package source

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// seeDamage lists what is damaged in an archive.
var seeDamage = command.New(command.Archive, "verify")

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

// Trusted returns the contents of a timeline. If the archive was opened with trusted writers, it leaves out what they
// did not sign.
func Trusted(ctx context.Context, a *store.Archive, t store.Timeline) (*store.Contents, error) {
	c, err := a.Contents(ctx, t)
	if err != nil || !a.Origin().Proven {
		return c, err
	}
	return a.Signed(ctx, c)
}

// timeline is the timeline of an archive that is read.
type timeline struct {
	*Opened
	contents *store.Contents
	all      []*store.Contents // of every timeline
}

func (a archive) openTimeline(ctx context.Context) (_ *timeline, err error) {
	opened, err := OpenArchive(ctx, a.Spec)
	if err != nil {
		return nil, err
	}
	t := &timeline{Opened: opened}
	if t.all, err = a.readAll(ctx, opened); err == nil {
		t.contents, err = choose(opened.Location(), t.all, a.Archive.Timeline)
	}
	if err == nil {
		err = a.checkDamage(t.contents, t.all)
	}
	if err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	return t, nil
}

// openGenuine is openTimeline for reading segments one by one. It leaves out those that somebody else put there.
func (a archive) openGenuine(ctx context.Context) (*timeline, error) {
	t, err := a.openTimeline(ctx)
	if err != nil {
		return nil, err
	}
	listed := len(t.contents.Segments)
	if t.contents, err = t.WithoutPlanted(ctx, t.contents); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	if planted := listed - len(t.contents.Segments); planted > 0 {
		a.notice("warning: ignored %s of the archive: damaged, of another cluster, or not signed by a trusted writer; check the archive: %s", etcd.Count(planted, "segment"), seeDamage)
	}
	return t, nil
}

// readAll returns the contents of all timelines. It refuses a signed archive whose signatures would not be checked, if
// what is read may get into a cluster.
func (a archive) readAll(ctx context.Context, o *Opened) (all []*store.Contents, err error) {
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
	if a.WritesBack && !o.Origin().Proven && (a.Archive.signed || slices.ContainsFunc(all, isSigned)) {
		return nil, ErrSigned
	}
	return all, nil
}

func isSigned(c *store.Contents) bool {
	return slices.ContainsFunc(c.Bases, func(b store.Base) bool { return b.Signed })
}

// choose returns the timeline with an ID. Without an ID, it returns the only one that the user may mean.
func choose(location string, all []*store.Contents, id store.TimelineID) (*store.Contents, error) {
	choices := slices.DeleteFunc(slices.Clone(all), func(c *store.Contents) bool { return c.Timeline.ID != id && (id != "" || !offered(c)) })
	switch {
	case len(choices) == 1:
		return choices[0], nil
	case id != "":
		return nil, &NoTimelineError{Location: location, ID: id}
	case len(choices) == 0:
		missing := &NoBaseError{Location: location}
		for _, c := range all {
			if n := len(c.Damaged); n > 0 {
				missing.Damage = c.Damaged[n-1]
			}
		}
		return nil, missing
	}
	newest := store.Current(all)
	if !slices.Contains(choices, newest) {
		newest = choices[len(choices)-1]
	}
	return nil, &SeveralTimelinesError{Choices: choices, Newest: newest.Timeline.ID}
}

// offered reports whether a timeline is one that the user may mean. A folder without a document, in which no trusted
// writer has signed a base, is not.
func offered(c *store.Contents) bool {
	return slices.ContainsFunc(c.Bases, func(b store.Base) bool { return b.Refused == nil || c.Timeline.Damage == nil })
}

// checkDamage warns of damage in the chosen timeline, and of newer timelines that can't be restored. If one of those
// has lost its full backups, the user must choose: the state that they want is probably there.
func (a archive) checkDamage(chosen *store.Contents, all []*store.Contents) error {
	if n := len(chosen.Damaged); n > 0 {
		more := ""
		if n > 1 {
			more = fmt.Sprintf(" (and %d more)", n-1)
		}
		a.notice("warning: %v%s; check the archive: %s", chosen.Damaged[0], more, seeDamage)
	}
	if a.Archive.Timeline != "" {
		return nil
	}
	_, reached := chosen.Latest()
	for i, c := range all {
		newer := i > slices.Index(all, chosen) || c.Timeline.Damage != nil && c != chosen
		abandoned := !c.HasData() && !c.Timeline.Opened.After(reached) // the chosen timeline went on after it
		if !newer || abandoned {
			continue
		}
		sameCluster := store.SameCluster(c.Timeline.Identity.Segment(), chosen.Timeline.Identity.Segment()) == nil
		if trace, ok := c.Beyond(); ok && trace.Lost && sameCluster && c.Timeline.Damage == nil {
			return &LostTimelineError{Lost: c.Timeline.ID, Older: chosen.Timeline.ID}
		}
		a.notice("warning: timeline %s may be newer, but has no full backup that can be used; check the archive: %s", c.Timeline.ID, seeDamage)
	}
	return nil
}

// checkNewest warns if the newest state that can be restored is not the newest that the archive knows of. It refuses
// [Latest] if that state was lost.
func (a archive) checkNewest(c *store.Contents, m Moment) error {
	trace, found := c.Beyond()
	latest, _ := c.Latest()
	switch {
	case !m.when().Latest || !found || latest == 0:
	case trace.Lost && m.latest:
		return &LostStateError{Trace: trace, Readable: latest}
	default:
		a.notice("warning: revision %d is not the newest state: %s, but is incomplete or can't be used; check the archive: %s", latest, trace, seeDamage)
	}
	return nil
}
