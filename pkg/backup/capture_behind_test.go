package backup

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// gated runs Follow, and blocks take at chosen revisions until they are released.
type gated struct {
	mu      sync.Mutex
	changes map[segment.Revision]segment.Change
	gates   map[segment.Revision]chan struct{}
	at      segment.Revision // the last revision at which it was blocked
	ended   chan error
	line    *etcdtest.Line // of startBehind
}

func startGated(t *testing.T, sources []etcd.Source, at Point, o CaptureOptions, hold ...segment.Revision) *gated {
	t.Helper()
	g := &gated{changes: map[segment.Revision]segment.Change{}, gates: map[segment.Revision]chan struct{}{}, ended: make(chan error, 1)}
	for _, r := range hold {
		g.gates[r] = make(chan struct{})
	}
	o.Sources, o.Every = sources, 100*time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go func() { g.ended <- Capture(ctx, at, o, g.take(ctx)) }()
	return g
}

func (g *gated) take(ctx context.Context) func(segment.Record) error {
	return func(r segment.Record) error {
		c, ok := r.(segment.Change)
		if !ok {
			return nil
		}
		g.mu.Lock()
		gate := g.gates[c.Revision]
		g.at = c.Revision
		g.mu.Unlock()
		if gate != nil {
			select {
			case <-gate:
			case <-ctx.Done():
			}
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		g.changes[c.Revision] = c
		return nil
	}
}

func (g *gated) hold(r segment.Revision) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.gates[r] = make(chan struct{})
}

func (g *gated) letGo(r segment.Revision) {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.gates[r])
}

// held waits until it is blocked at a revision.
func (g *gated) held(t *testing.T, r segment.Revision) {
	t.Helper()
	waitFor(t, func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.at == r
	})
}

// change waits for a revision, or for the end.
func (g *gated) change(t *testing.T, r segment.Revision) (c segment.Change, err error) {
	t.Helper()
	waitFor(t, func() (ok bool) {
		g.mu.Lock()
		defer g.mu.Unlock()
		if c, ok = g.changes[r]; ok {
			return true
		}
		select {
		case err = <-g.ended:
			return true
		default:
			return false
		}
	})
	return c, err
}

func waitFor(t *testing.T, is func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !is(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("waited in vain")
		}
	}
}

// slowWatchers reads the metric from the etcd in this process. All etcds in it overwrite the same gauge, so the test must not
// be parallel.
func slowWatchers(t *testing.T) float64 {
	t.Helper()
	families, err := prometheus.DefaultGatherer.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "etcd_debugging_mvcc_slow_watcher_total" {
			return f.GetMetric()[0].GetGauge().GetValue()
		}
	}
	t.Fatal("etcd has no such gauge any more")
	return 0
}

// fallBehind writes until etcd holds back a watch that gets nothing through. It returns the last
// revision written, which is held back.
func fallBehind(t *testing.T, c *clientv3.Client) segment.Revision {
	t.Helper()
	large := strings.Repeat("x", 50<<10)
	for range 2000 {
		r, err := c.Put(t.Context(), "large", large)
		if err != nil {
			t.Fatal(err)
		}
		if slowWatchers(t) > 0 {
			time.Sleep(400 * time.Millisecond) // long enough to know that it lasts
			if slowWatchers(t) > 0 {
				return segment.Revision(r.Header.Revision)
			}
		}
	}
	t.Fatal("etcd holds back nothing")
	return 0
}

// wantWholeOrRefused accepts a complete change or an error: an incomplete change would be worse
// than a gap.
func wantWholeOrRefused(t *testing.T, c segment.Change, err error) {
	t.Helper()
	if err == nil && len(c.Events) != 3 || err != nil && !errors.Is(err, ErrCompacted) {
		t.Errorf("it is recorded with %d of 3 events; %v", len(c.Events), err)
	}
}

// overLine returns the first member as a source, behind a line that can be disturbed.
func overLine(cluster *etcdtest.Cluster) (*etcdtest.Line, []etcd.Source) {
	member := cluster.Members[0]
	line, endpoint := etcdtest.NewLine(member.Addr()), member.Endpoint()
	endpoint.Dial = line.Dial
	return line, []etcd.Source{{Name: member.Name, Client: cluster.OpenWith(endpoint, cluster.ClientOptions())}}
}

// startBehind follows an etcd that holds its watch back at the revision before the one that twice
// writes.
func startBehind(t *testing.T) (g *gated, c *clientv3.Client, first, last, here segment.Revision) {
	t.Helper()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	etcdtest.Put(t, client.Raw(), "large", "v")
	at := headOf(t, client)
	first = at.Revision + 1
	line, sources := overLine(cluster)
	g = startGated(t, sources, at, CaptureOptions{Timeout: time.Minute}, first)
	g.line = line
	etcdtest.Put(t, client.Raw(), "k", "v")
	g.held(t, first)
	line.Hold()
	t.Cleanup(line.Release)
	last = fallBehind(t, client.Raw())
	here = twice(t, client.Raw())
	if here != last+1 {
		t.Fatalf("revision %d after %d", here, last)
	}
	return g, client.Raw(), first, last, here
}

// A watch that was held back continues from the database, even at etcd's latest revision.
func TestHeldBackToACompactedHead(t *testing.T) {
	g, c, first, _, here := startBehind(t)
	compactAt(t, c, here)
	g.line.Release()
	g.letGo(first)
	change, err := g.change(t, here)
	wantWholeOrRefused(t, change, err)
}

