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
	// keptTotals is how many totals of a member are remembered. At the usual intervals, that is the time between two compactions.
	keptTotals = 64
	// totalsEvery is the shortest interval between two totals. Each takes a page of metrics.
	totalsEvery = 10 * time.Second
	// eventBytes is what a change takes besides the key and the value of a put.
	eventBytes = 256
)

// Growth remembers how much the members had written, by their metrics. The changes since a revision are no larger than what those
// totals have grown by. That takes three requests, however many revisions they are. The zero value is ready.
//
// The database's size can't serve: a compaction frees space, even much later if a snapshot is open, and so hides growth.
type Growth struct {
	mu      sync.Mutex
	members map[etcd.ID]totals
}

// total is what one process of a member has written, at a moment between two statuses.
type total struct {
	before, after etcd.Status
	started       float64 // when the process did
	writes, bytes int64
}

// totals are those of one member, oldest first.
type totals []total

// Track notes the members' totals now and at intervals, until ctx ends or stop is called.
func (g *Growth) Track(ctx context.Context, sources func() []etcd.Source, every time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for pause := time.Duration(0); deadline.Sleep(ctx, pause) == nil; pause = max(every, totalsEvery) {
			parallel.Map(sources(), func(source etcd.Source) totals { return g.note(ctx, source, deadline.Scale(ctx, callTimeout)) })
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// note adds a member's present total, and returns all. It returns none if the member doesn't tell, or is too small to need them.
func (g *Growth) note(ctx context.Context, source etcd.Source, timeout time.Duration) totals {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	now, known := readTotal(ctx, source.Client)
	if !known {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.members == nil {
		g.members = map[etcd.ID]totals{}
	}
	earlier := g.members[now.after.MemberID]
	all := append(slices.Clone(earlier[max(len(earlier)+1-keptTotals, 0):]), now)
	g.members[now.after.MemberID] = all
	return all
}

func readTotal(ctx context.Context, client *etcd.Client) (_ total, known bool) {
	before, err := client.Status(ctx)
	if err != nil || !before.IsLarge() {
		return total{}, false
	}
	page, err := client.Page(ctx, "/metrics")
	if err != nil {
		return total{}, false
	}
	metrics, _ := page.Metrics() // nil has no values
	bytes, known := metrics.Value("etcd_debugging_mvcc_total_put_size_in_bytes")
	puts, _ := metrics.Value("etcd_mvcc_put_total")
	deletes, _ := metrics.Value("etcd_mvcc_delete_total")
	started, _ := metrics.Value("process_start_time_seconds")
	after, err := client.Status(ctx)
	return total{before: before, after: after, started: started, writes: int64(puts + deletes), bytes: int64(bytes)}, known && err == nil
}

// fit reports whether the changes from a revision on are known to keep to the [etcd.Budget].
func (all totals) fit(from segment.Revision) bool {
	return slices.ContainsFunc(all, func(then total) bool {
		now := all[len(all)-1]
		writes := now.writes - then.writes
		if now.started != then.started || writes < now.before.Revision-then.after.Revision { // it may have got a database from the leader
			return false
		}
		unknown := max(then.after.Revision-int64(from)+1, 0) // revisions that the earlier total may have already
		return unknown < now.after.Room(now.bytes-then.bytes+writes*eventBytes)
	})
}
