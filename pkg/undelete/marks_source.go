package undelete

import (
	"context"
	"iter"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// Range implements [past.Source].
func (s *markSource) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	return func(yield func(past.KeyValue, error) bool) {
		for kv, err := range s.Source.Range(ctx, span, revision) {
			if !yield(s.show(ctx, kv), err) {
				return
			}
		}
	}
}

// Changes implements [past.Source].
func (s *markSource) Changes(ctx context.Context, key string, from, to int64) iter.Seq2[past.Change, error] {
	return func(yield func(past.Change, error) bool) {
		for change, err := range s.Source.Changes(ctx, key, from, to) {
			change.KeyValue = s.show(ctx, change.KeyValue)
			if !yield(change, err) {
				return
			}
		}
	}
}

// Newest implements [past.Source].
func (s *markSource) Newest(ctx context.Context, keys []string) (map[string]past.KeyValue, error) {
	found, err := s.Source.Newest(ctx, keys)
	for key, kv := range found {
		found[key] = s.show(ctx, kv)
	}
	return found, err
}

// GetMany keeps [past.GetAll] fast.
func (s *markSource) GetMany(ctx context.Context, wanted []past.Version) ([]*past.KeyValue, error) {
	found, err := past.GetAll(ctx, s.Source, wanted)
	for i, kv := range found {
		if kv != nil {
			found[i] = new(s.show(ctx, *kv))
		}
	}
	return found, err
}
