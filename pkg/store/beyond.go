package store

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Trace is an object that shows that the cluster reached a revision.
type Trace struct {
	Object   string
	Revision segment.Revision
	// Lost means that the revision was in the archive. Otherwise its upload may be running, or was interrupted.
	Lost bool
}

func (t Trace) String() string { return fmt.Sprintf("%s is of revision %d", t.Object, t.Revision) }

// Beyond returns the best evidence of a newer state than Latest, which can't be restored because an object is missing
// or can't be read. It returns false if there is none. What an unfinished pruning has left is no evidence.
func (c *Contents) Beyond() (best Trace, found bool) {
	latest, _ := c.Latest()
	add := func(t Trace) {
		pruned := func(h Hole) bool { return h.First <= t.Revision && t.Revision <= h.Last }
		if t.Revision > latest && !slices.ContainsFunc(c.Pruned, pruned) && (!found || t.Lost && !best.Lost || t.Lost == best.Lost && t.Revision > best.Revision) {
			best, found = t, true
		}
	}
	for _, m := range c.broken {
		add(Trace{m.name("base"), m.Revision, true})
	}
	for _, list := range [][]Segment{c.Segments, c.cut} {
		for _, s := range list {
			if s.Last > latest { // without a base, the first one may be on its way
				add(Trace{s.object(), s.Last, latest > 0})
			}
		}
	}
	for _, m := range c.Idle {
		add(Trace{m.name("idle"), m.Revision, latest > 0})
	}
	for i, m := range c.UncommittedMarks {
		add(Trace{c.Uncommitted[i], m.Revision, false})
	}
	return best, found
}

// HasData reports whether the timeline has a part of a base or a segment, even if it can't be used.
func (c *Contents) HasData() bool {
	return len(c.Bases)+len(c.broken)+len(c.Uncommitted)+len(c.Segments)+len(c.cut) > 0
}

// Stranded returns the segments that no base leads to although one is older, because segments before them are missing. It leaves
// out what an unfinished pruning has left.
func (c *Contents) Stranded() (stranded []Segment) {
	if len(c.Bases) == 0 {
		return nil
	}
	spans := c.Spans()
	for _, m := range c.coldBases { // it leads to the segments after it, once it is back
		if after := c.From(m.Revision + 1); len(after) > 0 {
			spans = append(spans, Span{First: m.Revision, Last: after[len(after)-1].Last})
		}
	}
	for _, s := range c.Segments {
		reached := slices.ContainsFunc(spans, func(span Span) bool { return span.First <= s.Last && s.Last <= span.Last })
		if c.Bases[0].Info.Last < s.First && !reached && !touches(c.Pruned, s.Last, s.Last) {
			stranded = append(stranded, s)
		}
	}
	return stranded
}

// LostAfter is [Contents.Beyond] for a newer state of which nothing is left but its entry in the inventory. Unless only is set, that
// may be in another timeline. Errors are the store's.
func (a *Archive) LostAfter(ctx context.Context, c *Contents, only bool) (Trace, bool, error) {
	v, err := a.readInventory(ctx)
	if err != nil {
		return Trace{}, false, err
	}
	alone := &Survey{Timelines: []*Contents{c}, inventory: v}
	if _, found := alone.findLost().after(c, only); !found {
		return Trace{}, false, nil
	}
	s, err := a.survey(ctx, nil) // it may only have been stored since c was listed
	if err != nil {
		return Trace{}, false, err
	}
	trace, found := s.Lost.after(c, only)
	return trace, found, nil
}

// ranBeside reports whether a backup of an earlier timeline shows that c is a restored copy, which no one has named as the successor since.
func (c *Contents) ranBeside(other TimelineID, taken time.Time) bool {
	restored := c.Timeline.Reason == Fork && !c.Succeeds(taken)
	return restored && other < c.Timeline.ID && taken.Sub(c.Timeline.Opened) > handOver
}

// IsCopyOf reports whether c has run beside an earlier timeline that has no usable base. [Copies] can't tell that.
func (c *Contents) IsCopyOf(original *Contents) bool {
	_, last := periodOf([]*Contents{original})
	return len(original.Bases) == 0 && c.sameCluster(original) && c.ranBeside(original.Timeline.ID, last)
}

// endOfUnusable returns the time of the last backup before a timeline that only [Contents.ranBeside] knows of.
func (s *Survey) endOfUnusable(before TimelineID) time.Time {
	_, end := periodOf(slices.DeleteFunc(slices.Clone(s.Timelines), func(c *Contents) bool { return len(c.Bases) > 0 || c.Timeline.ID >= before }))
	for _, entry := range s.Lost.objects {
		timeline, name, _ := strings.Cut(entry, "/")
		if m, isBase := parseMark(basePattern, name); isBase && TimelineID(timeline) < before {
			end = later(end, m.Time)
		}
	}
	return end
}

// after returns the evidence of a lost state that is newer than the last of a timeline.
func (l Lost) after(c *Contents, only bool) (Trace, bool) {
	last, until := c.Latest()
	for _, entry := range slices.Backward(l.objects) {
		timeline, name, _ := strings.Cut(entry, "/")
		m, isBase := parseMark(basePattern, name)
		own := TimelineID(timeline) == c.Timeline.ID
		newer := own && m.Revision > last
		rivals := m.Time.After(until) || c.ranBeside(TimelineID(timeline), m.Time)
		elsewhere := !own && !only && rivals
		if isBase && (newer || elsewhere) {
			return Trace{Object: "the deleted " + name, Revision: m.Revision, Lost: true}, true
		}
	}
	for _, h := range slices.Backward(l.ranges[c.Timeline.ID]) {
		if h.Last > last {
			return Trace{Object: "a deleted segment", Revision: h.Last, Lost: true}, true
		}
	}
	return Trace{}, false
}
