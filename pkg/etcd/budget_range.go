package etcd

import (
	"context"
	"math"
	"slices"
	"strings"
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
func (b *budget) Get(ctx context.Context, r Range) (Batch, error) {
	if r.decoded() > 2 && b.rangeStatus(ctx).isCostly(r.KeysOnly) {
		values := min(r.decoded(), valuesAtOnce)
		if err := b.values.Acquire(ctx, values); err != nil {
			return Batch{}, err
		}
		defer b.values.Release(values)
		r.Limit = values - 1
	}
	return b.member.get(ctx, r)
}

// GetMany implements [Keys]. It keeps to the [Budget], so a large member may get several transactions.
func (b *budget) GetMany(ctx context.Context, ranges []Range) ([]Batch, error) {
	status, values := b.rangeStatus(ctx), int64(0)
	if !b.lifted.Load() {
		status.DBSizeInUse = status.mostAnswered(ranges)
	}
	for _, r := range ranges {
		if status.isCostly(r.KeysOnly) {
			values += r.decoded()
		}
	}
	if values <= valuesAtOnce {
		return b.transact(ctx, ranges, values)
	}
	counted, err := b.count(ctx, ranges, status)
	if err != nil {
		return nil, err
	}
	return b.getCounted(ctx, ranges, counted)
}

// mostAnswered returns the size by which a transaction is judged. A member decodes each range by itself, so one that asks for a
// key many times can be far larger than the database. Several transactions may be under way, so those count four times.
func (s Status) mostAnswered(ranges []Range) int64 {
	times, most := map[string]int64{}, int64(0)
	for _, r := range ranges {
		times[r.From]++
		most = max(most, times[r.From])
	}
	if most <= 2 {
		return s.DBSizeInUse
	}
	return 4 * most * s.DBSizeInUse
}

// count returns batches that have only a Count, which is at least the number of keys in each range.
func (b *budget) count(ctx context.Context, ranges []Range, status Status) ([]Batch, error) {
	if strings.HasPrefix(status.Version, "3.4.") { // its etcdctl has no --count-only
		return slices.Repeat([]Batch{{Count: math.MaxInt32}}, len(ranges)), nil
	}
	counts := slices.Clone(ranges)
	for i := range counts {
		counts[i].countOnly = true
	}
	return b.member.getMany(ctx, counts)
}

// getCounted reads ranges in as few transactions as their counts allow. batches has only those counts, and is filled in.
func (b *budget) getCounted(ctx context.Context, ranges []Range, batches []Batch) ([]Batch, error) {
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
		answers, err := b.transact(ctx, firsts[:n], values)
		if err != nil {
			return nil, err
		}
		for i, place := range places[:n] {
			batches[place], err = b.complete(ctx, ranges[place], answers[i])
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
func (b *budget) complete(ctx context.Context, r Range, batch Batch) (Batch, error) {
	for batch.More && int64(len(batch.Records)) < r.wanted() {
		rest := r
		rest.From, rest.Limit = batch.Records[len(batch.Records)-1].Key+"\x00", r.wanted()-int64(len(batch.Records))
		next, err := b.Get(ctx, rest)
		if err != nil {
			return Batch{}, err
		}
		batch.Records, batch.More = append(batch.Records, next.Records...), next.More
	}
	return batch, nil
}

// transact sends ranges in one transaction, as soon as a number of values fit in the budget.
func (b *budget) transact(ctx context.Context, ranges []Range, values int64) ([]Batch, error) {
	if values > 0 {
		if err := b.values.Acquire(ctx, values); err != nil {
			return nil, err
		}
		defer b.values.Release(values)
	}
	return b.member.getMany(ctx, ranges)
}
