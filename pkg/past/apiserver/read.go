package apiserver

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"math"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// Range implements [past.Source].
func (s *Source) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	return func(yield func(past.KeyValue, error) bool) {
		if err := s.read(ctx, span, revision, false, func(kv past.KeyValue) bool { return yield(kv, nil) }); err != nil {
			yield(past.KeyValue{}, err)
		}
	}
}

// read passes the keys of a span to yield, until that returns false. among means that the caller asks for other types too.
func (s *Source) read(ctx context.Context, span past.Span, revision int64, among bool, yield func(past.KeyValue) bool) error {
	tables, several, err := s.within(span)
	if err == nil && several && len(tables) > 0 {
		revision, err = s.reachAll(ctx, tables, revision)
	}
	count, more := int64(0), true
	for _, t := range tables {
		if err != nil || !more {
			break
		}
		err = t.read(ctx, span, revision, several || among, func(kv past.KeyValue) bool {
			count++
			more = yield(kv) && count != span.Limit
			return more
		})
	}
	return err
}

// reachAll reads many types at a revision in parallel, and returns that revision. For 0, it uses the current revision.
func (s *Source) reachAll(ctx context.Context, tables []*table, revision int64) (_ int64, err error) {
	if revision == 0 {
		s.stale.Store(true)
		_, revision, err = s.Bounds(ctx)
		if err != nil {
			return 0, err
		}
	}
	return revision, eachJournal(ctx, tables, true, func(ctx context.Context, t *table) error {
		_, err := t.entries(ctx, below(t.folder), revision, true)
		return err
	})
}

// reach lets the journal know a revision.
func (t *table) reach(ctx context.Context, revision int64) error {
	if err := t.advance(ctx, revision); err != nil || t.journal.knows(revision) {
		return err
	}
	return t.sample(ctx, revision)
}

// read passes the keys of a span to yield, until that returns false.
func (t *table) read(ctx context.Context, span past.Span, revision int64, several bool, yield func(past.KeyValue) bool) (err error) {
	var found []entry
	t.mu.Lock()
	followed := t.journal != nil && revision > 0
	if followed {
		found, err = t.entries(ctx, span, revision, several)
	}
	t.mu.Unlock()
	if !followed {
		return t.readDirectly(ctx, span, revision, yield)
	}
	for size := 1; err == nil && len(found) > 0; size = len(found) { // many callers want only the first
		var kvs []past.KeyValue
		kvs, err = t.keyValues(ctx, found[:size], span.KeysOnly, several)
		found = found[size:]
		if slices.ContainsFunc(kvs, func(kv past.KeyValue) bool { return !yield(kv) }) {
			break
		}
	}
	return err
}

// entries returns the objects of a span at a revision, up to its Limit. It returns the nearest known ones if this type fails
// among several, or if a search for deletions asks for a revision that is forgotten.
func (t *table) entries(ctx context.Context, span past.Span, revision int64, several bool) ([]entry, error) {
	failure := t.learn(ctx, span, revision)
	found, err := t.journal.at(span, revision), failure
	if t.source.options.Deletions && errors.Is(failure, past.ErrForgotten) {
		err = t.listOldest(ctx)
	}
	if failure != nil {
		found = t.journal.nearest(span, revision)
	}
	return found[:min(len(found), int(cmp.Or(span.Limit, math.MaxInt32)))], t.tolerate(err, several)
}

// learn lets the journal know a span at a revision. One key needs no list of the others.
func (t *table) learn(ctx context.Context, span past.Span, revision int64) error {
	j := t.journal
	if !isKey(span) || revision > j.head {
		return t.reach(ctx, revision)
	}
	isKnown := func(e entry) bool { return e.until >= revision || e.settled && e.version == e.last() }
	if j.knows(revision) || slices.ContainsFunc(j.at(span, revision), isKnown) {
		return nil
	}
	all, err := t.collect(ctx, t.scopeOf(span), revision)
	if err == nil {
		j.see(span, revision, all)
	}
	return err
}

// keyValues leaves out the objects whose values can't be read, if this type fails among several.
func (t *table) keyValues(ctx context.Context, entries []entry, keysOnly, several bool) (kvs []past.KeyValue, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !keysOnly {
		if err := t.tolerate(t.fill(ctx, entries), several); err != nil {
			return nil, err
		}
	}
	for _, e := range entries {
		if keysOnly || e.value != nil {
			kvs = append(kvs, e.keyValue(keysOnly))
		}
	}
	return kvs, nil
}

// readDirectly is read for the present, and for a type without a journal. It keeps nothing.
func (t *table) readDirectly(ctx context.Context, span past.Span, revision int64, yield func(past.KeyValue) bool) error {
	part, seen, whole, size := t.scopeOf(span), 0, true, t.pageSize()
	if span.Limit == 1 && !isKey(span) && span.From == t.key(part) {
		size = 1
	}
	err := t.list(ctx, part, revision, !span.KeysOnly, size, func(page listing) bool {
		slices.SortFunc(page.objects, func(a, b sighting) int { return strings.Compare(a.key, b.key) }) // before 1.31, the watch cache has no order
		for _, s := range page.objects {
			if span.From <= s.key && s.key < span.End {
				seen++
				whole = whole && yield(t.keyValueOf(s, revision))
			}
		}
		return whole
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if seen == 0 && err == nil {
		t.noteAbsent(span)
	}
	return err
}

// noteAbsent notes if the present has changed, given that a span has no keys now.
func (t *table) noteAbsent(span past.Span) {
	if j := t.journal; j != nil && len(j.at(span, t.source.head.Load())) > 0 {
		t.source.stale.Store(true)
	}
}

// keyValueOf returns an object of a list at a revision, and notes if the present has changed.
func (t *table) keyValueOf(s sighting, revision int64) past.KeyValue {
	t.mu.Lock()
	defer t.mu.Unlock()
	kv := past.KeyValue{Key: s.key, Value: s.value, CreateRevision: s.revision, MayBeOlder: true, ModRevision: s.revision}
	if t.journal == nil {
		return kv
	}
	if revision == 0 && s.revision > t.source.head.Load() {
		t.source.stale.Store(true)
	}
	if l := t.journal.find(s); l != nil {
		kv.CreateRevision, kv.MayBeOlder = l.created(), !l.added
	}
	return kv
}
