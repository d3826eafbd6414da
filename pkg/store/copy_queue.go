package store

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// A copy has at most copyAtOnce objects under way, whose buffers take about copyMemory bytes.
const (
	copyAtOnce = aheadSmall // the connections that a client keeps
	copyMemory = 256 << 20
	// objectMemory is what the largest object takes, in the parts that a store's client holds.
	objectMemory = copyMemory / 4
)

// copyItem is a base with its .info, or another object.
type copyItem struct {
	key  string // in the source
	kind objectKind
	size int64
	at   time.Time
	copy func(context.Context, turn) error

	first, last segment.Revision // of a segment; a base has only its last
	lane        int
	ordered     bool // it appears only after all items before it in its lane
}

// turn lets an item appear in its order. The item is read before its turn, and read back after it.
type turn struct {
	before *sync.WaitGroup // nil if it waits for nothing
	end    func()          // may be called again
}

func (t turn) wait(ctx context.Context) error {
	if t.before != nil {
		t.before.Wait() // each of them has begun, and ends with ctx
	}
	return context.Cause(ctx)
}

// dataItems returns the bases and segments of a timeline, in an order in which no segment appears that an older base
// doesn't lead to. So the copy is a sound archive at every moment, although many objects are written at once.
//
// Before the copy's oldest base, it goes backwards: segments appear in any order, and then the base that they continue.
// After that base, each base begins a lane in which the segments appear one after the other.
func (c *Copy) dataItems(l *copyLine) []*copyItem {
	oldest := segment.Revision(math.MaxInt64)
	if held := l.held().Bases; len(held) > 0 {
		oldest = held[0].Info.Last
	}
	var all []*copyItem
	for _, s := range l.segments {
		all = append(all, c.segmentItem(l, s))
	}
	for _, b := range l.bases {
		all = append(all, c.baseItem(l, b))
	}
	slices.SortStableFunc(all, func(a, b *copyItem) int { return cmp.Compare(a.last, b.last) })
	lanes := [][]*copyItem{nil, nil}
	for _, item := range all {
		isBase := item.kind == baseKind
		if item.last <= oldest {
			item.ordered, lanes[0] = isBase, append(lanes[0], item)
			continue
		}
		if isBase {
			lanes = append(lanes, nil)
		}
		item.ordered, item.lane = true, len(lanes)-1
		lanes[item.lane] = append(lanes[item.lane], item)
	}
	for _, lane := range lanes[1:] { // the segments of two writers may overlap
		slices.SortStableFunc(lane, func(a, b *copyItem) int { return cmp.Compare(a.first, b.first) })
	}
	slices.Reverse(lanes[0])
	return interleave(lanes)
}

// interleave takes one item of each lane in turn.
func interleave(lanes [][]*copyItem) (items []*copyItem) {
	for i := 0; len(lanes) > 0; i++ {
		lanes = slices.DeleteFunc(lanes, func(lane []*copyItem) bool { return len(lane) <= i })
		for _, lane := range lanes {
			items = append(items, lane[i])
		}
	}
	return items
}

// copyQueue runs items side by side.
type copyQueue struct {
	// done gets each item, one at a time, with nil or an error that is only about this object.
	done func(*copyItem, error)
	mu   sync.Mutex
}

// run ends at the first failure of a store.
func (q *copyQueue) run(ctx context.Context, items []*copyItem) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	room, running := semaphore.NewWeighted(copyMemory), sync.WaitGroup{}
	stretches := map[int]*sync.WaitGroup{} // in each lane, the last ordered item and those after it
	for _, item := range items {
		weight := max(copyMemory/copyAtOnce, 4*min(item.size, objectMemory/4))
		if room.Acquire(ctx, weight) != nil {
			break
		}
		var t turn
		if item.ordered || stretches[item.lane] == nil {
			t.before, stretches[item.lane] = stretches[item.lane], &sync.WaitGroup{}
		}
		stretch := stretches[item.lane]
		stretch.Add(1)
		t.end = sync.OnceFunc(stretch.Done)
		running.Go(func() {
			defer room.Release(weight)
			q.finish(ctx, item, item.copy(ctx, t), fail)
			_ = t.wait(ctx) // an item that was left out must not let the next one pass those before it
			t.end()
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

func (q *copyQueue) finish(ctx context.Context, item *copyItem, err error, fail context.CancelCauseFunc) {
	if err != nil && (ctx.Err() != nil || !isAboutObject(err)) {
		fail(err)
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.done(item, err)
}

// isAboutObject reports whether the other objects can be copied after an error.
func isAboutObject(err error) bool {
	kinds := []error{ErrSealed, ErrOtherCluster, errSpared, errNameTaken, errIrreplaceable}
	return unusable(err) || slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}
