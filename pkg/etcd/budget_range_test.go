package etcd

import (
	"context"
	"fmt"
	"slices"
	"testing"
)

// smallMember has a database of 2 MiB, in which every key exists.
type smallMember struct {
	requests
	mostValues int // of one transaction
}

func (*smallMember) status(context.Context) (Status, error) {
	return Status{DBSizeInUse: 2 << 20, Version: "3.6.0"}, nil
}

func (m *smallMember) getMany(_ context.Context, ranges []Range) ([]Batch, error) {
	if !ranges[0].countOnly {
		m.mostValues = max(m.mostValues, len(ranges))
	}
	return slices.Repeat([]Batch{{Count: 1}}, len(ranges)), nil
}

func TestOneKeyThatIsReadManyTimesCountsEachTime(t *testing.T) {
	for keys, want := range map[int]int{1: valuesAtOnce, 50: 100} {
		ranges, member := make([]Range, 100), &smallMember{}
		for i := range ranges {
			ranges[i].From = fmt.Sprint("/", i%keys)
		}
		batches, err := newBudget(member).GetMany(t.Context(), ranges)
		if err != nil || len(batches) != len(ranges) || member.mostValues != want {
			t.Errorf("%d keys: %d answers, up to %d in a transaction, %v", keys, len(batches), member.mostValues, err)
		}
	}
}
