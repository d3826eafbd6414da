package etcd

import (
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
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// watch asks for no fragments. They save the member little memory, and its time to cut them grows with the square of the changes
// in each (sendFragments in server/etcdserver/api/v3rpc/watch.go). That is minutes if many Events have expired together.
func (c *Client) watch(ctx context.Context, request watchRequest, each func(watchAnswer) bool) error {
	for {
		from := request.from
		err := c.watchStream(ctx, request, func(answer watchAnswer) bool {
			if n := len(answer.changes); n > 0 {
				request.from = answer.changes[n-1].ModRevision + 1
			}
			return each(answer)
		})
		switch {
		case err == nil:
			return nil
		case status.Code(err) == codes.Unavailable && request.from > from: // a connection that has worked may come back
		default:
			return fmt.Errorf("read etcd at revision %d: %w", request.from, err)
		}
		if request.askAfter > 0 { // the caller would take the time of the failed watch for quiet of the next
			request.askAfter = max(request.askAfter, quietTime)
		}
	}
}

// watchStream is one watch on a stream of its own, because progress depends on all watches of a stream. Each answer that it
// passes on has whole revisions.
func (c *Client) watchStream(ctx context.Context, request watchRequest, each func(watchAnswer) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.openWatch(ctx, request)
	if err != nil {
		return err
	}
	if request.askAfter > 0 {
		go askForProgress(ctx, stream, request.askAfter)
	}
	for {
		response, err := stream.Recv()
		switch {
		case err != nil:
			return err
		case response.CompactRevision > 0:
			each(watchAnswer{compacted: response.CompactRevision})
			return nil
		case response.Canceled && strings.Contains(response.CancelReason, rpctypes.ErrPermissionDenied.Error()):
			return fmt.Errorf("%w: %w", ErrPermission, rpctypes.ErrPermissionDenied)
		case response.Canceled:
			return fmt.Errorf("the member ended the watch: %s", response.CancelReason)
		case response.Created:
			continue
		}
		changes := make([]Event, len(response.Events))
		for i, event := range response.Events {
			changes[i] = Event{recordOf(event.Kv), event.Type == mvccpb.Event_DELETE}
		}
		if !each(watchAnswer{changes: changes, revision: response.Header.GetRevision()}) {
			return nil
		}
	}
}

func (c *Client) openWatch(ctx context.Context, request watchRequest) (pb.Watch_WatchClient, error) {
	stream, err := pb.NewWatchClient(c.raw.ActiveConnection()).Watch(ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return nil, err
	}
	keys := Range{From: request.key}
	if isPrefix(request.key) {
		keys = Prefix(request.key)
	}
	create := &pb.WatchCreateRequest{Key: []byte(keys.start()), RangeEnd: []byte(keys.End), StartRevision: request.from}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil && !errors.Is(err, io.EOF) {
		return nil, err // after io.EOF, Recv has the reason
	}
	return stream, nil
}

// askForProgress asks after a pause, and then again and again, until the stream ends.
func askForProgress(ctx context.Context, stream pb.Watch_WatchClient, pause time.Duration) {
	ask := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}
	for deadline.Sleep(ctx, pause) == nil && stream.Send(ask) == nil {
		pause = askEvery
	}
}
