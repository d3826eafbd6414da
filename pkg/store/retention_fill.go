package store

import (
	"slices"
	"sort"
	"time"
)

// fill lists in each timeline's plan what is deleted.
func (r *retention) fill() {
	var stored time.Time // of the base that was stored last
	for _, b := range r.bases {
		stored = later(stored, b.Stored)
	}
	note := r.NoteOnLast(r.bases)
	for _, l := range r.lines {
		p := l.plan
		switch {
		case len(p.Ignored) == 0 && r.expired(l):
			r.fillAll(l)
		case l.first < l.limit:
			r.fillOld(l)
		}
		for _, o := range l.contents.temporary { // by both clocks, or one that is ahead would end a running upload
			if p.Whole || stored.Sub(o.at) > spared && r.now.Sub(o.at) > spared {
				p.Data, p.Names, p.Bytes = append(p.Data, o.name), append(p.Names, o.name), p.Bytes+o.size
			}
		}
		if len(p.Bases) > 0 {
			p.Note, note = note, "" // once is enough
		}
		if len(p.Bases)+len(p.Segments) > 0 {
			p.replacement = r.replacement(l)
		}
		l.contents.holes(p, r.now)
	}
}

// expired reports whether the rules keep nothing of a timeline. One without a base was abandoned before its first, or
// is the rest of an interrupted pruning.
func (r *retention) expired(l *line) bool {
	if l.first < l.limit {
		return !slices.Contains(r.kept[l.first:l.limit], true)
	}
	t := l.contents.Timeline
	if slices.ContainsFunc(r.lines, func(p *line) bool { return p.active && p.plan.Timeline == t.Parent }) {
		return false // a writer may be taking its first base
	}
	age := r.ageAt(later(l.contents.end(r.now), t.Opened), len(r.bases))
	return age >= spared && (!l.contents.HasData() || age >= max(r.Within, r.ages[r.oldestFull(len(r.bases))]))
}

// oldestFull returns the index of the oldest of the first n bases that is kept with its changes.
func (r *retention) oldestFull(n int) int {
	i := n - 1
	for !r.full[i] { // the newest always is
		i--
	}
	return i
}

// fillOld lists the bases that are not kept, and everything before the window.
func (r *retention) fillOld(l *line) {
	c, p := l.counted, l.plan
	p.Window = r.window(l)
	for i := l.limit - 1; i >= l.first; i-- {
		b := r.bases[i]
		if r.kept[i] {
			p.Kept = append(p.Kept, b)
			continue
		}
		p.Bases = append(p.Bases, b)
		p.Bytes += b.Info.StoredSize
		p.Names = append(p.Names, b.name("base"))
	}
	most := sort.Search(len(c.Segments), func(i int) bool { return c.Segments[i].First > p.Window })
	p.Segments, p.Names = slices.Grow(p.Segments, most), slices.Grow(p.Names, most)
	stays := func(t time.Time) bool { return len(p.Kept) > 0 && l.contents.predatesRecord(t) }
	for _, s := range c.Segments {
		switch {
		case s.Last > p.Window:
		case !stays(s.Time):
			p.addSegment(s)
		case len(p.Ignored) == 0: // one name is enough
			p.Ignored = append(p.Ignored, Ignored{"the changes from " + s.object() + " on", BeforeRecord})
		}
	}
	for _, m := range c.Idle {
		if m.Revision < p.Window && !stays(m.Time) {
			p.Idle = append(p.Idle, m)
			p.Names = append(p.Names, m.name("idle"))
		}
	}
	for i, m := range c.UncommittedMarks {
		if m.Revision < r.settled(l) {
			p.Data = append(p.Data, c.Uncommitted[i])
			p.Names = append(p.Names, c.Uncommitted[i])
		}
	}
}

func (p *Pruning) addSegment(s Segment) {
	p.Segments = append(p.Segments, s)
	p.Bytes += s.Size
	p.Names = append(p.Names, s.object())
}

// fillAll lists all objects of a timeline. Its document stays only if it is needed to order the others: if a wrong
// clock has dated a timeline after one that continues it.
func (r *retention) fillAll(l *line) {
	r.fillOld(l)
	p := l.plan
	for _, s := range slices.Concat(l.contents.cut, l.contents.doubted) { // without a base, they are of no use
		p.addSegment(s)
	}
	ordered := slices.IsSortedFunc(r.lines, func(a, b *line) int { return a.contents.Timeline.Opened.Compare(b.contents.Timeline.Opened) })
	if ordered || !slices.ContainsFunc(r.lines, func(other *line) bool { return other.plan.Timeline == l.contents.Timeline.Parent }) {
		p.Whole, p.Names = true, append(p.Names, timelineObject)
		for _, end := range l.contents.successors {
			p.Data = append(p.Data, successorObject(end))
		}
	}
}

// replacement returns the bases that take the place of what is deleted from a timeline: its own, or those of the next
// timeline whose changes are kept.
func (r *retention) replacement(l *line) *replacement {
	limit := l.limit
	if l.first == l.limit {
		limit = len(r.bases)
	}
	first := r.oldestFull(limit)
	owner := r.owners[first]
	next, window := &replacement{timeline: owner.plan.Timeline, first: r.bases[first]}, r.window(owner)
	for i := owner.limit - 1; i >= owner.first; i-- {
		if r.kept[i] && r.bases[i].Info.Last >= window {
			next.newer = append(next.newer, r.bases[i])
		}
	}
	return next
}
