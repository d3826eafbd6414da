package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// lookBack is how much of an archive is read if the user names no start.
const lookBack = time.Hour

// Stretch is a source with every revision between two moments.
type Stretch struct {
	*State
	// First and Last are the revisions of the first and the last change between the moments. Without a moment, they are 0.
	First, Last int64
	Running     bool // the source is the running etcd
}

// OpenStretch is [Open] for what happened between two moments, both included. Either may be zero.
func OpenStretch(ctx context.Context, s Spec, from, to Moment, read func(*Stretch) error) (stretch *Stretch, err error) {
	err = s.withFallback(ctx, from, func(r reader) (again bool, err error) {
		if stretch, err = s.openStretch(ctx, r, from, to); err != nil {
			return true, err
		}
		if err := read(stretch); err != nil {
			return !stretch.pinned, errors.Join(err, stretch.Close())
		}
		return false, nil
	})
	if err != nil {
		return nil, err
	}
	return stretch, nil
}

func (s Spec) openStretch(ctx context.Context, r reader, from, to Moment) (stretch *Stretch, err error) {
	_, live := r.(running)
	if !live {
		if err := errors.Join(s.compareClocks(ctx, from), s.compareClocks(ctx, to)); err != nil {
			return nil, err
		}
	}
	if a, ok := r.(archive); ok {
		stretch, err = a.openStretch(ctx, from, to)
	} else {
		stretch = &Stretch{Running: live}
		if stretch.State, err = r.open(ctx, Moment{}); err != nil {
			return nil, err
		}
		err = s.findEnds(ctx, stretch, from, to)
	}
	if stretch == nil {
		return nil, err
	}
	if err == nil && stretch.Prefix == "" {
		stretch.Prefix, err = s.PrefixIn(ctx, stretch)
	}
	if err == nil && stretch.Last > 0 && stretch.First > stretch.Last+1 {
		err = &OrderError{From: stretch.First, To: stretch.Last}
	}
	if err != nil {
		return nil, errors.Join(err, stretch.Close())
	}
	return stretch, nil
}

// findEnds finds two moments in a source that has all its revisions in one database.
func (s Spec) findEnds(ctx context.Context, stretch *Stretch, from, to Moment) error {
	floor, head, err := stretch.Bounds(ctx)
	if err != nil {
		return err
	}
	if stretch.Running && from.revision > head+1 {
		return &OrderError{From: from.revision, To: head}
	}
	revisionOf := func(m Moment) (revision int64, err error) {
		switch found := *stretch.State; {
		case !m.hasTime():
			return m.revision, nil
		case stretch.Running:
			err = running{s}.findTime(ctx, m, &found)
			return found.Revision, err
		}
		revision, _, err = s.revisionAt(ctx, stretch, m.at)
		return revision, err
	}
	switch stretch.First, err = revisionOf(from); {
	case errors.Is(err, past.ErrForgotten) && floor == 1: // the cluster is younger, and nothing is forgotten
		stretch.First = 1
	case err != nil:
		return err
	case from.hasTime():
		stretch.First++
	case !from.IsZero() && stretch.First < floor:
		return fmt.Errorf("%w: its history begins at revision %d", past.ErrForgotten, floor)
	}
	stretch.Last, err = revisionOf(to)
	return err
}

// openStretch opens the timelines between two moments as one source, as far as their revisions don't repeat.
func (a archive) openStretch(ctx context.Context, from, to Moment) (stretch *Stretch, err error) {
	l, err := a.openLineage(ctx)
	if err != nil {
		return nil, err
	}
	defer l.Close() //nolint:errcheck // only read
	parts, err := l.parts(ctx, from, to)
	if err != nil {
		return nil, err
	}
	parts = a.joinable(during(parts))
	for i, p := range parts {
		if i < len(parts)-1 {
			p.to = Moment{}
		}
		if i > 0 {
			p.from = AtRevision(max(p.entry.After, int64(p.Bases[0].Info.Floor)))
		}
		next, err := (&timeline{l, p.Contents}).openStretch(ctx, p.from, p.to)
		if stretch == nil {
			stretch = next
		} else if next != nil {
			err = errors.Join(err, stretch.join(ctx, next, *p.entry))
			a.notice("note: this reaches back before %s; nothing to do", p.entry.what())
		}
		if err != nil {
			return stretch, err
		}
	}
	return stretch, nil
}

// during returns the parts that were live in the period, at least one. Without a start, that is its last hour.
func during(parts []part) []part {
	last := parts[len(parts)-1]
	for len(parts) > 1 && (last.to.hasTime() && last.entry.At.After(last.to.at) || last.to.revision > 0 && last.entry.After > last.to.revision && !hasRevision(last.Contents, last.to.revision)) {
		parts = parts[:len(parts)-1]
		if last = parts[len(parts)-1]; last.to.at.After(ended(last.Contents)) {
			parts[len(parts)-1].to = endOf(last.Contents) // the time is between two timelines
		}
	}
	since := parts[0].from.at
	if parts[0].from.IsZero() {
		since = cmp.Or(last.to.at, ended(last.Contents)).Add(-lookBack)
	}
	for len(parts) > 1 && (ended(parts[0].Contents).Before(since) || parts[1].entry.Before < parts[1].from.revision) {
		parts = parts[1:]
	}
	return parts
}

