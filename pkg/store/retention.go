package store

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// spared is the age, by the time in its name, up to which an object is never deleted.
const spared = 24 * time.Hour

// Keep contains the rules of retention. Last and Within keep bases together with all changes since the oldest of them,
// so that every moment can be restored. The others keep only the newest base of each period.
type Keep struct {
	Last    int           `json:"last,omitempty"`
	Within  time.Duration `json:"within,omitempty"`
	Hourly  int           `json:"hourly,omitempty"`
	Daily   int           `json:"daily,omitempty"`
	Weekly  int           `json:"weekly,omitempty"`
	Monthly int           `json:"monthly,omitempty"`
	// MaxSize deletes the oldest objects until the timeline has at most this size in bytes; 0 means
	// no limit.
	MaxSize int64 `json:"maxSize,omitempty"`
}

// IsZero reports whether no rule is set.
func (k Keep) IsZero() bool { return k == Keep{} }

// Pruning lists what retention deletes from a timeline.
type Pruning struct {
	Timeline TimelineID `json:"timeline"`
	Bases    []Base     `json:"-"`
	Segments []Segment  `json:"-"`
	Idle     []Mark     `json:"-"`
	Data     []string   `json:"-"` // data of bases that were never completed
	Bytes    int64      `json:"bytes"`
	Kept     []Base     `json:"-"`
	// Window is the last revision before the changes that are kept.
	Window segment.Revision `json:"-"`
	// Ignored are objects that are neither counted nor deleted.
	Ignored []Ignored `json:"ignored,omitempty"`
	Holes   []Hole    `json:"holes,omitempty"` // all holes after the pruning
	Names   []string  `json:"objects,omitempty"`
}

// Empty reports whether nothing is deleted.
func (p *Pruning) Empty() bool { return len(p.Names) == 0 }

// PlanPruning returns what the rules delete. They never delete the newest base with the changes after it, or anything
// from the last day. Ages are relative to the newest time in the timeline, so that a writer that stopped loses nothing,
// even if the clock here is wrong.
func (c *Contents) PlanPruning(keep Keep, now time.Time) *Pruning {
	counted, ignored := c.counted(now)
	p := &Pruning{Timeline: c.Timeline.ID, Ignored: ignored}
	if len(counted.Bases) == 0 {
		return p
	}
	r := newRetention(counted, keep, now)
	anchor := r.anchor()
	kept := r.periods()
	for i, b := range r.bases {
		if i <= anchor || r.recent(i) {
			kept[b.Mark] = true
		}
	}
	if keep.MaxSize > 0 {
		anchor = r.shrink(kept, anchor)
	}
	r.fill(p, kept, anchor)
	c.holes(p, now)
	return p
}

// retention applies the rules to a timeline.
type retention struct {
	Keep
	contents *Contents
	bases    []Base // by revision, newest first
	readings
	ages    []time.Duration  // minimum ages of the bases
	settled segment.Revision // last revision of the newest base older than a day; everything before it is older too
}

func newRetention(c *Contents, keep Keep, now time.Time) *retention {
	bases := slices.Clone(c.Bases)
	slices.Reverse(bases)
	r := &retention{Keep: keep, contents: c, bases: bases, readings: readTimes(bases, now)}
	r.ages = ages(r.latest, c.newest(now))
	for i, b := range bases {
		if !r.recent(i) {
			r.settled = b.Info.Last
			break
		}
	}
	return r
}

// readings are three interpretations of the bases' times, in the order of the bases. own is the
// time in the name. latest can't be too early because a writer's clock was behind: it is the latest
// time of the base, of any older one, or of the store. earliest can't be too late because a clock
// was ahead: it is the earliest time of the base or of any newer one.
type readings struct{ own, latest, earliest []time.Time }

// readTimes returns the readings of bases, which are sorted from the newest.
func readTimes(bases []Base, now time.Time) readings {
	r := readings{}
	for _, b := range bases {
		r.own = append(r.own, b.Time)
		r.latest = append(r.latest, b.atMost(now))
	}
	r.earliest = slices.Clone(r.own)
	for i := len(bases) - 2; i >= 0; i-- {
		r.latest[i] = later(r.latest[i], r.latest[i+1])
	}
	for i := 1; i < len(bases); i++ {
		if r.earliest[i-1].Before(r.earliest[i]) {
			r.earliest[i] = r.earliest[i-1]
		}
	}
	return r
}

// atMost returns the latest possible time of a base, by its writer's or the store's clock; zero if
// both are in the future.
func (b Base) atMost(now time.Time) (at time.Time) {
	for _, t := range []time.Time{b.Time, b.Stored} {
		if !Ahead(t, now) {
			at = later(at, t)
		}
	}
	return at
}

// newest returns the newest time that two objects confirm, so that a single wrong one has no effect. Times in the
// future don't count. Segments and idle notes can only confirm a base's time, not exceed it: anyone who can write to
// the bucket could add some with the current time, and would make everything look old in an archive whose writer has
// stopped.
func (c *Contents) newest(now time.Time) time.Time {
	var first, second, base time.Time
	add := func(t time.Time) {
		switch {
		case Ahead(t, now):
		case t.After(first):
			first, second = t, first
		case t.After(second):
			second = t
		}
	}
	for _, b := range c.Bases {
		add(b.atMost(now))
		base = later(base, b.atMost(now))
	}
	for _, s := range c.Segments {
		add(s.Time)
	}
	for _, m := range c.Idle {
		add(m.Time)
	}
	if second.IsZero() || second.After(base) {
		return base
	}
	return second
}

