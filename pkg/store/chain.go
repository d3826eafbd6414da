package store

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

var (
	// ErrGap means that revisions between a base and the moment are missing in the archive.
	ErrGap = hint.New("that time is missing in the archive", hint.Obstacle.Say("choose a time from this list: %s", hint.SeeBackups).ThenRestore())
	// ErrNoBase means that no base leads to the moment.
	ErrNoBase = hint.New("that state can't be restored", hint.Plain.Say("choose a time from this list: %s", hint.SeeBackups).ThenRestore())
)

// Span is a range of revisions without gaps. Each of them can be restored.
type Span struct {
	First segment.Revision `json:"first"`
	Last  segment.Revision `json:"last"`
	// From and To are when First and Last were the latest. From is zero if First is only in a
	// base's history, which has no times.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to"`
}

// Chain is what a restore reads: a base, and the segments that continue it without a gap.
type Chain struct {
	Base     Base
	Segments []Segment
	// Redundant are other segments that end within the chain. They are another writer's and must
	// have the same changes. They are sorted by last revision.
	Redundant []Segment
}

// Last returns the highest revision of the chain.
func (c Chain) Last() segment.Revision {
	last := c.Base.Info.Last
	for _, s := range c.Segments {
		last = max(last, s.Last)
	}
	return last
}

// run is a sequence of segments without a gap, each of which is needed.
type run struct {
	first, last segment.Revision
	segments    []Segment
}

// runs combines segments into runs. Among overlapping segments it takes the one that reaches furthest, and skips those
// that are within others.
func runs(sorted []Segment) (list []run) {
	room := make([]Segment, 0, len(sorted)) // for all runs
	for i := 0; i < len(sorted); {
		r := run{first: sorted[i].First, last: sorted[i].Last, segments: append(room, sorted[i])}
		i++
		for i < len(sorted) && sorted[i].First <= r.last+1 {
			best := sorted[i]
			for ; i < len(sorted) && sorted[i].First <= r.last+1; i++ {
				if sorted[i].Last > best.Last {
					best = sorted[i]
				}
			}
			if best.Last > r.last {
				r.last, r.segments = best.Last, append(r.segments, best)
			}
		}
		room, r.segments = r.segments[len(r.segments):], slices.Clip(r.segments)
		list = append(list, r)
	}
	return list
}

