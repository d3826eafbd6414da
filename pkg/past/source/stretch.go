package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// lookBack is how much of an archive is read if the user names no start.
const lookBack = time.Hour

// Stretch is a source with every revision between two moments.
type Stretch struct {
	*State
	// First and Last are the revisions of the first and the last change between the moments. Without a moment, they are 0.
	// For a time just after the end of a backup, they are one more than its last revision, or Last is 0.
	First, Last int64
	// MaybeFirst and MaybeLast also enclose the changes without a time that may be between the moments, or may not.
	// They are 0 unless there are such changes at that end.
	MaybeFirst, MaybeLast int64

	Running bool // the source is the running etcd
	Cut     bool // it begins later than was asked for; see [Moment.OrKept]
	Gap     bool // it lacks the changes between two timelines, and has only their result

	timeline *timeline // the first of an archive; nil for other sources
	baseTime time.Time // of its first base
}

// OpenStretch is [Open] for what happened between two moments, both included. Either may be zero.
func OpenStretch(ctx context.Context, s Spec, from, to Moment, read func(*Stretch) error) (stretch *Stretch, err error) {
	from = s.asStart(from)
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
	if a, ok := r.(archiveReader); ok {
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
	if err == nil && !live {
		err = s.readCoverage(ctx, stretch.State, stretch.First)
	}
	if err == nil {
		err = checkDelays(stretch.Coverage, from, to)
	}
	if stretch.Gap && stretch.Coverage != nil { // a recording has the result of all changes in its gaps
		stretch.Gap, stretch.Coverage.Gaps = false, []string{AllTypes}
	}
	if err == nil && stretch.Prefix == "" {
		stretch.Prefix, err = s.PrefixIn(ctx, stretch)
	}
	if last := max(stretch.Last, stretch.MaybeLast); err == nil && last > 0 && stretch.First > last+1 {
		err = &OrderError{From: stretch.First, To: stretch.Last}
	}
	if err != nil {
		return nil, errors.Join(err, stretch.Close())
	}
	if !live {
		s.narrow(stretch.State)
	}
	return stretch, nil
}

// findEnds finds two moments in a source that has all its revisions in one database.
func (s Spec) findEnds(ctx context.Context, stretch *Stretch, from, to Moment) error {
	floor, head, err := stretch.Bounds(ctx)
	if err != nil {
		return err
	}
	if err := checkUnits(head, from, to); err != nil {
		return err
	}
	if stretch.Running && from.revision > head+1 {
		return &OrderError{From: from.revision, To: head}
	}
	var end time.Time // of a backup
	locate := func(m Moment) (past.Bracket, error) {
		switch found := *stretch.State; {
		case !m.hasTime():
			return exactly(m.revision), nil
		case stretch.Running:
			return running{s}.bracket(ctx, m, &found)
		}
		revision, ends, err := s.revisionAt(ctx, stretch, m.at)
		end = ends
		if err == nil && m.at.Sub(end) > leaseLag {
			err = &endsError{Backup: "the backup", Asked: m.at, End: end, Last: head}
		}
		return exactly(revision), err
	}
	first, err := locate(from)
	stretch.First = first.Latest
	switch {
	case errors.Is(err, past.ErrForgotten) && floor == 1: // the cluster is younger, and nothing is forgotten
		stretch.First = 1
	case err != nil:
		return err
	case from.hasTime():
		stretch.First++
		if first.Earliest < first.Latest {
			stretch.MaybeFirst = first.Earliest + 1
		}
		if !first.Covered {
			s.warn(warning.Shortfall("the API server's history may begin later than %s, so earlier deletions may be missing", stamp(from.at)))
		}
	case !from.IsZero() && stretch.First < floor:
		return fmt.Errorf("%w: its history begins at revision %d", past.ErrForgotten, floor)
	}
	last, err := locate(to)
	stretch.Last = last.Earliest
	if last.Earliest < last.Latest {
		stretch.MaybeLast = last.Latest
	}
	if !stretch.Running && to.at.After(end) {
		stretch.Last++
	}
	return err
}

// openStretch opens the timelines between two moments as one source, as far as their revisions don't repeat.
func (a archiveReader) openStretch(ctx context.Context, from, to Moment) (stretch *Stretch, err error) {
	l, parts, err := a.openRange(ctx, from, to)
	if err != nil {
		return nil, err
	}
	first := int64(0) // replaces the stretch's own
	if gap := l.recordedGapAt(from); gap != nil {
		first, err = gap.firstFor(from)
		if err == nil {
			parts, err = l.parts(ctx, AtRevision(gap.Before), to)
		}
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
	}
	stretch, err = l.openParts(ctx, a.joinable(during(parts)), to)
	if stretch == nil {
		return nil, errors.Join(err, l.Close())
	}
	stretch.First = cmp.Or(first, stretch.First)
	records := stretch.close
	stretch.close = func() error { return errors.Join(records(), l.Close()) } // EachOlder reads the archive again
	if err != nil || from.IsZero() {
		stretch.Cut = false
		return stretch, err
	}
	if stretch.Cut && !from.orKept {
		return stretch, &BeginsError{Asked: from, First: stretch.First, Time: stretch.baseTime}
	}
	return stretch, nil
}

// openParts opens parts as one source. It begins anew at one whose first changes are gone.
func (l *lineage) openParts(ctx context.Context, parts []part, to Moment) (stretch *Stretch, err error) {
	if err := l.checkEnd(to.at); err != nil {
		return nil, err
	}
	for i, p := range parts {
		if i < len(parts)-1 {
			p.to = Moment{}
		}
		if i > 0 {
			p.from = AtRevision(max(p.entry.After, int64(p.Bases[0].Info.Floor)))
		}
		next, err := (&timeline{l, p.Contents}).openStretch(ctx, p.from, p.to)
		switch {
		case stretch == nil:
			stretch = next
		case next != nil && next.Cut:
			err, stretch = errors.Join(err, stretch.Close()), next
		case next != nil:
			err = errors.Join(err, stretch.join(ctx, next, *p.entry))
			if !p.Timeline.ID.IsRecording() { // the result names its gaps
				l.spec.warn(warning.Note(warning.State, "this reaches back before %s; nothing to do", p.entry.what()))
			}
		}
		if err != nil {
			return stretch, err
		}
	}
	return stretch, nil
}

// joinable returns the parts whose revisions follow one another: from the start if the user has named one, and otherwise
// up to the end.
func (a archiveReader) joinable(parts []part) []part {
	for i := 1; i < len(parts); i++ {
		b := parts[i].entry
		switch {
		case !b.Restored || int64(parts[i].Bases[0].Info.Floor) > b.Before:
		case parts[0].from.IsZero():
			a.warn(warning.Note(warning.Scope, "what was deleted before %s is left out, because revisions repeat; to read it, add --timeline %s",
				b.what(), parts[i-1].Timeline.ID))
			return a.joinable(parts[i:])
		default:
			a.warn(warning.Shortfall("the deletions after %s are not read, because revisions repeat; to read them, add --timeline %s", b.what(), b.Timeline))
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
	s.Gap = s.Gap || !b.Restored && first > last
	if s.Last = next.Last; head > last { // or else it has only what another writer had captured
		both := &joined{Source: next.Source, earlier: earlier.Source, floor: floor, last: last, first: max(first, last), restored: b.Restored}
		if b.Timeline.IsRecording() && !b.Restored {
			both.first = max(first, last+1) // even if two writers have overlapped, the first may have missed its last changes
			err = errors.Join(err, both.readCoverage(ctx))
		}
		s.Source = both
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
	stretch, plan := &Stretch{First: r.first}, r.ReadPlan
	if !to.IsZero() {
		stretch.Last = int64(plan.Revision)
	}
	further := archive.When{Latest: true} // what began before the end goes on after it
	if latest.Sub(r.end) > 2*lookBack {
		further = archive.When{Time: r.end.Add(2 * lookBack), Now: time.Now()}
	}
	if longer, err := archive.Plan(ctx, t.Archive, t.contents, further); err == nil && longer.Revision > plan.Revision {
		if longer = t.reachBack(ctx, longer, r.begins); longer.Chain.Base.Info.Last <= plan.Chain.Base.Info.Last { // no gap is in between
			plan = longer
		}
	}
	records, err := past.OpenArchive(ctx, t.Archive, plan, scratch)
	if err != nil {
		return nil, err
	}
	stretch.State = &State{Source: past.Decrypt(records, a.Keys), close: records.Close}
	stretch.timeline, stretch.baseTime = t, plan.Chain.Base.Time
	floor, _, err := records.Bounds(ctx)
	if err == nil && from.hasTime() && stretch.First == 0 { // the base's own history may have it
		stretch.First, err = a.firstChangeAfter(ctx, stretch, from.at)
	}
	if err == nil && !from.IsZero() && stretch.First < floor {
		stretch.First, stretch.Cut = floor, true
	}
	return stretch, err
}

// firstChangeAfter finds a time in a base's own history. It returns 1 if the Leases don't show that the history has it.
func (s Spec) firstChangeAfter(ctx context.Context, base past.Source, at time.Time) (int64, error) {
	revision, end, err := s.revisionAt(ctx, base, at)
	switch {
	case errors.Is(err, past.ErrForgotten), errors.Is(err, past.ErrNoClock):
		return 1, nil
	case err != nil:
		return 0, err
	case at.Sub(end) > leaseLag:
		return 0, fmt.Errorf("find %s in the archive's full backup: %w", stamp(at), ErrNoTimes)
	}
	return revision + 1, nil
}
