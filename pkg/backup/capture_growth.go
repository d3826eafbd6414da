package backup

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

const (
	// keptSizes is how many sizes of a member are remembered. At the usual intervals, that is the time between two compactions.
	keptSizes = 64
	// sizeNoise is how far off a size in use may be. It still counts the pages that the last commits have replaced, which may hold
	// several large values, and it lacks the changes of the last 100 ms.
	sizeNoise = 6 << 20
)

// Growth remembers how large the members were. A database keeps every change until it is compacted, so the changes since a
// revision are no larger than what it has grown by. That takes three small requests, however many revisions they are.
//
// A compaction or a defragmentation frees space, and so hides growth. Sizes from before one are forgotten. The zero value is ready.
type Growth struct {
	mu      sync.Mutex
	members map[etcd.ID]sizes
}

// sizes are those of one member since it last freed space, oldest first.
type sizes struct {
	floor segment.Revision // of its last compaction
	seen  []etcd.Status
}

// Track notes the members' sizes now and at intervals, until ctx ends or stop is called.
func (g *Growth) Track(ctx context.Context, sources func() []etcd.Source, every time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for pause := time.Duration(0); deadline.Sleep(ctx, pause) == nil; pause = every {
			parallel.Map(sources(), func(source etcd.Source) sizes { return g.note(ctx, source, deadline.Scale(ctx, callTimeout)) })
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// note adds a member's present size, and returns all. It returns none if the member doesn't tell, or is too small to need them.
func (g *Growth) note(ctx context.Context, source etcd.Source, timeout time.Duration) sizes {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	status, err := source.Client.Status(ctx)
	if err != nil || status.DBSizeInUse == 0 || !status.IsLarge() {
		return sizes{}
	}
	g.mu.Lock()
	known := &compactions{options: CaptureOptions{Timeout: timeout}, floor: g.members[status.MemberID].floor}
	g.mu.Unlock()
	floor, err := known.find(ctx, source) // after the status, so that no compaction before that is missed
	if err != nil {
		return sizes{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.members == nil {
		g.members = map[etcd.ID]sizes{}
	}
	g.members[status.MemberID] = g.members[status.MemberID].with(status, floor)
	return g.members[status.MemberID]
}

// with returns the sizes after a new one.
func (s sizes) with(now etcd.Status, floor segment.Revision) sizes {
	if s.floor != 0 && floor != s.floor {
		return sizes{floor: floor} // this size may be from before the compaction, or from its middle
	}
	if slices.ContainsFunc(s.seen, func(then etcd.Status) bool { return hasShrunk(then, now) }) {
		return sizes{floor: floor}
	}
	return sizes{floor: floor, seen: append(slices.Clone(s.seen[max(len(s.seen)+1-keptSizes, 0):]), now)}
}

func hasShrunk(then, now etcd.Status) bool {
	return now.DBSize < then.DBSize || now.DBSizeInUse < then.DBSizeInUse-sizeNoise
}

// fit reports whether the changes from a revision on are known to keep to the [etcd.Budget].
func (s sizes) fit(from segment.Revision) bool {
	return slices.ContainsFunc(s.seen, func(then etcd.Status) bool {
		now := s.seen[len(s.seen)-1]
		unknown := max(then.Revision-int64(from)+1, 0) // revisions that the earlier size already has
		return unknown < now.Room(now.DBSizeInUse-then.DBSizeInUse+sizeNoise)
	})
}
