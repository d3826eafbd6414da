package store

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// holdings is the listing of a whole archive.
type holdings struct {
	timelines []*Contents // in the order of Timelines
	documents map[TimelineID]Timeline
	indexes   map[TimelineID][]index
	nodes     []NodeObject
	// unprotected are the bases from before the archive was encrypted or signed. They are not among timelines.
	unprotected map[TimelineID][]Base
}

// holdings lists an archive. One without a bucket is empty.
func (a *Archive) holdings(ctx context.Context) (h holdings, err error) {
	if a.bucket == nil {
		return h, nil
	}
	timelines, err := a.Timelines(ctx)
	if err != nil && !OnlyDamaged(err) {
		return h, err
	}
	h.documents, h.indexes = map[TimelineID]Timeline{}, map[TimelineID][]index{}
	h.unprotected = map[TimelineID][]Base{}
	for _, t := range timelines {
		indexes, err := a.indexes(ctx, t.ID) // before the segments, so that none is newer than they are
		if err != nil {
			return h, err
		}
		c, err := a.Contents(ctx, t)
		if err != nil {
			return h, err
		}
		h.indexes[t.ID] = slices.DeleteFunc(indexes, func(x index) bool { return strings.HasSuffix(x.name, ".tmp") })
		protected := a.SinceProtected(c)
		h.timelines, h.documents[t.ID] = append(h.timelines, protected), t
		h.unprotected[t.ID] = c.Without(marksIn(protected.Bases), nil).Bases
	}
	h.nodes, err = NodeFolder{a}.listAll(ctx)
	return h, err
}

// timeline returns nil if the archive doesn't have it.
func (h holdings) timeline(id TimelineID) *Contents {
	if i := slices.IndexFunc(h.timelines, func(c *Contents) bool { return c.Timeline.ID == id }); i >= 0 {
		return h.timelines[i]
	}
	return nil
}

func (h holdings) bases() (all []Base) {
	for _, c := range h.timelines {
		all = append(all, c.Bases...)
	}
	return all
}

// copyLine is what a run adds to a timeline.
type copyLine struct {
	document       Timeline
	source, target *Contents // target is nil if the copy doesn't have the timeline
	bases          []Base    // ascending
	segments       []Segment // ascending
	// suspects are the copy's segments that can't be those of the source, by their size.
	suspects map[segment.Name]Segment
	idle     []Mark
	indexes  []index
	notKept  []Hole // revisions that the rules leave out
}

// held returns what the copy has of the timeline.
func (l *copyLine) held() *Contents { return cmp.Or(l.target, &Contents{}) }

// choose finds the objects to add.
func (c *Copy) choose(source, target holdings) {
	c.firstStored = map[Mark]time.Time{}
	for _, b := range source.bases() {
		c.firstStored[b.Mark] = b.Stored
	}
	plans := c.planTogether(source, target)
	for _, from := range source.timelines {
		id := from.Timeline.ID
		plan := cmp.Or(plans[id], &Pruning{})
		l := &copyLine{document: source.documents[id], source: from, target: target.timeline(id), notKept: plan.Holes}
		c.cluster = from.Timeline.Identity
		c.leaveOutUnprotected(l, source.unprotected[id])
		if plan.Whole {
			c.Report.NotKept += len(from.Bases) + len(from.Segments)
			continue
		}
		c.chooseBases(l, plan)
		c.chooseSegments(l, plan)
		c.chooseOthers(l, plan, source.indexes[id], target.indexes[id])
		c.noteDamage(l)
		c.lines = append(c.lines, l)
	}
	held := map[string]bool{}
	for _, o := range target.nodes {
		held[o.String()] = o.Size > 0
	}
	for _, o := range source.nodes {
		if !held[o.String()] {
			c.nodes = append(c.nodes, o)
			c.Report.Missing.add(nodeKind, o.Size)
		}
	}
}

// planTogether returns what the copy's rules would delete if it had all of the source.
func (c *Copy) planTogether(source, target holdings) map[TimelineID]*Pruning {
	if c.keep.IsZero() {
		return nil
	}
	joined := map[TimelineID]*Contents{}
	for _, held := range target.timelines {
		joined[held.Timeline.ID] = held
	}
	for _, from := range source.timelines {
		joined[from.Timeline.ID] = c.together(from, cmp.Or(joined[from.Timeline.ID], &Contents{}))
	}
	var timelines []Timeline
	for _, both := range joined {
		timelines = append(timelines, both.Timeline)
	}
	slices.SortFunc(timelines, func(a, b Timeline) int { return cmp.Or(a.Opened.Compare(b.Opened), cmp.Compare(a.ID, b.ID)) })
	var all []*Contents
	for _, t := range parentsFirst(timelines) {
		all = append(all, joined[t.ID])
	}
	plans := map[TimelineID]*Pruning{}
	for _, p := range PlanPruning(all, c.keep, c.options.Now) {
		plans[p.Timeline] = p
	}
	return plans
}

