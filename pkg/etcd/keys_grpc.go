package etcd

import (
	"context"
	"errors"
	"fmt"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
)

func (r Range) request() *pb.RangeRequest {
	return &pb.RangeRequest{
		Key: []byte(r.start()), RangeEnd: []byte(r.End), Revision: r.Revision, Limit: r.Limit,
		KeysOnly: r.KeysOnly, CountOnly: r.countOnly, Serializable: r.Serializable,
	}
}

func (c *Client) get(ctx context.Context, r Range) (Batch, error) {
	answer, err := pb.NewKVClient(c.raw.ActiveConnection()).Range(ctx, r.request(), grpc.MaxCallRecvMsgSize(math.MaxInt32))
	return batchOf(answer), err
}

func (c *Client) getMany(ctx context.Context, ranges []Range) ([]Batch, error) {
	gets := make([]*pb.RequestOp, len(ranges))
	for i, r := range ranges {
		gets[i] = &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r.request()}}
	}
	answer, err := pb.NewKVClient(c.raw.ActiveConnection()).Txn(ctx, &pb.TxnRequest{Success: gets}, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return nil, err
	}
	batches := make([]Batch, len(ranges))
	for i, response := range answer.Responses {
		batches[i] = batchOf(response.GetResponseRange())
	}
	return batches, nil
}

func batchOf(answer *pb.RangeResponse) Batch {
	batch := Batch{More: answer.GetMore(), Count: answer.GetCount(), head: answer.GetHeader().GetRevision()}
	for _, kv := range answer.GetKvs() {
		batch.Records = append(batch.Records, recordOf(kv))
	}
	return batch
}

func recordOf(kv *mvccpb.KeyValue) Record {
	return Record{string(kv.Key), kv.Value, kv.CreateRevision, kv.ModRevision, kv.Lease, kv.Version}
}

// pageSize begins with few keys. Their size shows how many fit in the next answer.
func (c *Client) pageSize(last []Record) (keys int64) {
	if len(last) == 0 {
		return firstPageKeys
	}
	return min(pageKeys, keysIn(pageBytes, last))
}

// Bounds implements [Keys]. It takes one request as long as the floor that it has found last can still be read.
func (c *Client) Bounds(ctx context.Context) (floor, head int64, err error) {
	floor = max(c.floor.Load(), 1)
	head, err = c.headFrom(ctx, floor)
	findFloor := c.watchCompaction
	switch {
	case errors.Is(err, rpctypes.ErrFutureRev): // the member has other data now
		findFloor = c.CompactRevision
	case !errors.Is(err, rpctypes.ErrCompacted):
		return floor, head, err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		head, err = c.headFrom(ctx, 0)
		return err
	})
	group.Go(func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, longestSilence) // it is read with a watch
		defer cancel()
		floor, err = findFloor(ctx)
		return err
	})
	if err := group.Wait(); err != nil {
		return 0, 0, err
	}
	c.floor.Store(floor)
	return max(floor, 1), head, nil
}

// headFrom returns the newest revision, if another one can be read.
func (c *Client) headFrom(ctx context.Context, revision int64) (int64, error) {
	answer, err := c.raw.Get(ctx, "\x00", clientv3.WithCountOnly(), clientv3.WithRev(revision))
	if err != nil {
		return 0, fmt.Errorf("read etcd's revision: %w", err)
	}
	return answer.Header.Revision, nil
}

// compactKey is read to find a compaction. That works with any key.
const compactKey = "compact_rev_key"

// CompactRevision implements [Keys]. It needs no quorum.
func (c *Client) CompactRevision(ctx context.Context) (int64, error) {
	if _, _, err := c.ValueAt(ctx, compactKey, 1); !errors.Is(err, rpctypes.ErrCompacted) {
		return 0, err
	}
	return c.watchCompaction(ctx)
}

// watchCompaction returns the last compacted revision of a history that has one. etcd has no call for that, but returns it
// when it refuses a watch.
func (c *Client) watchCompaction(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for answer := range c.raw.Watch(ctx, compactKey, clientv3.WithRev(1)) {
		if answer.CompactRevision > 0 {
			return answer.CompactRevision, nil
		}
		if err := answer.Err(); err != nil {
			return 0, fmt.Errorf("read compact revision: %w", err)
		}
	}
	return 0, fmt.Errorf("read compact revision: %w", errors.Join(ctx.Err(), errors.New("the watch ended")))
}

// Create implements [Keys].
func (c *Client) Create(ctx context.Context, kvs []KeyValue) (revision int64, err error) {
	missing, puts := make([]clientv3.Cmp, len(kvs)), make([]clientv3.Op, len(kvs))
	for i, kv := range kvs {
		missing[i] = clientv3.Compare(clientv3.CreateRevision(kv.Key), "=", 0)
		puts[i] = clientv3.OpPut(kv.Key, string(kv.Value))
	}
	answer, err := c.raw.Txn(ctx).If(missing...).Then(puts...).Commit()
	switch {
	case errors.Is(err, rpctypes.ErrTooManyOps), errors.Is(err, rpctypes.ErrRequestTooLarge):
		return 0, fmt.Errorf("write %s: %w: %w", Count(len(kvs), "key"), ErrTooLarge, err)
	case err != nil:
		return 0, fmt.Errorf("write %s: %w", Count(len(kvs), "key"), err)
	case !answer.Succeeded:
		return 0, nil
	}
	return answer.Header.Revision, nil
}

// Rewrite implements [Keys].
func (c *Client) Rewrite(ctx context.Context, kv KeyValue, revision int64) error {
	_, err := c.raw.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(kv.Key), "=", revision)).
		Then(clientv3.OpPut(kv.Key, string(kv.Value))).Commit()
	if err != nil {
		return fmt.Errorf("write %s again: %w", kv.Key, err)
	}
	return nil
}

// Remove implements [Keys].
func (c *Client) Remove(ctx context.Context, key string, revision int64) error {
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
	if _, err := c.raw.Txn(ctx).If(unchanged).Then(clientv3.OpDelete(key)).Commit(); err != nil {
		return fmt.Errorf("delete %s: %w", key, err)
	}
	return nil
}
