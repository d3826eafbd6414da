package source

import (
	"context"
	"iter"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// joined is two timelines as one source. All revisions of the later one that are read are above those of the earlier.
type joined struct {
	past.Source // the later one
	earlier     past.Source
	floor       int64 // of earlier
	last, first int64 // earlier is read up to last, and the later one from first on
	restored    bool  // as in [Break]
	// recorded is what both timelines of a recording cover. It is nil for a backup of etcd, and after a restore.
	recorded *past.Coverage
}

// Bounds implements [past.Source].
func (j *joined) Bounds(ctx context.Context) (floor, head int64, err error) {
	_, head, err = j.Source.Bounds(ctx)
	return j.floor, head, err
}

// Range implements [past.Source].
func (j *joined) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	if revision == 0 || revision >= j.first {
		return j.Source.Range(ctx, span, revision)
	}
	return j.earlier.Range(ctx, span, min(revision, j.last))
}

// Changes implements [past.Source].
func (j *joined) Changes(ctx context.Context, key string, from, to int64) iter.Seq2[past.Change, error] {
	return func(yield func(past.Change, error) bool) {
		var all []iter.Seq2[past.Change, error]
		if from <= j.last {
			all = append(all, j.earlier.Changes(ctx, key, from, min(to, j.last)))
		}
		if from <= j.first && j.first <= to && j.first > j.last {
			all = append(all, j.between(ctx, key))
		}
		if to > j.first {
			all = append(all, j.Source.Changes(ctx, key, max(from, j.first+1), to))
		}
		for _, changes := range all {
			for change, err := range changes {
				if !yield(change, err) || err != nil {
					return
				}
			}
		}
	}
}

// between yields the objects that came back or went away between the timelines, as changes of the first revision. What a
// restore has removed was not deleted: the user chose to lose it.
func (j *joined) between(ctx context.Context, key string) iter.Seq2[past.Change, error] {
	if j.recorded != nil {
		return j.recordedBetween(ctx, key)
	}
	span := past.Span{From: key, End: key + "\x00", KeysOnly: true}
	if n := len(key) - 1; n >= 0 && key[n] == '/' {
		span.End = key[:n] + "0"
	}
	return func(yield func(past.Change, error) bool) {
		before := map[string]int64{} // the sources have all keys in memory too
		for kv, err := range j.earlier.Range(ctx, span, j.last) {
			if err != nil {
				yield(past.Change{}, err)
				return
			}
			before[kv.Key] = kv.ModRevision
		}
		for kv, err := range j.Source.Range(ctx, span, j.first) {
			var back *past.KeyValue
			if err == nil && before[kv.Key] != kv.ModRevision {
				back, err = j.cameBack(ctx, kv.Key)
			}
			if err != nil {
				yield(past.Change{}, err)
				return
			}
			if delete(before, kv.Key); back != nil && !yield(past.Change{KeyValue: *back}, nil) {
				return
			}
		}
		for key := range before {
			if j.restored || !yield(past.Change{KeyValue: past.KeyValue{Key: key, ModRevision: j.first}, Deleted: true}, nil) {
				return
			}
		}
	}
}

// cameBack returns a key as if the first revision had created it, if it was gone or being deleted before. Otherwise it
// returns nil.
func (j *joined) cameBack(ctx context.Context, key string) (*past.KeyValue, error) {
	was, err := past.Get(ctx, j.earlier, key, j.last)
	if err != nil {
		return nil, err
	}
	if was != nil {
		if object, _ := registry.Metadata(was.Value); object == nil || object.DeletionTimestamp == nil || !j.restored {
			return nil, nil
		}
	}
	kv, err := past.Get(ctx, j.Source, key, j.first)
	if kv != nil {
		kv.CreateRevision, kv.ModRevision = j.first, j.first
	}
	return kv, err
}
