package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func (c *Client) watch(ctx context.Context, request watchRequest, each func(watchAnswer) bool) error {
	stream := clientv3.NewWatcher(c.raw) // on a shared stream, progress depends on the other watches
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
				return fmt.Errorf("read etcd at revision %d: %w", request.from, cmp.Or(err, ctx.Err(), errors.New("the watch ended")))
			}
			answer := watchAnswer{revision: response.Header.GetRevision(), compacted: response.CompactRevision}
			for _, event := range response.Events {
				answer.changes = append(answer.changes, Event{recordOf(event.Kv), event.Type == clientv3.EventTypeDelete})
			}
			if !each(answer) {
				return nil
			}
		}
	}
}

// wholeChangesBytes limits the memory for changes that are not sent in fragments.
const wholeChangesBytes = 32 << 20

// AllChanges implements [Keys]. It asks for fragments only if an answer is too large without them. The time that a member
// needs to cut an answer grows with the square of the changes in a fragment (sendFragments in
// server/etcdserver/api/v3rpc/watch.go), and that is minutes if many Events have expired together.
func (c *Client) AllChanges(ctx context.Context, first, last int64, each func(Event)) error {
	err := c.watchAll(ctx, first, last, false, func(event Event) {
		first = event.ModRevision + 1 // an answer has whole revisions
		each(event)
	})
	if status.Code(err) == codes.ResourceExhausted {
		return c.watchAll(ctx, first, last, true, each)
	}
	return err
}

// watchAll needs no sign of progress, because every revision changes a key. It doesn't use clientv3's watch, which would
// join the fragments of a large answer in memory.
func (c *Client) watchAll(ctx context.Context, first, last int64, fragments bool, each func(Event)) error {
	most := wholeChangesBytes
	if fragments {
		most = math.MaxInt32
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(c.raw.ActiveConnection()).Watch(ctx, grpc.MaxCallRecvMsgSize(most))
	if err != nil {
		return err
	}
	all := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: first, Fragment: fragments}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: all}}); err != nil && !errors.Is(err, io.EOF) {
		return err // after io.EOF, Recv has the reason
	}
	for reached := int64(0); ; {
		answer, err := stream.Recv()
		switch {
		case err != nil:
			return err
		case answer.CompactRevision > 0:
			return CompactedError{answer.CompactRevision}
		case answer.Canceled && strings.Contains(answer.CancelReason, rpctypes.ErrPermissionDenied.Error()):
			return fmt.Errorf("%w: watch all keys", ErrPermission)
		case answer.Canceled:
			return fmt.Errorf("the member ended the watch: %s", answer.CancelReason)
		}
		for _, event := range answer.Events {
			reached = event.Kv.ModRevision
			if reached > last {
				return nil
			}
			each(Event{recordOf(event.Kv), event.Type == mvccpb.Event_DELETE})
		}
		if reached == last && !answer.Fragment {
			return nil
		}
	}
}