// etcd may be compacted again between sending events and being asked about compaction.
func TestCompactionMovesOn(t *testing.T) {
	g, c, first, last, here := startBehind(t)
	g.hold(last)
	etcdtest.Put(t, c, "k", "v")
	compactAt(t, c, here)
	g.line.Release()
	g.letGo(first)
	g.held(t, last)
	waitFor(t, func() bool { return slowWatchers(t) == 0 })
	time.Sleep(200 * time.Millisecond) // time for the events to arrive
	compactAt(t, c, here+1)
	g.letGo(last)
	change, err := g.change(t, here)
	wantWholeOrRefused(t, change, err)
}

// Like TestCompactionMovesOn, while the last captured revision is compared: this is not another
// history.
func TestCompactionMovesOnAtTheComparison(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	g := startGated(t, sourcesOf(cluster), headOf(t, client), CaptureOptions{})
	here := twice(t, client.Raw())
	change, err := g.change(t, here)
	if err != nil {
		t.Fatal(err)
	}
	etcdtest.Put(t, client.Raw(), "k", "v")
	compactAt(t, client.Raw(), here)
	goOn, connected := make(chan struct{}), make(chan struct{}, 1)
	g = startGated(t, sourcesOf(cluster), Point{Revision: here, Change: change.DigestWithoutValues()}, CaptureOptions{OnEvent: func(e CaptureEvent) {
		if e.Connected != "" {
			connected <- struct{}{}
			<-goOn
		}
	}})
	<-connected
	time.Sleep(200 * time.Millisecond) // time for the events to arrive
	compactAt(t, client.Raw(), here+1)
	close(goOn)
	if err := <-g.ended; !errors.Is(err, ErrCompacted) {
		t.Errorf("it ended with %v, want %v", err, ErrCompacted)
	}
}

// A member that was cut off receives its leader's snapshot, compacted at the revision that it shows
// next.
func TestFollowedMemberGetsASnapshot(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{Configure: func(c *embed.Config) { c.SnapshotCount, c.SnapshotCatchUpEntries = 10, 2 }})
	leader, follower := cluster.Clients()[cluster.Leader()], cluster.Follower()
	at := headOf(t, leader)
	g := startGated(t, sourcesOf(cluster)[follower:follower+1], at, CaptureOptions{})
	etcdtest.Put(t, leader.Raw(), "k", "v")
	if _, err := g.change(t, at.Revision+1); err != nil {
		t.Fatal(err)
	}
	cluster.Members[follower].Isolate()
	here := twice(t, leader.Raw())
	compactAt(t, leader.Raw(), here)
	for range 40 {
		if _, err := leader.Raw().Grant(t.Context(), 500); err != nil {
			t.Fatal(err)
		}
	}
	cluster.Members[follower].Rejoin()
	change, err := g.change(t, here)
	wantWholeOrRefused(t, change, err)
}

// The lower time bound of a revision is never later than its commit, however late it arrives.
func TestLowerIsABound(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	etcdtest.Put(t, client.Raw(), "k", "v")
	at := headOf(t, client)
	g := startGated(t, sourcesOf(cluster), at, CaptureOptions{}, at.Revision+1)
	etcdtest.Put(t, client.Raw(), "k", "v")
	g.held(t, at.Revision+1)
	committed := map[segment.Revision]time.Time{}
	for range 30 {
		r, err := client.Raw().Put(t.Context(), "k", "v")
		if err != nil {
			t.Fatal(err)
		}
		committed[segment.Revision(r.Header.Revision)] = time.Now()
	}
	time.Sleep(time.Second)
	g.letGo(at.Revision + 1)
	for r, by := range committed {
		c, err := g.change(t, r)
		if err != nil {
			t.Fatal(err)
		}
		if c.Lower.After(by) || c.Upper.Before(c.Lower) {
			t.Errorf("revision %d was committed by %s, and is said to be between %s and %s", r, by, c.Lower, c.Upper)
		}
	}
}

// A slow take function is not mistaken for a silent etcd.
func TestSlowTakeIsNoSilence(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	at := headOf(t, client)
	var hold []segment.Revision
	for i := range segment.Revision(5) {
		hold = append(hold, at.Revision+1+2*i)
	}
	lost := make(chan error, 100)
	g := startGated(t, sourcesOf(cluster), at, CaptureOptions{Timeout: 2 * time.Second, OnEvent: func(e CaptureEvent) {
		if e.Lost != nil {
			lost <- e.Lost
		}
	}}, hold...)
	for range 40 {
		etcdtest.Put(t, client.Raw(), "k", "v")
	}
	for _, r := range hold {
		g.held(t, r)
		time.Sleep(2500 * time.Millisecond) // longer than the allowed silence
		g.letGo(r)
	}
	if _, err := g.change(t, at.Revision+40); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-lost:
		t.Error(err)
	default:
	}
}

// movingOn is an etcd that is compacted beyond its latest revision right after that was read.
type movingOn struct {
	clientv3.KV
	once   sync.Once
	moveOn func()
}

func (m *movingOn) Get(ctx context.Context, key string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	response, err := m.KV.Get(ctx, key, options...)
	if op := clientv3.OpGet(key, options...); op.Rev() == 0 {
		m.once.Do(m.moveOn)
	}
	return response, err
}

// A revision that was the latest and can't be read any more is not necessarily the compaction revision.
func TestCompactionIsFoundWhileItMovesOn(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	source := sourcesOf(cluster)[0]
	c := source.Client.Raw()
	for range 10 {
		etcdtest.Put(t, c, "k", "v")
	}
	compactAt(t, c, 5)
	var at segment.Revision
	c.KV = &movingOn{KV: c.KV, moveOn: func() {
		for range 10 {
			etcdtest.Put(t, c, "k", "v")
		}
		at = 15
		compactAt(t, c, at)
	}}
	w := &compactions{options: CaptureOptions{}.withDefaults()}
	if floor, err := w.find(t.Context(), source); err != nil || floor != at {
		t.Errorf("found revision %d, %v; want %d", floor, err, at)
	}
}
