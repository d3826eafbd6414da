package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// ClocksError is ErrClocks with the range of revisions that the answer is in.
type ClocksError struct {
	At          time.Time
	First, Last segment.Revision
}

func (e *ClocksError) Error() string {
	return fmt.Sprintf("%v: at %s the last revision was one of %d to %d", ErrClocks, e.At.UTC().Format(time.RFC3339), e.First, e.Last)
}

// Is makes errors.Is(e, ErrClocks) true.
func (e *ClocksError) Is(target error) bool { return target == ErrClocks }

// sameClock is how much two writers' clocks may differ without contradicting each other.
const sameClock = 30 * time.Second

// When selects the moment to restore. One of Latest, Revision and Time is set.
type When struct {
	Latest   bool
	Revision segment.Revision
	Time     time.Time
	// Now is the reader's current time. Later times in the archive are wrong and ignored. If Now is
	// zero, all are trusted.
	Now time.Time
}

// search finds the last revision at a time. Revisions give the order of changes. The recorded times may contradict it
// if there are several writers, or if a clock was adjusted. So the answer is before the first revision that any record
// dates after the time: it is never too late, if the clocks were right.
type search struct {
	at    time.Time
	after segment.Revision // the first revision dated later than s.at
	made  segment.Revision // the last revision before s.after dated no later than s.at; 0 if there is none
	by    time.Time        // the latest such date for s.made
	stray segment.Revision // the last revision from s.after on that is clearly dated before s.at; 0 if there is none

	labels []store.Mark // all labels that are no later than s.at
}

// label records that the revisions first to last existed at the time by.
func (s *search) label(first, last segment.Revision, by time.Time) {
	if by.After(s.at) {
		return
	}
	s.labels = append(s.labels, store.Mark{Revision: last, Time: by})
	if made := min(last, s.after-1); first < s.after && (made > s.made || made == s.made && by.After(s.by)) {
		s.made, s.by = made, by
	}
	if last >= s.after && s.at.Sub(by) > sameClock {
		s.stray = max(s.stray, last)
	}
}

// revisionAt returns the last revision that certainly existed at a time. It reads only segments
// that start before the answer.
func revisionAt(ctx context.Context, a *store.Archive, c *store.Contents, when When) (segment.Revision, error) {
	ahead := func(t time.Time) bool { return !when.Now.IsZero() && store.Ahead(t, when.Now) }
	trusted := *c
	trusted.Idle = slices.DeleteFunc(slices.Clone(c.Idle), func(m store.Mark) bool { return ahead(m.Time) })
	c = &trusted

	// Segments give the times of their revisions. Bases count only if no segment has their revision.
	var alone []store.Base
	for _, b := range c.Bases {
		if b.Refused == nil && !ahead(b.Time) && len(c.From(b.Revision)) == 0 {
			alone = append(alone, b)
		}
	}
	s := search{at: when.Time, after: math.MaxInt64}
	for _, b := range alone {
		if b.Time.After(s.at) {
			s.after = min(s.after, b.Revision+1)
		}
	}
	last := map[store.Segment]store.Mark{} // the last revision made by then, for each segment that was read
	for _, one := range c.Segments {
		if one.First >= s.after {
			break
		}
		if until := one.Time.Add(time.Millisecond); !until.After(s.at) || ahead(one.Time) { // the time in a name is rounded down
			continue
		}
		made, err := lastMade(ctx, a, c.Timeline.ID, one, s.at)
		if errors.Is(err, store.ErrOrigin) {
			continue // VerifyRevisionOrigin checks later whether this segment matters
		}
		if errors.Is(err, store.ErrDamaged) { // others may have the same revisions
			if found, otherErr := revisionAt(ctx, a, c.Without(nil, []store.Segment{one}), when); otherErr == nil {
				return found, nil
			}
		}
		if err != nil {
			return 0, err
		}
		last[one], s.after = made, min(s.after, made.Revision+1)
	}
	for _, b := range alone {
		s.label(b.Revision, b.Revision, b.Time)
	}
	setBack := findSetBack(c.Segments)
	for _, one := range c.Segments {
		until := one.Time.Add(time.Millisecond)
		if made, read := last[one]; read && made.Revision >= one.First {
			s.label(one.First, min(made.Revision, s.after-1), made.Time)
		} else if !ahead(one.Time) {
			s.label(one.First, one.Last, until)
		}
		if one.First >= s.after && until.After(s.at) && setBack[one] {
			if e, err := a.Envelope(ctx, c.Timeline.ID, one); err == nil { // a damaged one is ignored
				s.label(one.First, one.First, e.Summary.FirstTime)
			}
		}
	}
	for _, one := range c.Segments { // an unsigned name must not determine the time of the result
		if !a.Origin().Proven || one.First > s.made || one.Last < s.made {
			continue
		}
		if _, err := a.Envelope(ctx, c.Timeline.ID, one); errors.Is(err, store.ErrDamaged) || errors.Is(err, segment.ErrVersion) {
			if found, otherErr := revisionAt(ctx, a, c.Without(nil, []store.Segment{one}), when); otherErr == nil {
				return found, nil
			}
			return 0, err
		} else if err != nil {
			return 0, err
		}
	}
	return s.answer(ctx, a, c)
}

