package top

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Member is a running member of etcd.
type Member struct {
	Keys     etcd.Keys
	Status   etcd.Status   // a recent one: its revision is reported on
	Quota    int64         // 0 if it is not known
	Timeout  time.Duration // of one request
	NoBudget bool          // the member may be asked for more than [etcd.Budget]
	Progress func(bytes int64)
	// RaiseQuota is the first remedy if live data has filled the member.
	RaiseQuota command.Text
}

// Live reports on a running member. It reads the newest changes, and then all keys as they were before those. It writes
// nothing, and needs no quorum over gRPC. If etcd is compacted meanwhile, the error may be past.ErrForgotten.
func Live(ctx context.Context, m Member, o Options) (*Report, error) {
	bounded, cancel := context.WithTimeout(ctx, m.Timeout)
	compacted, err := m.Keys.CompactRevision(bounded)
	cancel()
	if err != nil {
		return nil, err
	}
	l := &live{Member: m, counter: newCounter(o, 0), window: Window{From: m.Status.Revision, To: m.Status.Revision}}
	if err := l.readChanges(ctx, max(compacted, 1)); err != nil {
		return nil, err
	}
	if err := l.readKeys(ctx); err != nil {
		return nil, err
	}
	return m.report(l.counter, l.window, m.Status.DBSize, cmp.Or(m.Status.DBSizeInUse, m.Status.DBSize)), nil
}

// report returns a counter's report, with what only the member knows.
func (m Member) report(c *counter, window Window, size, inUse int64) *Report {
	database := c.database(size, inUse)
	database.Quota, database.Full = max(m.Quota, 0), m.Status.IsFull()
	c.raiseQuota = m.RaiseQuota
	return c.report(window, database)
}

type live struct {
	Member
	counter *counter
	window  Window
}

// For every 1000 revisions that a watch is behind, a member decodes all its history from there on. It applies no write
// meanwhile (syncWatchers in server/storage/mvcc/watchable_store.go). So only this much history is read.
const (
	historyBytes     = 32 << 20
	historyRevisions = 20_000
	stepRevisions    = 1000
	shortestStep     = 16
	// largeRevisions is historyRevisions for a large member. Its steps are short, and each takes 100 ms.
	largeRevisions = 1000
)

// readChanges widens the window backwards, step by step, because nothing shows the size of a revision in advance.
func (l *live) readChanges(ctx context.Context, floor int64) error {
	w, later := &l.window, func() int64 { return 0 }
	if l.hasBudget() {
		var stop func()
		later, stop = etcd.CountLater(ctx, l.Keys.AllChanges, w.To)
		defer stop()
	}
	mostOnAverage := l.Status.DBSizeInUse / max(w.To-floor, 1)
	for read, lastAverage := int64(0), int64(1); w.From > floor; {
		room := l.room(read + later())
		if read >= historyBytes || room <= 0 {
			w.Unread = w.From - floor
			return nil
		}
		step := min(max(historyBytes/max(mostOnAverage, lastAverage), shortestStep), stepRevisions, room, w.From-floor)
		bytes, err := l.readStep(ctx, step)
		if bytes == 0 && errors.Is(err, past.ErrForgotten) { // it was compacted just now
			return nil
		}
		if bytes == 0 && errors.Is(err, ErrSlow) { // the keys are still worth a report
			w.Unread = w.From - floor
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the history: %w", err)
		}
		read, lastAverage = read+bytes, max(bytes/step, 1)
	}
	return nil
}

func (l *live) hasBudget() bool { return !l.NoBudget && l.Status.IsLarge() }

// room returns how many revisions the next step may have, if the later ones have some bytes.
func (l *live) room(read int64) int64 {
	revisions := l.window.To - l.window.From
	if !l.hasBudget() {
		return historyRevisions - revisions
	}
	return min(l.Status.Room(2*read), largeRevisions-revisions) // the member still has the garbage of the last step
}

// readStep adds revisions to the start of the window, and returns their size.
func (l *live) readStep(ctx context.Context, revisions int64) (bytes int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, l.Timeout)
	defer cancel()
	first := l.window.From - revisions + 1
	err = l.Keys.AllChanges(ctx, first, l.window.From, func(event etcd.Event) {
		bytes += int64(len(event.Key) + len(event.Value))
		l.counter.change(snapshot.Record{Revision: event.ModRevision, Key: []byte(event.Key), Value: event.Value, Tombstone: event.Deleted})
	})
	if err == nil {
		l.window.From -= revisions
	}
	return bytes, orSlow(ctx, orForgotten(first, err))
}

// orForgotten replaces the error of a request for a compacted revision.
func orForgotten(revision int64, err error) error {
	if errors.Is(err, rpctypes.ErrCompacted) {
		return fmt.Errorf("%w: %d", past.ErrForgotten, revision)
	}
	return err
}

// ErrSlow means that a member has not answered a request within the Timeout.
var ErrSlow = errors.New("it is too slow to send its data")

// orSlow replaces the error of a request whose time is over. gRPC may notice that before the context does.
func orSlow(ctx context.Context, err error) error {
	if deadline, _ := ctx.Deadline(); err != nil && !time.Now().Before(deadline) {
		return ErrSlow
	}
	return err
}

// readKeys counts the keys as they were at the start of the window.
func (l *live) readKeys(ctx context.Context) error {
	_, needsQuorum := l.Keys.(*etcd.Etcdctl)
	keys := &pacedKeys{Keys: l.Keys, live: l, revision: l.window.From}
	for kv, err := range etcd.ReadRange(ctx, keys, etcd.Range{From: "\x00", End: etcd.NoEnd, Serializable: !needsQuorum}, 0) {
		if err != nil {
			return fmt.Errorf("read the keys: %w", err)
		}
		r := snapshot.Record{Revision: kv.ModRevision, Key: []byte(kv.Key), Value: kv.Value}
		if keys.revision == l.window.From || !l.counter.hasChanged(r.Key) {
			l.counter.older(r)
		}
	}
	l.Progress(l.counter.total.Stored())
	return nil
}

// pacedKeys reads pages at one revision, and leaves the member idle for most of the time.
type pacedKeys struct {
	etcd.Keys
	live     *live
	revision int64
	// took is the time of the last request. The fastest shows how much of that was not the member's work.
	took, fastest time.Duration
}

const (
	restPerWork = 2
	longestRest = time.Second
)

// Get implements [etcd.Keys].
func (p *pacedKeys) Get(ctx context.Context, r etcd.Range) (etcd.Batch, error) {
	p.live.Progress(p.live.counter.total.Stored())
	if err := deadline.Sleep(ctx, min(restPerWork*(p.took-p.fastest), longestRest)); err != nil {
		return etcd.Batch{}, err
	}
	bounded, cancel := context.WithTimeout(ctx, p.live.Timeout)
	defer cancel()
	began := time.Now()
	r.Revision = p.revision
	batch, err := p.Keys.Get(bounded, r)
	if errors.Is(err, rpctypes.ErrCompacted) && p.revision < p.live.window.To {
		p.revision = p.live.window.To // only keys that have changed differ there, and their old versions are gone
		return p.Get(ctx, r)
	}
	p.took = time.Since(began)
	p.fastest = min(cmp.Or(p.fastest, p.took), p.took)
	return batch, orSlow(bounded, orForgotten(p.revision, err))
}
