package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// One response of a watch has up to 1,000 revisions, which may be gigabytes. etcd can cut it into fragments, but its time
// for that grows with the square of the events in a fragment (sendFragments in server/etcdserver/api/v3rpc/watch.go): a
// deletion of 100,000 keys takes minutes. So we ask for fragments only if a response is too large, and not because of
// deletions.
const (
	usualResponse   = 16 << 20
	largestResponse = 256 << 20
	perDeletedKey   = 512 // bytes; with longer keys, a fragment has few events

	// piece is how much of a response is decoded at once. Decoded, a small event is several times as large.
	piece = 1 << 20

	// longestSilence is how long a member that answers reads may take for a large response.
	longestSilence = 5 * time.Minute
)

var (
	errTooLarge = errors.New("a response is too large")
	errSilent   = errors.New("the watch has been silent")
	errCaughtUp = errors.New("the large responses have been read")
)

// delivery is how a watch gets its responses. The zero value is the usual way.
type delivery struct {
	extra     int // bytes beyond usualResponse that a response may have
	fragments bool
}

func (d delivery) isUsual() bool { return d == delivery{} }

// limit returns the size of the largest response that is accepted.
func (d delivery) limit() int {
	if d.fragments { // etcd doesn't cut what it has found before it confirms the watch
		return math.MaxInt32
	}
	return usualResponse + d.extra
}

// larger returns the way to try after a response from a revision on was too large.
func (d delivery) larger(ctx context.Context, client *etcd.Client, from segment.Revision, timeout time.Duration) delivery {
	deleted, err := deletedSince(ctx, client, max(from-1, 1), timeout)
	if err != nil { // it may be compacted
		deleted, err = deletedSince(ctx, client, from, timeout)
	}
	extra := int(min(deleted*perDeletedKey, largestResponse-usualResponse))
	if err != nil || extra < d.extra+piece {
		return delivery{fragments: true}
	}
	return delivery{extra: extra}
}

// deletedSince returns by how much the number of keys has fallen. Counting reads only etcd's index.
func deletedSince(ctx context.Context, client *etcd.Client, revision segment.Revision, timeout time.Duration) (int64, error) {
	var counts [2]int64
	for i, at := range []segment.Revision{revision, 0} {
		one, cancel := context.WithTimeout(ctx, timeout)
		answer, err := client.Raw().Get(one, "\x00", clientv3.WithFromKey(), clientv3.WithCountOnly(), clientv3.WithSerializable(), clientv3.WithRev(int64(at)))
		cancel()
		if err != nil {
			return 0, err
		}
		counts[i] = answer.Count
	}
	return counts[0] - counts[1], nil
}

// rawCodec receives a message as its bytes.
type rawCodec struct{ encoding.CodecV2 }

func (c rawCodec) Unmarshal(data mem.BufferSlice, v any) error {
	message, ok := v.(*[]byte)
	if !ok {
		return c.CodecV2.Unmarshal(data, v)
	}
	*message = data.Materialize()
	return nil
}

// eventsField is that of a WatchResponse (api/etcdserverpb/rpc.proto).
const eventsField protowire.Number = 11

// pieces decodes a response as fragments, each of which has events if the response has any.
func pieces(message []byte) iter.Seq2[*pb.WatchResponse, error] {
	return func(yield func(*pb.WatchResponse, error) bool) {
		fragment := false // of the whole response
		for last := false; !last; {
			end := endOfPiece(message)
			r := &pb.WatchResponse{}
			if err := proto.Unmarshal(message[:end], r); err != nil {
				yield(nil, fmt.Errorf("decode a response: %w", err))
				return
			}
			message, last, fragment = message[end:], end == len(message), fragment || r.Fragment
			r.Fragment = fragment || !last
			if !yield(r, nil) {
				return
			}
		}
	}
}

// endOfPiece returns where the first event after a piece begins, or else the length of the message.
func endOfPiece(message []byte) (end int) {
	for end < len(message) {
		number, _, size := protowire.ConsumeField(message[end:])
		if size < 0 {
			return len(message) // decoding reports it
		}
		if number == eventsField && end >= piece {
			return end
		}
		end += size
	}
	return end
}

// sizeOf returns at least the bytes that a change has in a response.
func sizeOf(c segment.Change) (size int) {
	const framing = 24 // with the revision, which the record of a deletion lacks
	for _, event := range c.Events {
		size += len(event.Record) + framing
	}
	return size
}
