package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

// readValues reads objects, each at its own revision. One that didn't exist then was created while its namespace or its
// owner was being deleted.
func (l *Log) readValues(ctx context.Context, deletions []*deletion, revision func(*deletion) int64) error {
	deletions = slices.DeleteFunc(slices.Clone(deletions), func(d *deletion) bool { return transient(d.Object) })
	for guess := firstGuess; len(deletions) > 0; {
		chunk, read := nextChunk(deletions, guess), 0
		deletions = deletions[len(chunk):]
		wanted := make([]past.Version, len(chunk))
		for i, d := range chunk {
			wanted[i] = past.Version{Key: d.key, Revision: max(revision(d), l.From)}
		}
		values, err := past.GetAll(ctx, l.in.Then, wanted)
		if err != nil {
			return fmt.Errorf("read the deleted objects: %w", err)
		}
		for i, d := range chunk {
			if kv := values[i]; kv == nil || d.value.Key != "" && !isSameLife(*kv, d.value) {
				d.parent, d.owned, d.routine = nil, false, true
			} else if err := l.keep(d, *kv); err != nil {
				return err
			}
			read += len(d.value.Value)
		}
		guess = read / len(chunk)
	}
	return nil
}

// isSameLife reports whether two values of a key in one source are those of the same object.
func isSameLife(earlier, later past.KeyValue) bool {
	if later.CreateRevision == past.Unseen {
		return past.SameObject(earlier, later)
	}
	return earlier.CreateRevision == later.CreateRevision
}

// The limits of the values that are read together, so that little more than maxBytes is ever in memory.
const (
	chunkValues = 500
	chunkBytes  = 32 << 20
	firstGuess  = 256 << 10
)

// nextChunk returns the first deletions whose values fit in a chunk: at least one. guess stands for a size that is not known.
func nextChunk(deletions []*deletion, guess int) []*deletion {
	bytes := 0
	for i, d := range deletions {
		bytes += cmp.Or(d.size, len(d.value.Value), guess)
		if i == chunkValues || i > 0 && bytes > chunkBytes {
			return deletions[:i]
		}
	}
	return deletions
}

func (l *Log) keep(d *deletion, kv past.KeyValue) error {
	l.bytes += len(kv.Value) - len(d.value.Value)
	if l.bytes > maxBytes {
		return ErrTooMuch
	}
	d.value = kv
	d.meta, _ = registry.Metadata(kv.Value) // nil if it is encrypted
	if d.meta != nil {
		d.undoMark = apiwrite.UndoMark(d.meta.ManagedFields)
		d.meta.ManagedFields = nil // the largest part, and not needed
		if d.meta.DeletionTimestamp != nil {
			d.began = l.From // or earlier
		}
	}
	return nil
}

// compare adds what the source has at its end, and the running etcd hasn't or is deleting.
func (l *Log) compare(ctx context.Context) (err error) {
	now := l.in.Now
	l.compared = true
	_, l.seen, err = now.Bounds(ctx)
	if err != nil {
		return err
	}
	known := map[string]bool{}
	for _, d := range l.deletions {
		known[d.key] = known[d.key] || d.gone == 0
	}
	want := func(key string) bool {
		o, ok := l.parse(key)
		taken := known[key] || l.newer[key]
		return ok && !transient(o) && !taken
	}
	for lost, err := range past.GoneOrGoing(ctx, past.Join(l.in.Then, now, l.To), below(l.in.Prefix), l.To, l.seen, want) {
		if err != nil {
			return err
		}
		d := &deletion{key: lost.Key, began: l.To + 1, gone: l.To + 1}
		d.Object, _ = l.parse(lost.Key)
		if err := l.keep(d, lost.KeyValue); err != nil {
			return err
		}
		l.deletions = append(l.deletions, d)
	}
	return nil
}