// together returns the objects that a timeline has in the source or in the copy.
func (c *Copy) together(from, held *Contents) *Contents {
	both := from.Without(nil, nil)
	for i := range both.Bases {
		both.Bases[i].Sealed = both.Bases[i].Sealed || c.Report.NewKeys
	}
	bases, segments := marksOf(from.Bases), namesOf(from.Segments)
	both.Bases = append(both.Bases, slices.DeleteFunc(slices.Clone(held.Bases), func(b Base) bool { return bases[b.Mark] })...)
	both.Segments = append(both.Segments, slices.DeleteFunc(slices.Clone(held.Segments), func(s Segment) bool { return segments[s.Name].Size > 0 })...)
	both.Pruned = nil
	both.order()
	return both
}

func marksOf(bases []Base) map[Mark]bool {
	marks := make(map[Mark]bool, len(bases))
	for _, b := range bases {
		marks[b.Mark] = true
	}
	return marks
}

func namesOf(segments []Segment) map[segment.Name]Segment {
	names := make(map[segment.Name]Segment, len(segments))
	for _, s := range segments {
		names[s.Name] = s
	}
	return names
}

// leaveOutUnprotected reports the bases of a timeline that are not read, unless the copy has them or has pruned them.
func (c *Copy) leaveOutUnprotected(l *copyLine, bases []Base) {
	held := marksOf(l.held().Bases)
	for _, b := range bases {
		if !held[b.Mark] && !touches(l.held().Pruned, b.Info.Last, b.Info.Last) {
			c.leaveOut(c.from.key(l.document.ID, b.name("base")), errUnprotected)
		}
	}
}

// touches reports whether a hole has one of some revisions.
func touches(holes []Hole, first, last segment.Revision) bool {
	return slices.ContainsFunc(holes, func(h Hole) bool { return h.First <= last && first <= h.Last })
}

func (c *Copy) chooseBases(l *copyLine, plan *Pruning) {
	held, goes := marksOf(l.held().Bases), marksOf(plan.Bases)
	for _, b := range l.source.Bases {
		switch {
		case held[b.Mark]:
		case goes[b.Mark] || touches(l.held().Pruned, b.Info.Last, b.Info.Last):
			c.Report.NotKept++
		case b.Refused != nil:
			c.leaveOut(c.from.key(l.document.ID, b.name("base")), b.Refused)
		case slices.Contains(l.held().coldBases, b.Mark):
		default:
			l.bases = append(l.bases, b)
			c.Report.Missing.add(baseKind, b.Info.StoredSize)
		}
	}
}

// chooseSegments leaves out those with pruned revisions. It also leaves out the ones after them up to the next base, whose
// history has their revisions: pruning has deleted them without a record.
func (c *Copy) chooseSegments(l *copyLine, plan *Pruning) {
	held, goes := namesOf(slices.Concat(l.held().Segments, l.held().cut)), namesOf(plan.Segments)
	bases, sound := slices.Concat(l.held().Bases, l.bases), namesOf(l.held().Segments)
	l.suspects = map[segment.Name]Segment{}
	pruned := false
	for _, s := range l.source.Segments {
		own, has := held[s.Name]
		continues := func(b Base) bool { return s.First-1 <= b.Info.Last && b.Info.Last < s.Last }
		afterPruned := pruned && !slices.ContainsFunc(bases, continues)
		pruned = !has && (afterPruned || touches(l.held().Pruned, s.Last, s.Last))
		_, unwanted := goes[s.Name]
		fits := sound[s.Name].Size > 0 && c.couldBeCopyOf(own, s)
		switch {
		case has && (unwanted || fits):
			continue
		case has:
			l.suspects[s.Name] = own
		case pruned || unwanted:
			c.Report.NotKept++
			continue
		}
		l.segments = append(l.segments, s)
		c.Report.Missing.add(segmentKind, s.Size)
	}
}

// couldBeCopyOf reports whether the size of the copy's segment fits the source's.
func (c *Copy) couldBeCopyOf(own, original Segment) bool {
	if c.Report.NewKeys {
		return own.Size >= minSegment
	}
	return own.Size == original.Size
}

