package etcd

import (
	"context"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// decoded returns the most values that a member decodes for the range.
func (r Range) decoded() int64 {
	switch {
	case r.End == "" || r.End == r.From+"\x00":
		return 1
	case r.Limit == 0:
		return math.MaxInt32
	}
	return r.Limit + 1 // the last shows whether there are more
}

// Get implements [Keys]. It keeps to the [Budget].
func (c *Client) Get(ctx context.Context, r Range) (Batch, error) {
	if r.decoded() > 2 && c.recentStatus(ctx).isCostly(r.KeysOnly) {
		values := min(r.decoded(), valuesAtOnce)
		if err := c.budget.values.Acquire(ctx, values); err != nil {
			return Batch{}, err
		}
		defer c.budget.values.Release(values)
		r.Limit = values - 1
	}
	answer, err := pb.NewKVClient(c.raw.ActiveConnection()).Range(ctx, r.request(), grpc.MaxCallRecvMsgSize(math.MaxInt32))
	return batchOf(answer), err
}

// GetMany implements [Keys]. It keeps to the [Budget], so a large member may get several transactions.
func (c *Client) GetMany(ctx context.Context, ranges []Range) ([]Batch, error) {
	status, values := c.recentStatus(ctx), int64(0)
	for _, r := range ranges {
		if status.isCostly(r.KeysOnly) {
			values += r.decoded()
		}
	}
	if values <= valuesAtOnce {
		return c.transact(ctx, ranges, values, false)
	}
	counted, err := c.transact(ctx, ranges, 0, true)
	if err != nil {
		return nil, err
	}
	return c.getCounted(ctx, ranges, counted)
}

// getCounted reads ranges in as few transactions as their counts allow. batches has only those counts, and is filled in.
func (c *Client) getCounted(ctx context.Context, ranges []Range, batches []Batch) ([]Batch, error) {
	var places []int
	var firsts []Range // the first keys of each range that has any
	for i, r := range ranges {
		if count := batches[i].Count; count > 0 {
			r.Limit = min(r.wanted(), count, valuesAtOnce-1) // there may be more keys by now
			places, firsts = append(places, i), append(firsts, r)
		}
	}
	for len(firsts) > 0 {
		n, values := 0, int64(0)
		for ; n < len(firsts) && values+firsts[n].decoded() <= valuesAtOnce; n++ {
			values += firsts[n].decoded()
		}
		answers, err := c.transact(ctx, firsts[:n], values, false)
		if err != nil {
			return nil, err
		}
		for i, place := range places[:n] {
			batches[place], err = c.complete(ctx, ranges[place], answers[i])
			if err != nil {
				return nil, err
			}
		}
		places, firsts = places[n:], firsts[n:]
	}
	return batches, nil
}

// wanted returns the most keys that the range asks for.
func (r Range) wanted() int64 {
	if r.Limit == 0 {
		return math.MaxInt32
	}
	return r.Limit
}

// complete adds to the first keys of a range the others that it asks for.
func (c *Client) complete(ctx context.Context, r Range, batch Batch) (Batch, error) {
	for batch.More && int64(len(batch.Records)) < r.wanted() {
		rest := r
		rest.From, rest.Limit = batch.Records[len(batch.Records)-1].Key+"\x00", r.wanted()-int64(len(batch.Records))
		next, err := c.Get(ctx, rest)
		if err != nil {
			return Batch{}, err
		}
		batch.Records, batch.More = append(batch.Records, next.Records...), next.More
	}
	return batch, nil
}

// transact sends ranges in one transaction, as soon as a number of values fit in the budget. Counting reads only the index.
func (c *Client) transact(ctx context.Context, ranges []Range, values int64, countOnly bool) ([]Batch, error) {
	gets := make([]*pb.RequestOp, len(ranges))
	for i, r := range ranges {
		request := r.request()
		request.CountOnly = countOnly
		gets[i] = &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: request}}
	}
	if values > 0 {
		if err := c.budget.values.Acquire(ctx, values); err != nil {
			return nil, err
		}
		defer c.budget.values.Release(values)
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