// Spans returns the revisions that can be restored. Each base covers the revisions since its floor,
// and those of the segments that continue it.
func (c *Contents) Spans() (list []Span) {
	for _, b := range c.Bases {
		list = append(list, Span{First: max(b.Info.Floor, 1), Last: b.Info.Last, To: b.Time})
		if segments := c.after(b); len(segments) > 0 {
			end, span := segments[len(segments)-1], &list[len(list)-1]
			span.Last, span.To = end.Last, end.Time // the base's time may be wrong, and doesn't apply to later revisions
		}
	}
	slices.SortFunc(list, func(a, b Span) int { return cmp.Compare(a.First, b.First) })
	list = joinSpans(list)
	for i := range list {
		list[i].To = later(list[i].To, c.idleUntil(list[i].Last))
		list[i].From = c.seen(list[i].First)
	}
	return list
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// joinSpans joins spans that overlap or are adjacent.
func joinSpans(sorted []Span) (list []Span) {
	for _, s := range sorted {
		if n := len(list); n > 0 && s.First <= list[n-1].Last+1 {
			before := &list[n-1]
			if s.Last > before.Last {
				before.Last, before.To = s.Last, s.To
			} else if s.Last == before.Last {
				before.To = later(before.To, s.To)
			}
			continue
		}
		list = append(list, s)
	}
	return list
}

// idleUntil returns the latest time at which a revision was still the latest, according to idle
// notes; zero if there is none.
func (c *Contents) idleUntil(revision segment.Revision) (at time.Time) {
	for _, m := range c.Idle {
		if m.Revision == revision {
			at = later(at, m.Time)
		}
	}
	return at
}

// seen returns the time of the first base that ends with a revision, or zero.
func (c *Contents) seen(revision segment.Revision) (at time.Time) {
	for _, b := range c.Bases {
		if b.Info.Last == revision && (at.IsZero() || b.Time.Before(at)) {
			at = b.Time
		}
	}
	return at
}

// after returns the segments that continue a base without a gap, starting with the one that has its
// next revision.
func (c *Contents) after(b Base) []Segment {
	for _, r := range c.joined() {
		if r.first <= b.Info.Last+1 && r.last > b.Info.Last {
			return r.from(b.Info.Last + 1)
		}
	}
	return nil
}

// joined returns the runs of all segments, computed once.
func (c *Contents) joined() []run {
	if c.runs == nil {
		c.runs = runs(c.Segments)
	}
	return c.runs
}

// Cover returns segments that together hold every captured revision, ascending: those that others
// hold as well are left out.
func (c *Contents) Cover() (list []Segment) {
	for _, r := range c.joined() {
		list = append(list, r.segments...)
	}
	return list
}

// from returns the run's segments from the one that has a revision.
func (r run) from(revision segment.Revision) []Segment {
	i := sort.Search(len(r.segments), func(i int) bool { return r.segments[i].Last >= revision })
	return slices.Clip(r.segments[i:])
}

// Latest returns the highest revision that can be restored, and the last time it was still the current revision.
func (c *Contents) Latest() (segment.Revision, time.Time) {
	spans := c.Spans()
	if len(spans) == 0 {
		return 0, time.Time{}
	}
	last := spans[len(spans)-1]
	return last.Last, last.To
}

// Chain returns what a restore to a revision reads. It prefers the nearest older base with the
// changes after it to a newer base that has to be rewound, which may lack leases that were revoked
// in between. Errors are ErrNoBase and ErrGap, which name the nearest revisions that can be
// restored. It begins at a doubtful base only if no other leads to the revision.
func (c *Contents) Chain(revision segment.Revision) (Chain, error) {
	chain, err := c.chainFrom(c.Bases, revision)
	if err == nil && chain.Base.Info.Doubtful {
		sound := slices.DeleteFunc(slices.Clone(c.Bases), func(b Base) bool { return b.Info.Doubtful })
		if other, err := c.chainFrom(sound, revision); err == nil {
			return other, nil
		}
	}
	return chain, err
}

func (c *Contents) chainFrom(bases []Base, revision segment.Revision) (Chain, error) {
	for _, b := range slices.Backward(bases) {
		if b.Info.Last > revision {
			continue
		}
		chain := Chain{Base: b}
		if b.Info.Last == revision {
			return chain, nil
		}
		for _, s := range c.after(b) {
			if s.First <= revision {
				chain.Segments = append(chain.Segments, s)
			}
		}
		if chain.Last() >= revision {
			chain.Redundant = c.redundant(chain.Segments, revision)
			return chain, nil
		}
		break // an older base would stop at the same gap
	}
	for _, b := range bases {
		if b.Info.Last >= revision && max(b.Info.Floor, 1) <= revision {
			return Chain{Base: b}, nil
		}
	}
	return Chain{}, c.unreachable(revision)
}

// redundant returns the segments that are not in used and that end within it, up to a revision.
// used must be in the order of c.Segments.
func (c *Contents) redundant(used []Segment, until segment.Revision) (list []Segment) {
	if len(used) == 0 {
		return nil
	}
	first := used[0].First
	for _, s := range c.Segments {
		switch {
		case len(used) > 0 && s == used[0]:
			used = used[1:]
		case first <= s.Last && s.Last <= until:
			list = append(list, s)
		}
	}
	slices.SortStableFunc(list, func(a, b Segment) int { return cmp.Compare(a.Last, b.Last) })
	return list
}

func (c *Contents) unreachable(revision segment.Revision) error {
	spans := c.Spans()
	if len(spans) == 0 {
		return fmt.Errorf("%w: timeline %s has no full backup", ErrNoBase, c.Timeline.ID)
	}
	var before, after *Span
	for i := range spans {
		if spans[i].Last < revision {
			before = &spans[i]
		} else if after == nil {
			after = &spans[i]
		}
	}
	switch {
	case before == nil:
		return fmt.Errorf("%w: revision %d is before %d, the first that can be restored", ErrNoBase, revision, after.First)
	case after == nil:
		return fmt.Errorf("%w: revision %d is after %d, the last that was captured, at %s", ErrNoBase, revision, before.Last, before.To.UTC().Format(time.RFC3339))
	}
	return fmt.Errorf("%w: revision %d is not in the archive; the last before it is %d (%s), the first after it %d",
		ErrGap, revision, before.Last, before.To.UTC().Format(time.RFC3339), after.First)
}

// From returns the segments without a gap, starting with the one that has a revision.
func (c *Contents) From(revision segment.Revision) []Segment {
	for _, r := range c.joined() {
		if r.first <= revision && revision <= r.last {
			return r.from(revision)
		}
	}
	return nil
}

// Known reports whether a revision is known to have been the latest at a time: the next one was
// captured, or something shows that there was none yet. The time must not be before the revision
// was captured.
func (c *Contents) Known(revision segment.Revision, at time.Time) bool {
	for _, s := range c.Segments {
		if s.First <= revision+1 && revision+1 <= s.Last || s.Last == revision && !at.After(s.Time.Add(time.Millisecond)) {
			return true
		}
	}
	for _, b := range c.Bases {
		if b.Revision == revision && !at.After(b.Time) {
			return true
		}
	}
	return !at.After(c.idleUntil(revision))
}

// Unknown returns ErrGap for a time about which the archive has no information.
func (c *Contents) Unknown(revision segment.Revision, at time.Time) error {
	after := "nothing was captured after it"
	for _, span := range c.Spans() {
		if span.Last > revision {
			after = fmt.Sprintf("the first captured after it is revision %d", max(span.First, revision+1))
			break
		}
	}
	return fmt.Errorf("%w: what happened up to %s is not in the archive; the last known before it is revision %d, and %s",
		ErrGap, at.UTC().Format(time.RFC3339), revision, after)
}

// OldestChain returns the chain from the oldest base of a span to its end.
func (c *Contents) OldestChain(span Span) (Chain, error) {
	for _, b := range c.Bases {
		if b.Info.Last < span.First || b.Info.Last > span.Last {
			continue
		}
		chain := Chain{Base: b, Segments: c.after(b)}
		if chain.Last() >= span.Last {
			chain.Redundant = c.redundant(chain.Segments, span.Last)
			return chain, nil
		}
	}
	return Chain{}, fmt.Errorf("%w: no full backup leads to revision %d", ErrNoBase, span.Last)
}