// ages returns how long before newest each time is. times are sorted from the newest. A step that
// is much longer than the four before it counts only as much as the longest of them: it may be a
// jump of the one clock that dates the bases, the files and the pruning.
func ages(times []time.Time, newest time.Time) (all []time.Duration) {
	steps := make([]time.Duration, len(times))
	for i, t := range times {
		if t.Before(newest) {
			steps[i], newest = min(newest.Sub(t), 100*365*spared), t // t may be zero
		}
	}
	var age time.Duration
	for i, step := range steps {
		if before := steps[i+1 : min(i+5, len(steps))]; len(before) > 0 && step > 2*slices.Max(before)+time.Hour {
			step = slices.Max(before)
		}
		age += step
		all = append(all, age)
	}
	return all
}

// recent reports whether a base may be younger than a day.
func (r *retention) recent(i int) bool { return r.ages[i] < spared }

// anchor returns the index of the oldest base that Last and Within need.
func (r *retention) anchor() int {
	if r.Keep == (Keep{MaxSize: r.MaxSize}) {
		return len(r.bases) - 1 // with MaxSize alone, keep everything until shrink
	}
	anchor := max(min(r.Last, len(r.bases))-1, 0)
	if r.Within > 0 {
		for i := range r.bases {
			anchor = max(anchor, i)
			if r.ages[i] >= r.Within {
				break
			}
		}
	}
	return anchor
}

// periods returns the bases that are the newest of their hour, day, week or month by any reading of
// their times. So if a wrong time excludes a base, another reading keeps it.
func (r *retention) periods() map[Mark]bool {
	kept := map[Mark]bool{}
	for _, rule := range []struct {
		count  int
		period func(time.Time) string
	}{
		{r.Hourly, func(t time.Time) string { return t.UTC().Format("2006010215") }},
		{r.Daily, func(t time.Time) string { return t.UTC().Format("20060102") }},
		{r.Weekly, func(t time.Time) string { year, week := t.UTC().ISOWeek(); return fmt.Sprint(year, week) }},
		{r.Monthly, func(t time.Time) string { return t.UTC().Format("200601") }},
	} {
		for _, times := range [][]time.Time{r.own, r.latest, r.earliest} {
			seen := map[string]bool{}
			for i, b := range r.bases {
				if period := rule.period(times[i]); !seen[period] && len(seen) < rule.count {
					seen[period] = true
					kept[b.Mark] = true
				}
			}
		}
	}
	return kept
}

// window returns the last revision before the changes that are kept, which start at the base
// anchor.
func (r *retention) window(anchor int) segment.Revision {
	return min(r.bases[anchor].Info.Last, r.settled)
}

// fill lists what is deleted: bases that are not kept, and everything before the window.
func (r *retention) fill(p *Pruning, kept map[Mark]bool, anchor int) {
	c, window := r.contents, r.window(anchor)
	p.Window = window
	for _, b := range slices.Backward(r.bases) {
		if kept[b.Mark] {
			p.Kept = append(p.Kept, b)
			continue
		}
		p.Bases = append(p.Bases, b)
		p.Bytes += b.Info.StoredSize
		p.Names = append(p.Names, b.name("base"))
	}
	for _, s := range c.Segments {
		if s.Last <= window {
			p.Segments = append(p.Segments, s)
			p.Bytes += s.Size
			p.Names = append(p.Names, s.object())
		}
	}
	for _, m := range c.Idle {
		if m.Revision < window {
			p.Idle = append(p.Idle, m)
			p.Names = append(p.Names, m.name("idle"))
		}
	}
	for i, m := range c.UncommittedMarks {
		if m.Revision < r.settled {
			p.Data = append(p.Data, c.Uncommitted[i])
			p.Names = append(p.Names, c.Uncommitted[i])
		}
	}
}

// shrink removes the oldest bases until the timeline is small enough or only the newest chain is left. The window of
// changes gets shorter only if there is no older base left. shrink returns the base at which the window starts.
func (r *retention) shrink(kept map[Mark]bool, anchor int) int {
	for i := len(r.bases) - 1; i > 0 && r.size(kept, anchor) > r.MaxSize; i-- {
		if b := r.bases[i]; kept[b.Mark] && !r.recent(i) {
			delete(kept, b.Mark)
			anchor = min(anchor, i-1)
		}
	}
	return anchor
}

// size returns the size of the bases and segments that are kept.
func (r *retention) size(kept map[Mark]bool, anchor int) (size int64) {
	for _, b := range r.bases {
		if kept[b.Mark] {
			size += b.Info.StoredSize
		}
	}
	for _, s := range r.contents.Segments {
		if s.Last > r.window(anchor) {
			size += s.Size
		}
	}
	return size
}

// holes records the revisions that can be restored before this pruning and not after it. Revisions
// that were already missing are not added.
func (c *Contents) holes(p *Pruning, now time.Time) {
	if p.Empty() {
		return
	}
	goes, gone := map[Mark]bool{}, map[Segment]bool{}
	for _, b := range p.Bases {
		goes[b.Mark] = true
	}
	for _, s := range p.Segments {
		gone[s] = true
	}
	after := &Contents{
		Bases:    slices.DeleteFunc(slices.Clone(c.Bases), func(b Base) bool { return goes[b.Mark] }),
		Segments: slices.DeleteFunc(slices.Clone(c.Segments), func(s Segment) bool { return gone[s] }),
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
