package apiserver

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// Ahead returns how far the API server's clock is ahead of this machine's. It is 0 if they agree as far as the headers of
// its answers show, which have whole seconds.
func (s *Source) Ahead() time.Duration {
	if ahead := time.Duration(s.ahead.Load()); ahead > 0 || ahead < -2*time.Second {
		return ahead
	}
	return 0
}

// write is what a change shows of the time.
type write struct {
	revision  int64
	notBefore int64  // the latest time in the object, in seconds since 1970
	exact     bool   // this write has left that time
	deleted   string // the key of an object whose deletion begins, unless a controller has it
}

// Bracket finds a time without the control plane's Leases, by the times in the objects themselves.
func (s *Source) Bracket(ctx context.Context, at time.Time) (past.Bracket, error) {
	writes, err := s.writes(ctx)
	if err != nil {
		return past.Bracket{}, err
	}
	floor := s.floor.Load()
	b := past.Bracket{Latest: s.head.Load(), Covered: floor == 1}
	var undated []write
	clock := int64(0)
	for _, w := range writes {
		if w.revision > b.Latest {
			break
		}
		if w.notBefore > 0 && !time.Unix(w.notBefore, 0).Before(at) {
			b.Latest = w.revision - 1
			break
		}
		plausible := w.exact && w.notBefore >= clock-1 // an undelete in etcd writes old times
		clock = max(clock, w.notBefore)
		switch {
		case w.revision <= floor:
		case plausible && !time.Unix(w.notBefore+1, 0).After(at): // a time is cut to whole seconds
			b.Covered, undated = true, nil
		default:
			undated = append(undated, w)
		}
	}
	b.Earliest = b.Latest
	for _, w := range slices.Backward(undated) {
		b.Earliest = min(w.revision-1, b.Latest)
		if w.deleted != "" {
			b.Deleted = append(b.Deleted, w.deleted)
		}
	}
	return b, nil
}

// writes returns the known changes in order.
func (s *Source) writes(ctx context.Context) (writes []write, err error) {
	tables, span, only := followed(s.all()), below(Prefix), s.options.Only.Name != ""
	if only {
		span = below(s.reference.key(s.reference.scope))
	}
	if err := s.complete(ctx, tables, span, !only, stretch{0, s.head.Load()}); err != nil {
		return nil, err
	}
	for t := range journalsOf(tables) {
		for l := range t.journal.in(span) {
			writes = append(writes, l.writes(t.start())...)
		}
	}
	renewals, err := s.renewalsAt(ctx, s.compacted.Load())
	for _, kv := range renewals { // all of etcd's own history is later
		if renewed, ok := past.RenewedAt(kv.Value); ok {
			writes = append(writes, write{revision: s.compacted.Load(), notBefore: renewed.Unix()})
		}
	}
	slices.SortStableFunc(writes, func(a, b write) int { return cmp.Compare(a.revision, b.revision) })
	return writes, err
}

// writes returns the changes of an object whose type is known after start. Not every write leaves a time, so a version has
// its own only if it has created the object, or if the one just before it has an earlier time.
func (l *life) writes(start int64) (writes []write) {
	for i, v := range l.versions {
		w := write{revision: v.revision, notBefore: v.written, exact: v.linked}
		if i > 0 {
			before := l.versions[i-1]
			w.exact = before.written > 0 && v.written > before.written && before.until == v.revision-1
		}
		if !v.opening || v.written > 0 {
			writes = append(writes, w)
		}
	}
	if l.gone > 0 {
		writes = append(writes, write{revision: l.gone, notBefore: l.last().written})
	}
	for i, w := range writes {
		if w.revision == l.began() && w.revision > start && !l.last().controlled {
			writes[i].deleted = l.key
		}
	}
	return writes
}