// chooseOthers takes the idle notes and indexes from the first kept change on.
func (c *Copy) chooseOthers(l *copyLine, plan *Pruning, indexes, heldIndexes []index) {
	first := segment.Revision(math.MaxInt64)
	for _, s := range slices.Concat(l.held().Segments, l.segments) {
		first = min(first, s.First)
	}
	newest := segment.Revision(0)
	for _, b := range slices.Concat(l.held().Bases, l.bases) {
		newest = max(newest, b.Info.Last)
	}
	held := map[Mark]bool{}
	for _, m := range l.held().Idle {
		held[m] = true
	}
	for _, m := range slices.Concat(l.source.Idle, l.source.Unsigned) {
		kept := m.Revision >= max(min(first-1, newest), plan.Window) && !touches(l.held().Pruned, m.Revision, m.Revision)
		if kept && !held[m] {
			l.idle = append(l.idle, m)
			c.Report.Missing.add(otherKind, 0)
		}
	}
	names := map[string]bool{}
	for _, x := range heldIndexes {
		names[strings.TrimSuffix(x.name, ageSuffix)] = true
	}
	for _, x := range indexes {
		early := !c.from.keys.ProtectedSince.IsZero() && x.at.Before(c.from.keys.ProtectedSince)
		kept := x.Last >= first && x.Last > plan.Window && !early
		if kept && !names[strings.TrimSuffix(x.name, ageSuffix)] {
			l.indexes = append(l.indexes, x)
			c.Report.Missing.add(otherKind, x.size)
		}
	}
}

// noteDamage reports the objects of a timeline that the source lists as damaged.
func (c *Copy) noteDamage(l *copyLine) {
	note := func(object string, held, cold bool, last segment.Revision) {
		switch key := c.from.key(l.document.ID, object); {
		case held && cold, !held && touches(l.held().Pruned, last, last):
		case held:
			c.Report.Spared = append(c.Report.Spared, key)
		case cold:
			c.leaveOut(key, ErrCold)
		default:
			c.leaveOut(key, errors.New("it is damaged or incomplete"))
		}
	}
	if damage := l.document.Damage; damage != nil {
		note(timelineObject, l.target != nil && !isDamage(l.target.Timeline.Damage), errors.Is(damage, ErrCold), 0)
	}
	bases, segments := slices.Concat(marksIn(l.held().Bases), l.held().coldBases), namesOf(l.held().Segments)
	for _, m := range l.source.broken {
		note(m.name("base"), slices.Contains(bases, m), slices.Contains(l.source.coldBases, m), m.Revision)
	}
	for _, s := range l.source.cut {
		note(s.object(), segments[s.Name].Size > 0, false, s.Last)
	}
}

// recordGaps notes as pruned the revisions between the copy's spans that the source has pruned, or that the rules have left
// out. So they don't look lost. vanished means that the source has deleted objects since it was listed.
func (c *Copy) recordGaps(ctx context.Context, l *copyLine, after *Contents, vanished bool) (err error) {
	source := l.source
	if vanished {
		source, err = c.from.Contents(ctx, l.document)
		if err != nil {
			return err
		}
	}
	pruned := source.Pruned
	if vanished && len(source.Bases) == 0 { // a timeline that goes entirely gets no record
		pruned = []Hole{{First: 1, Last: math.MaxInt64 - 1, At: c.options.Now.UTC()}}
	}
	pruned = slices.Concat(outside(pruned, source.Spans()), l.notKept) // a forged record must not keep anything from being copied
	spans := after.Spans()
	if len(spans) == 0 {
		return nil
	}
	known := slices.Concat(spans, []Span{{Last: spans[0].First}, {First: spans[len(spans)-1].Last, Last: math.MaxInt64 - 1}})
	for _, h := range after.Pruned {
		known = append(known, Span{First: h.First, Last: h.Last})
	}
	gaps := outside(pruned, known)
	after.Pruned = append(after.Pruned, gaps...)
	return c.to.recordHoles(ctx, &Pruning{Timeline: l.document.ID, Holes: gaps})
}

// outside returns the parts of holes that are in none of the spans.
func outside(holes []Hole, spans []Span) []Hole {
	for _, span := range spans {
		var rest []Hole
		for _, h := range holes {
			if h.First < span.First {
				rest = append(rest, Hole{h.First, min(h.Last, span.First-1), h.At})
			}
			if h.Last > span.Last {
				rest = append(rest, Hole{max(h.First, span.Last+1), h.Last, h.At})
			}
		}
		holes = rest
	}
	return holes
}
