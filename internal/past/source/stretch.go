package source

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/warning"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// lookBack is how much of an archive is read if the user names no start.
const lookBack = time.Hour

// Stretch is a source with every revision between two moments.
type Stretch struct {
	*State
	// First and Last are the revisions of the first and the last change between the moments. Without a moment, they are 0.
	// For a time after the end of a backup, they are one more than its last revision, or Last is 0.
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
	var end time.Time // of a backup
	revisionOf := func(m Moment) (revision int64, err error) {
		switch found := *stretch.State; {
		case !m.hasTime():
			return m.revision, nil
		case stretch.Running:
			err = running{s}.findTime(ctx, m, &found)
			return found.Revision, err
		}
		revision, end, err = s.revisionAt(ctx, stretch, m.at)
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
	if stretch.Last, err = revisionOf(to); !stretch.Running && to.at.After(end) {
		stretch.Last++
	}
	return err
}

// openStretch opens the timelines between two moments as one source, as far as their revisions don't repeat.
func (a archive) openStretch(ctx context.Context, from, to Moment) (stretch *Stretch, err error) {
	l, parts, err := a.openRange(ctx, from, to)
	if err != nil {
		return nil, err
	}
	defer l.Close() //nolint:errcheck // only read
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
			a.warn(warning.Advisory("the deletions after %s are not read, because revisions repeat; to read them, add --timeline %s", b.what(), b.Timeline))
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
	last, latest := t.contents.Latest()
	if from.at.After(latest) {
		from = AtRevision(int64(last) + 1)
	}
	if to.revision > int64(last) || to.at.After(latest) {
		to = Moment{}
	}
	r, err := t.planRange(ctx, from, to, lookBack)
	if err != nil {
		return nil, err
	}
	stretch, plan := &Stretch{First: r.first}, r.ArchivePlan
	if !to.IsZero() {
		stretch.Last = int64(plan.Revision)
	}
	further := restore.When{Latest: true} // what began before the end goes on after it
	if latest.Sub(r.end) > 2*lookBack {
		further = restore.When{Time: r.end.Add(2 * lookBack), Now: time.Now()}
	}
	if longer, err := restore.PlanArchive(ctx, t.Archive, t.contents, further); err == nil && longer.Revision > plan.Revision {
		if longer = t.reachBack(ctx, longer, r.begins); longer.Chain.Base.Info.Last <= plan.Chain.Base.Info.Last { // no gap is in between
			plan = longer
		}
	}
	records, err := past.OpenArchive(ctx, t.Archive, plan, scratch)
	if err != nil {
		return nil, err
	}
	stretch.State = &State{Source: past.Decrypt(records, a.Keys), close: records.Close}
	floor, _, err := records.Bounds(ctx)
	if err == nil && from.hasTime() && stretch.First == 0 { // the base's own history may have it
		if stretch.First, _, err = a.revisionAt(ctx, stretch, from.at); err == nil {
			stretch.First++
		} else if errors.Is(err, past.ErrForgotten) || errors.Is(err, past.ErrNoClock) {
			stretch.First, err = 1, nil
		}
	}
	if err == nil && !from.IsZero() && stretch.First < floor {
		a.warn(warning.Advisory("the archive has the changes only from revision %d on, shortly before %s; what happened earlier is left out",
			floor, stamp(plan.Chain.Base.Time)))
		stretch.First = floor
	}
	return stretch, err
}
