package past

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// LongHistory is a number of revisions that are hard work to watch. For every 1000 that it sends, a member decodes all the rest,
// and applies no write meanwhile (syncWatchers in server/storage/mvcc/watchable_store.go).
const LongHistory = 30_000

// Live is a running etcd, read and written through one member.
type Live struct{ Client etcd.Keys }

// Bounds implements [Source].
func (l Live) Bounds(ctx context.Context) (floor, head int64, err error) { return l.Client.Bounds(ctx) }

// Range implements [Source].
func (l Live) Range(ctx context.Context, span Span, revision int64) iter.Seq2[KeyValue, error] {
	r := etcd.Range{From: span.From, End: span.End, Revision: revision, Limit: span.Limit, KeysOnly: span.KeysOnly}
	return func(yield func(KeyValue, error) bool) {
		for record, err := range etcd.ReadRange(ctx, l.Client, r, 0) {
			if err != nil {
				err = readError(revision, err)
			}
			if !yield(keyValue(record), err) {
				return
			}
		}
	}
}

// Newest implements [Source].
func (l Live) Newest(ctx context.Context, keys []string) (map[string]KeyValue, error) {
	return newest(ctx, l, keys)
}

// Changes implements [Source].
func (l Live) Changes(ctx context.Context, key string, from, to int64) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		for event, err := range etcd.ReadChanges(ctx, l.Client, key, from, to) {
			if compacted, is := errors.AsType[etcd.CompactedError](err); is {
				err = fmt.Errorf("%w: it was compacted at %d", ErrForgotten, compacted.Revision)
			} else if errors.Is(err, rpctypes.ErrCompacted) {
				err = readError(from, err)
			}
			if !yield(Change{KeyValue: keyValue(event.Record), Deleted: event.Deleted}, err) {
				return
			}
		}
	}
}

// Create is that of [etcd.Keys].
func (l Live) Create(ctx context.Context, kvs []etcd.KeyValue) (revision int64, err error) {
	return l.Client.Create(ctx, kvs)
}

// Rewrite is that of [etcd.Keys].
func (l Live) Rewrite(ctx context.Context, kv etcd.KeyValue, revision int64) error {
	return l.Client.Rewrite(ctx, kv, revision)
}

// Remove deletes a key, unless it has changed since kv was read.
func (l Live) Remove(ctx context.Context, kv KeyValue) error {
	return l.Client.Remove(ctx, kv.Key, kv.ModRevision)
}

func keyValue(r etcd.Record) KeyValue {
	return KeyValue{Key: r.Key, Value: r.Value, CreateRevision: r.CreateRevision, ModRevision: r.ModRevision, Lease: r.Lease}
}

// readError returns the error of a read at a revision.
func readError(revision int64, err error) error {
	if errors.Is(err, rpctypes.ErrCompacted) {
		return fmt.Errorf("%w: it was compacted beyond %d", ErrForgotten, revision)
	}
	if revision == 0 { // the newest
		return fmt.Errorf("read etcd: %w", err)
	}
	return fmt.Errorf("read etcd at revision %d: %w", revision, err)
}
