package top

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Reader is a way to read a member: [GRPC] or [Etcdctl]. For a compacted revision, its errors are past.ErrForgotten.
type Reader interface {
	// floor returns the oldest revision that can be read.
	floor(ctx context.Context) (int64, error)
	// changes calls each, in order, for the changes of the revisions first to last.
	changes(ctx context.Context, first, last int64, each func(snapshot.Record)) error
	page(ctx context.Context, span past.Span, revision int64) (page, error)
}

var errPageTooLarge = errors.New("the page is too large")

// largestPage limits the memory for large values that follow small ones.
const largestPage = 16 << 20

// GRPC reads a member with its client.
type GRPC struct{ Client *etcd.Client }

func (g GRPC) floor(ctx context.Context) (int64, error) {
	compacted, err := g.Client.CompactRevision(ctx)
	return max(compacted, 1), err
}

func (g GRPC) page(ctx context.Context, span past.Span, revision int64) (page, error) {
	request := &pb.RangeRequest{Key: []byte(span.From), RangeEnd: []byte(span.End), Limit: span.Limit, Revision: revision, Serializable: true}
	most := largestPage
	if span.Limit == 1 {
		most = math.MaxInt32
	}
	answer, err := pb.NewKVClient(g.Client.Raw().ActiveConnection()).Range(ctx, request, grpc.MaxCallRecvMsgSize(most))
	switch {
	case errors.Is(err, rpctypes.ErrCompacted):
		return page{}, fmt.Errorf("%w: %d", past.ErrForgotten, revision)
	case status.Code(err) == codes.ResourceExhausted && span.Limit > 1:
		return page{}, errPageTooLarge
	case err != nil:
		return page{}, err
	}
	p := page{more: answer.More, count: answer.Count}
	for _, kv := range answer.Kvs {
		p.records = append(p.records, snapshot.Record{Revision: kv.ModRevision, Key: kv.Key, Value: kv.Value})
	}
	return p, nil
}

// largestAnswer limits the memory for changes that are not sent in fragments.
const largestAnswer = historyBytes

// changes asks for fragments only if an answer is too large without them. The time that a member needs to cut an answer
// grows with the square of the changes in a fragment (sendFragments in server/etcdserver/api/v3rpc/watch.go), and that is
// minutes if many Events have expired together.
func (g GRPC) changes(ctx context.Context, first, last int64, each func(snapshot.Record)) error {
	err := g.watch(ctx, first, last, false, func(r snapshot.Record) {
		first = r.Revision + 1 // an answer has whole revisions
		each(r)
	})
	if status.Code(err) == codes.ResourceExhausted {
		return g.watch(ctx, first, last, true, each)
	}
	return err
}

// watch needs no sign of progress, because every revision changes a key. It doesn't use clientv3's watch, which would
// join the fragments of a large answer in memory.
func (g GRPC) watch(ctx context.Context, first, last int64, fragments bool, each func(snapshot.Record)) error {
	most := largestAnswer
	if fragments {
		most = math.MaxInt32
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(g.Client.Raw().ActiveConnection()).Watch(ctx, grpc.MaxCallRecvMsgSize(most))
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
			return fmt.Errorf("%w: %d", past.ErrForgotten, first)
		case answer.Canceled && strings.Contains(answer.CancelReason, rpctypes.ErrPermissionDenied.Error()):
			return fmt.Errorf("%w: watch all keys", etcd.ErrPermission)
		case answer.Canceled:
			return fmt.Errorf("the member ended the watch: %s", answer.CancelReason)
		}
		for _, event := range answer.Events {
			if reached = event.Kv.ModRevision; reached > last {
				return nil
			}
			each(snapshot.Record{Revision: reached, Key: event.Kv.Key, Value: event.Kv.Value, Tombstone: event.Type == mvccpb.Event_DELETE})
		}
		if reached == last && !answer.Fragment {
			return nil
		}
	}
}

// Etcdctl reads a member with the etcdctl in its pod. It sees the changes only of keys that begin with a slash.
type Etcdctl struct{ Source past.Source }

func (e Etcdctl) floor(ctx context.Context) (int64, error) {
	floor, _, err := e.Source.Bounds(ctx)
	return floor, err
}

func (e Etcdctl) page(ctx context.Context, span past.Span, revision int64) (p page, err error) {
	for kv, err := range e.Source.Range(ctx, span, revision) {
		if err != nil {
			return page{}, err
		}
		p.records = append(p.records, snapshot.Record{Revision: kv.ModRevision, Key: []byte(kv.Key), Value: kv.Value})
	}
	p.more = int64(len(p.records)) == span.Limit
	return p, nil
}

func (e Etcdctl) changes(ctx context.Context, first, last int64, each func(snapshot.Record)) error {
	for change, err := range e.Source.Changes(ctx, "/", first, last) {
		if err != nil {
			return err
		}
		each(snapshot.Record{Revision: change.ModRevision, Key: []byte(change.Key), Value: change.Value, Tombstone: change.Deleted})
	}
	return nil
}
