package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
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
	ctx, cancel := context.WithTimeout(ctx, longestSilence) // it is read with a watch
	defer cancel()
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
	return newest(ctx, l, keys)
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
	return watchChanges(ctx, l, key, from, to)
}

// watch implements [watcher].
func (l Live) watch(ctx context.Context, request watchRequest, each func(watchAnswer) bool) error {
	stream := clientv3.NewWatcher(l.Raw()) // on a shared stream, progress depends on the other watches
	defer func() { _ = stream.Close() }()
	options := []clientv3.OpOption{clientv3.WithRev(request.from)}
	if isPrefix(request.key) {
		options = append(options, clientv3.WithPrefix())
	}
	answers := stream.Watch(ctx, request.key, options...)
	ask := time.NewTimer(request.askAfter)
	defer ask.Stop()
	for {
		select {
		case <-ask.C:
			if err := stream.RequestProgress(ctx); err != nil {
				return fmt.Errorf("watch %s: %w", request.key, err)
			}
			ask.Reset(askEvery)
		case response, open := <-answers:
			if err := response.Err(); response.CompactRevision == 0 && (err != nil || !open) {
				return forgotten(request.from, cmp.Or(err, ctx.Err(), errors.New("the watch ended")))
			}
			answer := watchAnswer{revision: response.Header.GetRevision(), compacted: response.CompactRevision}
			for _, event := range response.Events {
				answer.changes = append(answer.changes, Change{KeyValue: keyValue(event.Kv), Deleted: event.Type == clientv3.EventTypeDelete})
			}
			if !each(answer) {
				return nil
			}
		}
	}
}