func endOf(c *store.Contents) Moment {
	last, _ := c.Latest()
	return AtRevision(int64(last))
}

// joinable returns the parts whose revisions follow one another: from the start if the user has named one, and otherwise
// up to the end.
func (a archive) joinable(parts []part) []part {
	for i := 1; i < len(parts); i++ {
		b := parts[i].entry
		switch {
		case !b.Restored || int64(parts[i].Bases[0].Info.Floor) > b.Before:
		case parts[0].from.IsZero():
			a.notice("note: what was deleted before %s is left out, because revisions repeat; to read it, add --timeline %s", b.what(), parts[i-1].Timeline.ID)
			return a.joinable(parts[i:])
		default:
			a.notice("warning: the deletions after %s are not read, because revisions repeat; to read them, add --timeline %s", b.what(), b.Timeline)
			parts[i-1].to = endOf(parts[i-1].Contents)
			return parts[:i]
		}
	}
	return parts
}

// join appends the next timeline's stretch to s. Closing s then closes both.
func (s *Stretch) join(ctx context.Context, next *Stretch, b Break) error {
	floor, last, err := s.Bounds(ctx)
	first, head, nextErr := next.Bounds(ctx)
	earlier := *s.State
	s.close = func() error { return errors.Join(earlier.Close(), next.Close()) }
	if s.Last = next.Last; head > last { // or else it has only what another writer had captured
		s.Source = &joined{Source: next.Source, earlier: earlier.Source, floor: floor, last: last, first: max(first, last), restored: b.Restored}
	}
	return errors.Join(err, nextErr)
}

// openStretch opens the newest base that has the start, and all changes from there to the end.
func (t *timeline) openStretch(ctx context.Context, from, to Moment) (*Stretch, error) {
	a := t.spec
	scratch, err := ScratchDir(a.Scratch)
	if err != nil {
		return nil, err
	}
	if latest, _ := t.contents.Latest(); to.revision > int64(latest) {
		to = Moment{}
	}
	plan, err := restore.PlanArchive(ctx, t.Archive, t.contents, to.when())
	if err = errors.Join(err, a.checkNewest(t.contents, to)); err != nil {
		return nil, err
	}
	stretch := &Stretch{First: from.revision}
	if !to.IsZero() {
		stretch.Last = int64(plan.Revision)
	}
	_, end := t.contents.Latest()
	if !to.IsZero() {
		end = plan.Chain.Base.Time
	}
	begins := func(b store.Base) bool {
		switch {
		case from.IsZero():
			return b.Time.Before(end.Add(-lookBack))
		case from.hasTime():
			return b.Time.Before(from.at)
		}
		return int64(b.Info.Last) < from.revision
	}
	further := restore.When{Latest: true} // what began before the end goes on after it
	if _, latest := t.contents.Latest(); latest.Sub(end) > 2*lookBack {
		further = restore.When{Time: end.Add(2 * lookBack), Now: time.Now()}
	}
	plan = t.reachBack(ctx, plan, begins)
	if longer, err := restore.PlanArchive(ctx, t.Archive, t.contents, further); err == nil && longer.Revision > plan.Revision {
		if longer = t.reachBack(ctx, longer, begins); longer.Chain.Base.Info.Last <= plan.Chain.Base.Info.Last { // no gap is in between
			plan = longer
		}
	}
	records, err := past.OpenArchive(ctx, t.Archive, plan, scratch)
	if err != nil {
		return nil, err
	}
	stretch.State = &State{Source: past.Decrypt(records, a.Keys), close: records.Close}
	floor, _, err := records.Bounds(ctx)
	if from.hasTime() && begins(plan.Chain.Base) {
		var start *restore.ArchivePlan
		if start, err = restore.PlanArchive(ctx, t.Archive, t.contents, from.when()); err == nil {
			stretch.First = int64(start.Revision) + 1
		}
	} else if from.hasTime() { // the base's own history may have it
		if stretch.First, _, err = a.revisionAt(ctx, stretch, from.at); err == nil {
			stretch.First++
		} else if errors.Is(err, past.ErrForgotten) || errors.Is(err, past.ErrNoClock) {
			stretch.First, err = 1, nil
		}
	}
	if err == nil && !from.IsZero() && stretch.First < floor {
		a.notice("warning: the archive has the changes only from revision %d on, shortly before %s; what happened earlier is left out", floor, stamp(plan.Chain.Base.Time))
		stretch.First = floor
	}
	return stretch, err
}

// reachBack returns the plan for the same revision from the newest base that begins accepts, or else from the oldest one
// that leads there.
func (t *timeline) reachBack(ctx context.Context, plan *restore.ArchivePlan, begins func(store.Base) bool) *restore.ArchivePlan {
	for contents := *t.contents; !begins(plan.Chain.Base); { // Without would copy all segments for each base
		contents.Bases = slices.DeleteFunc(slices.Clone(contents.Bases), func(b store.Base) bool { return b.Mark == plan.Chain.Base.Mark })
		older, err := restore.PlanArchive(ctx, t.Archive, &contents, restore.When{Revision: plan.Revision})
		if err != nil || older.Chain.Base.Info.Last > plan.Chain.Base.Info.Last {
			break
		}
		plan = older
	}
	return plan
}
