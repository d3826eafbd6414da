package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Live is a running etcd, read and written through one member.
type Live struct{ *etcd.Client }

// The number of keys in one request. A value can be up to 1.5 MiB, so the first page is small. The size of its values
// shows how many keys fit in a next page of about pageBytes.
const (
	firstPage    = 10
	page         = 500
	pageKeysOnly = 10_000
	pageBytes    = 8 << 20
)

// Bounds implements [Source].
func (l Live) Bounds(ctx context.Context) (floor, head int64, err error) {
	answer, err := l.Raw().Get(ctx, "\x00", clientv3.WithCountOnly())
	if err != nil {
		return 0, 0, fmt.Errorf("read etcd's revision: %w", err)
	}
	floor, err = l.CompactRevision(ctx)
	return max(floor, 1), answer.Header.Revision, err
}

// Range implements [Source].
func (l Live) Range(ctx context.Context, span Span, revision int64) iter.Seq2[KeyValue, error] {
	return func(yield func(KeyValue, error) bool) {
		options := []clientv3.OpOption{clientv3.WithRange(span.End), clientv3.WithRev(revision)}
		limit := int64(firstPage)
		if span.KeysOnly {
			options, limit = append(options, clientv3.WithKeysOnly()), pageKeysOnly
		}
		for from, sent := span.From, int64(0); ; {
			if span.Limit > 0 {
				limit = min(limit, span.Limit-sent)
			}
			answer, err := l.Raw().Get(ctx, from, append(options, clientv3.WithLimit(limit))...)
			if err != nil {
				yield(KeyValue{}, forgotten(revision, err))
				return
			}
			bytes := 1
			for _, kv := range answer.Kvs {
				if !yield(keyValue(kv), nil) {
					return
				}
				from = string(kv.Key) + "\x00"
				bytes += len(kv.Value)
			}
			sent += int64(len(answer.Kvs))
			if !answer.More || sent == span.Limit {
				return
			}
			if !span.KeysOnly {
				limit = int64(min(page, max(1, len(answer.Kvs)*pageBytes/bytes)))
			}
		}
	}
}

// together is how many keys are read in one transaction: etcd's default limit is 128 operations.
const together = 100

// Newest implements [Source].
func (l Live) Newest(ctx context.Context, keys []string) (map[string]KeyValue, error) {
	found := map[string]KeyValue{}
	for chunk := range slices.Chunk(keys, together) {
		gets := make([]clientv3.Op, len(chunk))
		for i, key := range chunk {
			gets[i] = clientv3.OpGet(key)
		}
		answer, err := l.Raw().Txn(ctx).Then(gets...).Commit()
		if err != nil {
			return nil, fmt.Errorf("read %d keys: %w", len(chunk), err)
		}
		for _, response := range answer.Responses {
			for _, kv := range response.GetResponseRange().Kvs {
				found[string(kv.Key)] = keyValue(kv)
			}
		}
	}
	return found, nil
}

func keyValue(kv *mvccpb.KeyValue) KeyValue {
	return KeyValue{string(kv.Key), kv.Value, kv.CreateRevision, kv.ModRevision, kv.Lease, nil}
}

func forgotten(revision int64, err error) error {
	if errors.Is(err, rpctypes.ErrCompacted) {
		return fmt.Errorf("%w: it was compacted beyond %d", ErrForgotten, revision)
	}
	return fmt.Errorf("read etcd at revision %d: %w", revision, err)
}

// Changes implements [Source].
func (l Live) Changes(ctx context.Context, key string, from, to int64) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		if from > to {
			return
		}
		ended, err := newEnd(ctx, l, key, from, to)
		if err != nil {
			yield(Change{}, err)
			return
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		options := []clientv3.OpOption{clientv3.WithRev(from)}
		if ended.many {
			options = append(options, clientv3.WithPrefix())
		}
		answers := l.Raw().Watch(ctx, key, options...)
		again := time.NewTicker(50 * time.Millisecond)
		defer again.Stop()
		for {
			if err := l.Raw().RequestProgress(ctx); err != nil {
				yield(Change{}, fmt.Errorf("watch %s: %w", key, err))
				return
			}
			select {
			case <-again.C:
			case answer, open := <-answers:
				if err := answer.Err(); err != nil || !open {
					yield(Change{}, forgotten(from, cmp.Or(err, ctx.Err(), errors.New("the watch ended"))))
					return
				}
				for _, event := range answer.Events {
					change := Change{KeyValue: keyValue(event.Kv), Deleted: event.Type == clientv3.EventTypeDelete}
					if change.ModRevision > to || !yield(change, nil) {
						return
					}
					ended.see(change)
				}
				if answer.IsProgressNotify() && answer.Header.Revision >= to && ended.reached() {
					return
				}
			}
		}
	}
}

// end recognizes the last event of a watch. Before 3.5.8 etcd may announce progress before it has sent all events (etcd
// issue 15220): it sends old ones every 100 ms. So a key that is absent both before and after may still have existed in
// between.
type end struct {
	many        bool      // several keys are watched
	first, last *KeyValue // the single watched key before and after; nil if it didn't exist
	seen        Change
	at          time.Time // time of the last event, or of the start of the watch
}

func newEnd(ctx context.Context, s Source, key string, from, to int64) (*end, error) {
	e := &end{many: strings.HasSuffix(key, "/"), at: time.Now()}
	if e.many {
		return e, nil
	}
	var err, lastErr error
	e.first, err = Get(ctx, s, key, from)
	e.last, lastErr = Get(ctx, s, key, to)
	return e, errors.Join(err, lastErr)
}

func (e *end) see(change Change) { e.seen, e.at = change, time.Now() }

// reached reports whether all changes have arrived. It is only valid after etcd has reported progress.
func (e *end) reached() bool {
	quiet := time.Since(e.at) > time.Second
	switch {
	case e.many:
		return quiet
	case e.last == nil:
		return e.seen.Deleted || e.seen.Key == "" && e.first == nil && quiet
	case e.first != nil && e.first.ModRevision == e.last.ModRevision:
		return true
	}
	return e.seen.ModRevision == e.last.ModRevision
}
