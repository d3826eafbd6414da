package store

import (
	"cmp"
	"slices"
	"time"
)

// holes records the revisions that can be restored before this pruning and not after it. Revisions
// that were already missing are not added.
func (c *Contents) holes(p *Pruning, now time.Time) {
	if p.Empty() {
		return
	}
	goes := map[Mark]bool{}
	for _, b := range p.Bases {
		goes[b.Mark] = true
	}
	after := &Contents{Bases: slices.DeleteFunc(slices.Clone(c.Bases), func(b Base) bool { return goes[b.Mark] })}
	gone := p.Segments // they are in the same order
	for _, s := range c.Segments {
		if len(gone) > 0 && s == gone[0] {
			gone = gone[1:]
		} else {
			after.Segments = append(after.Segments, s)
		}
	}
	p.Holes = slices.Clone(c.Pruned)
	left := after.Spans()
	for _, was := range c.Spans() {
		next := was.First
		for _, span := range left {
			if span.First > next && span.First <= was.Last {
				p.Holes = append(p.Holes, Hole{First: next, Last: span.First - 1, At: now.UTC()})
			}
			if span.First <= was.Last {
				next = max(next, span.Last+1)
			}
		}
		if next <= was.Last {
			p.Holes = append(p.Holes, Hole{First: next, Last: was.Last, At: now.UTC()})
		}
	}
	p.Holes = mergeHoles(p.Holes)
}

func mergeHoles(holes []Hole) (merged []Hole) {
	slices.SortFunc(holes, func(a, b Hole) int { return cmp.Compare(a.First, b.First) })
	for _, h := range holes {
		if n := len(merged); n > 0 && h.First <= merged[n-1].Last+1 {
			merged[n-1].Last, merged[n-1].At = max(merged[n-1].Last, h.Last), later(merged[n-1].At, h.At)
			continue
		}
		merged = append(merged, h)
	}
	return merged
}