// findSetBack returns the segments whose writer's clock was set back after its previous segment. Such a segment may
// contain revisions from before a time even though the previous segment is dated after that time.
func findSetBack(segments []store.Segment) map[store.Segment]bool {
	found := map[store.Segment]bool{}
	last := map[segment.WriterID]time.Time{}
	var latest time.Time
	for _, s := range segments {
		before, known := last[s.Writer]
		if !known {
			before = latest
		}
		if before.Sub(s.Time) > sameClock {
			found[s] = true
		}
		last[s.Writer] = s.Time
		if s.Time.After(latest) {
			latest = s.Time
		}
	}
	return found
}

// answer returns the result, or an error if the recorded times are inconclusive.
func (s *search) answer(ctx context.Context, a *store.Archive, c *store.Contents) (segment.Revision, error) {
	asked := s.at.UTC().Format(time.RFC3339)
	newest, until := c.Latest()
	if s.stray == 0 && s.made == 0 {
		return 0, fmt.Errorf("%w: %s is before the first captured revision", store.ErrNoBase, asked)
	}
	if err := a.VerifyRevisionOrigin(ctx, c, s.made); err != nil {
		return 0, err
	}
	open, certain := s.lastPossible(c), s.beforeSetBack()
	switch {
	case open > 0:
		return 0, &ClocksError{s.at, max(s.made, c.Spans()[0].First), open}
	case certain > 0:
		return 0, &ClocksError{s.at, certain, s.made}
	case s.at.After(until):
		return 0, fmt.Errorf("%w: %s is after the last that was captured, revision %d at %s: %w",
			store.ErrNoBase, asked, newest, until.UTC().Format(time.RFC3339), ErrAfterLatest)
	case !c.Known(s.made, s.at):
		return 0, c.Unknown(s.made, s.at)
	}
	return s.made, nil
}

// beforeSetBack returns the last revision that comes before made, but has a later date; 0 if there is none. The clock
// was behind after it, so the following revisions may be from after the time.
func (s *search) beforeSetBack() (last segment.Revision) {
	for _, label := range s.labels {
		if label.Revision < s.made && label.Time.Sub(s.by) > sameClock {
			last = max(last, label.Revision)
		}
	}
	return last
}

// lastPossible returns the last revision that may also be the answer; 0 if only made can be.
func (s *search) lastPossible(c *store.Contents) (last segment.Revision) {
	if s.stray == 0 {
		if next := c.From(s.made + 1); s.after > s.made+1 && len(next) > 0 { // they are dated in the future
			last = min(s.after-1, next[len(next)-1].Last)
		}
		return last
	}
	for _, one := range c.Segments {
		if one.First <= s.stray+1 { // a part of it may be from before the time too
			last = max(last, one.Last)
		}
	}
	return last
}

// lastMade returns the last revision of a segment that certainly existed at a time, with its date. If none
// did, it returns the revision before the segment.
func lastMade(ctx context.Context, a *store.Archive, timeline store.TimelineID, s store.Segment, at time.Time) (store.Mark, error) {
	made := store.Mark{Revision: s.First - 1}
	e, err := a.Envelope(ctx, timeline, s)
	if err != nil || e.Summary.FirstTime.After(at) {
		return made, err
	}
	r, err := a.OpenSegment(ctx, timeline, s)
	if err != nil {
		return made, err
	}
	defer r.Close() //nolint:errcheck // only read
	for {
		record, err := r.Next()
		if errors.Is(err, io.EOF) {
			return made, nil
		}
		if err != nil {
			return made, err
		}
		if change, ok := record.(segment.Change); ok {
			if change.Upper.After(at) {
				return made, nil
			}
			made.Revision, made.Time = change.Revision, change.Upper
		}
	}
}
