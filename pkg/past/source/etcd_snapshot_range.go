package source

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// A large member gives only a few keys at a time. That is always safe, so a snapshot that fails only costs time here.

const (
	// shortRange is how many keys are read before the rest of a range is counted.
	shortRange = 45
	// indexPerSnapshot is how many times as long it takes to fetch a snapshot as to list its keys.
	indexPerSnapshot = 8
)

// Range implements [past.Source]. The newest revision is always read from the member.
func (s *Spared) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	if revision == 0 {
		return s.Live.Range(ctx, span, 0)
	}
	return func(yield func(past.KeyValue, error) bool) {
		rest, kept := span, s.copyForKeys(ctx, revision, 0, span.KeysOnly)
		if kept == nil {
			rest, kept = s.beginRange(ctx, span, revision, yield)
		}
		if kept != nil {
			defer kept.release(ctx) //nolint:errcheck // it was only read
			kept.records.Load().Range(ctx, rest, revision)(yield)
		}
	}
}

// beginRange yields a span from the member, unless it turns out to be long. It then returns the rest, and a snapshot that has it.
func (s *Spared) beginRange(ctx context.Context, span past.Span, revision int64, yield func(past.KeyValue, error) bool) (past.Span, *memberCopy) {
	read := int64(0)
	for kv, err := range s.Live.Range(ctx, span, revision) {
		if read == shortRange && err == nil {
			rest := span
			rest.From, rest.Limit = kv.Key, max(span.Limit-read, 0)
			if kept := s.copyForKeys(ctx, revision, s.count(ctx, rest, revision), span.KeysOnly); kept != nil {
				return rest, kept
			}
		}
		if !yield(kv, err) {
			break
		}
		read++
	}
	s.asked.Add(min(read, shortRange))
	return past.Span{}, nil
}

// snapshotKeys is [etcd.Client.SnapshotKeys], for a member that may have no client.
func (s *Spared) snapshotKeys(ctx context.Context, keysOnly bool) int64 {
	if s.download.Client == nil {
		return math.MaxInt64
	}
	return s.download.Client.SnapshotKeys(ctx, keysOnly)
}

// count returns the number of keys in a span, or 0 if it doesn't matter or can't be read.
func (s *Spared) count(ctx context.Context, span past.Span, revision int64) int64 {
	if s.snapshotKeys(ctx, span.KeysOnly) == math.MaxInt64 {
		return 0
	}
	batch, err := s.Client.Get(ctx, etcd.Range{From: span.From, End: span.End, Revision: revision, Limit: 1, KeysOnly: true, Serializable: true})
	if err != nil {
		return 0
	}
	if span.Limit > 0 {
		return min(batch.Count, span.Limit)
	}
	return batch.Count
}

// RangeMany keeps [past.RangeAll] fast.
func (s *Spared) RangeMany(ctx context.Context, queries []past.Query) ([][]past.KeyValue, error) {
	oldest, values := int64(math.MaxInt64), int64(0)
	for _, q := range queries {
		if q.Revision > 0 && !q.Guess {
			oldest, values = min(oldest, q.Revision), values+min(q.Limit, shortRange)
		}
	}
	if values == 0 {
		return s.Live.RangeMany(ctx, queries)
	}
	kept := s.copyForKeys(ctx, oldest, values, false)
	if kept == nil {
		return s.Live.RangeMany(ctx, queries)
	}
	defer kept.release(ctx) //nolint:errcheck // it was only read
	answers := make([][]past.KeyValue, len(queries))
	var others []past.Query
	var places []int
	for i, q := range queries {
		if !kept.has(q.Revision) {
			others, places = append(others, q), append(places, i)
			continue
		}
		answers[i] = []past.KeyValue{}
		for kv, err := range kept.records.Load().Range(ctx, q.Span, q.Revision) {
			if err != nil {
				return nil, fmt.Errorf("read etcd's snapshot: %w", err)
			}
			answers[i] = append(answers[i], kv)
		}
	}
	found, err := s.Live.RangeMany(ctx, others)
	for i, answer := range found {
		answers[places[i]] = answer
	}
	return answers, err
}

// Scan calls each for every key that begins with prefix, as it is now. It needs no quorum.
func (s *Spared) Scan(ctx context.Context, prefix string, each func(etcd.KeyValue)) error {
	span := past.Span{From: prefix, End: etcd.Prefix(prefix).End}
	kept := s.copyForKeys(ctx, 0, s.count(ctx, span, 0), false)
	if kept == nil {
		return s.download.Client.Scan(ctx, prefix, 0, 0, func(kv etcd.KeyValue) bool { each(kv); return true })
	}
	for kv, err := range kept.records.Load().Range(ctx, span, 0) {
		if err != nil {
			return errors.Join(fmt.Errorf("read etcd's snapshot: %w", err), kept.release(ctx))
		}
		each(kv.Stored())
	}
	return kept.release(ctx)
}

// floor returns a revision before which the member has none. The caller holds the lock.
func (s *Spared) floor() int64 {
	if s.newest == nil {
		return 0
	}
	return s.newest.floor
}

// copyForKeys returns a snapshot whose records have a revision, or nil if some more keys are better read from the member. For
// revision 0, it is a new one.
func (s *Spared) copyForKeys(ctx context.Context, revision, keys int64, keysOnly bool) *memberCopy {
	worth := int64(math.MaxInt64)
	if keys > 0 {
		worth = s.snapshotKeys(ctx, keysOnly)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	asked := s.asked.Add(keys)
	switch c := s.newest; {
	case c.has(revision):
		if c.records.Load() == nil && asked < worth/indexPerSnapshot {
			return nil
		}
	case asked < worth, revision > 0 && revision < s.floor():
		return nil
	case s.take(ctx) != nil, revision > 0 && !s.newest.has(revision):
		return nil
	}
	if s.newest.records.Load() == nil {
		records, err := past.OpenDatabase(ctx, s.newest.file, s.newest.file.Size())
		if err != nil {
			return nil
		}
		s.newest.records.Store(records)
	}
	return s.newest.use()
}
