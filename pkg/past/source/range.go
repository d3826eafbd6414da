package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// openRange opens an archive, and returns its timelines between two moments. Whatever reads a range begins here. Then
// [part.bounds] chooses the bare changes, and [timeline.planRange] a base and the changes after it. The caller closes
// the lineage.
func (a archiveReader) openRange(ctx context.Context, from, to Moment) (*lineage, []part, error) {
	l, err := a.openLineage(ctx)
	if err != nil {
		return nil, nil, err
	}
	head, _ := l.end().Latest()
	if err := cmp.Or(checkUnits(int64(head), from, to), l.checkFirstRevision(from), l.checkEnd(from.at)); err != nil {
		return nil, nil, errors.Join(err, l.Close())
	}
	parts, err := l.parts(ctx, from, to)
	if err != nil {
		return nil, nil, errors.Join(err, l.Close())
	}
	return l, parts, nil
}

// part is a timeline of a period, with those of the period's ends that limit it.
type part struct {
	*store.Contents
	from, to Moment
	entry    *Break // nil for the first part
}

// parts returns the timelines of the history between two moments, oldest first, without segments that somebody else put
// there. A time limits every part, because any clock may have been wrong.
func (l *lineage) parts(ctx context.Context, from, to Moment) (parts []part, err error) {
	line := l.line
	if to.revision == 0 && (!to.hasTime() || to.at.After(ended(l.end()))) {
		if _, err := l.newest(); err != nil {
			return nil, err
		}
	}
	var ends [2]*store.Contents
	for i, m := range []Moment{from, to} {
		if own, others := l.having(func(c *store.Contents) bool { return hasRevision(c, m.revision) }); len(own)+len(others) > 0 {
			if ends[i], err = l.atRevision(ctx, m.revision); err != nil {
				return nil, err
			}
			if len(own) == 0 {
				return nil, l.several(fmt.Sprintf("the changes around revision %d", m.revision), append(others, l.end()))
			}
		}
	}
	first, last := max(slices.Index(line, ends[0]), 0), len(line)-1
	if ends[1] != nil {
		last = slices.Index(line, ends[1])
	}
	if first > last {
		return nil, &OrderError{From: from.revision, To: to.revision}
	}
	for i := first; i <= last; i++ {
		p := part{from: from, to: to}
		if i > first {
			p.entry = new(breakBetween(line[i-1], line[i]))
		}
		if ends[0] != nil && i > first {
			p.from = Moment{}
		}
		if ends[1] != nil && i < last {
			p.to = Moment{}
		}
		if err := l.checkDamage(ctx, line[i]); err != nil {
			return nil, err
		}
		if p.Contents, err = l.genuine(ctx, line[i]); err != nil {
			return nil, err
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// crossed reports whether the period has the break at which a part begins, and something is unknown or replaced there.
func (p part) crossed() bool {
	b := p.entry
	return b != nil && (b.Restored || b.After > b.Before) && !b.At.Before(p.from.at) && (!p.to.hasTime() || !b.At.After(p.to.at)) &&
		b.After >= p.from.revision && (p.to.revision == 0 || b.Restored && b.After <= p.to.revision || b.Before < p.to.revision)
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

// rangePlan leads to the end of a range, from the newest base before its start. If there is none, or a gap follows it, the
// base is the oldest that leads there.
type rangePlan struct {
	*archive.ReadPlan
	// first is the revision of the first change. It is 0 without a start, and for a time before the base.
	first  int64
	end    time.Time             // roughly
	begins func(store.Base) bool // reports whether a base is before the start
}

// planRange plans how to read a timeline between two moments. Without a start, the range is at least as long as usual.
func (t *timeline) planRange(ctx context.Context, from, to Moment, usual time.Duration) (*rangePlan, error) {
	plan, err := t.plan(ctx, to)
	if err = errors.Join(err, t.checkNewest(ctx, to)); err != nil {
		return nil, err
	}
	r := &rangePlan{first: from.revision, end: plan.Chain.Base.Time}
	if to.IsZero() {
		_, r.end = t.contents.Latest()
	}
	r.begins = func(b store.Base) bool {
		switch {
		case from.IsZero():
			return usual == 0 || b.Time.Before(r.end.Add(-usual))
		case from.hasTime():
			return b.Time.Before(from.at)
		}
		return int64(b.Info.Last) < from.revision
	}
	r.ReadPlan = t.reachBack(ctx, plan, r.begins)
	if from.hasTime() && r.begins(r.Chain.Base) {
		start, err := t.plan(ctx, from)
		if err != nil {
			return nil, err
		}
		r.first = int64(start.Revision) + 1
	}
	return r, nil
}

// reachBack returns the plan for the same revision from the newest base that begins accepts, or else from the oldest one
// that leads there.
func (t *timeline) reachBack(ctx context.Context, plan *archive.ReadPlan, begins func(store.Base) bool) *archive.ReadPlan {
	for contents := *t.contents; !begins(plan.Chain.Base); { // Without would copy all segments for each base
		contents.Bases = slices.DeleteFunc(slices.Clone(contents.Bases), func(b store.Base) bool { return b.Mark == plan.Chain.Base.Mark })
		older, err := archive.Plan(ctx, t.Archive, &contents, archive.When{Revision: plan.Revision})
		if err != nil || older.Chain.Base.Info.Last > plan.Chain.Base.Info.Last {
			break
		}
		plan = older
	}
	return plan
}

// OrderError means that a period would end before it starts.
type OrderError struct{ From, To int64 }

func (e *OrderError) Error() string {
	return fmt.Sprintf("the start, revision %d, is after the end, revision %d", e.From, e.To)
}
