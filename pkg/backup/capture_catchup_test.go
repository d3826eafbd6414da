package backup

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// overBudget is a number of MiB that no watch may ask for.
const overBudget = etcd.Budget>>20 + 16

// putLarge writes values of 1 MiB, and returns the last revision.
func putLarge(t *testing.T, client *etcd.Client, n int) segment.Revision {
	t.Helper()
	for range n {
		etcdtest.Put(t, client.Raw(), "large", strings.Repeat("x", 1<<20))
	}
	return headOf(t, client).Revision
}

// countSnapshots gives a capture a scratch folder, and counts the snapshots that it takes.
func countSnapshots(t *testing.T, options *CaptureOptions) *atomic.Int32 {
	var snapshots atomic.Int32
	dir := t.TempDir()
	options.Scratch = func() (string, error) { return dir, nil }
	options.Timeout = time.Minute
	options.OnEvent = func(e CaptureEvent) {
		if e.Missed > 0 {
			snapshots.Add(1)
		}
	}
	return &snapshots
}

// wantAll waits for a revision, and checks that none before it is missing.
func (g *gated) wantAll(t *testing.T, after, last segment.Revision) {
	t.Helper()
	if _, err := g.change(t, last); err != nil {
		t.Fatal(err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for r := after + 1; r <= last; r++ {
		if len(g.changes[r].Events) == 0 {
			t.Fatalf("revision %d is missing", r)
		}
	}
}

func TestLargeChangesAreCaughtUpFromASnapshot(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	fill(t, client.Raw(), "many/", 100, 10)
	at := headOf(t, client)
	const puts = overBudget
	putLarge(t, client, puts)
	if _, err := client.Raw().Delete(t.Context(), "many/", clientv3.WithPrefix()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	options := CaptureOptions{Sources: sourcesOf(cluster), Timeout: time.Minute}
	if err := Capture(ctx, at, options, func(segment.Record) error { return io.EOF }); !errors.Is(err, ErrFarBehind) {
		t.Errorf("without a folder for a snapshot: %v", err)
	}

	snapshots := countSnapshots(t, &options)
	var events []int
	err := Capture(ctx, at, options, func(r segment.Record) error {
		c, ok := r.(segment.Change)
		if !ok {
			return nil
		}
		events = append(events, len(c.Events))
		switch c.Revision - at.Revision {
		case puts + 1:
			etcdtest.Put(t, client.Raw(), "after", "v")
		case puts + 2:
			return io.EOF
		}
		return nil
	})
	if want := append(slices.Repeat([]int{1}, puts), 100, 1); !errors.Is(err, io.EOF) || !slices.Equal(events, want) || snapshots.Load() != 1 {
		t.Errorf("events %v from %d snapshots: %v", events, snapshots.Load(), err)
	}

	at.Change = segment.Digest{1}
	if err := Capture(ctx, at, options, func(segment.Record) error { return io.EOF }); !errors.Is(err, ErrFork) {
		t.Errorf("with another history: %v", err)
	}
}

// More than the budget is written while the snapshot is read, and then all of it is compacted: only the live watch has it.
func TestOneSnapshotIsEnoughOnABusyCluster(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	at := headOf(t, client)
	missed := putLarge(t, client, overBudget)
	var options CaptureOptions
	snapshots := countSnapshots(t, &options)
	g := startGated(t, sourcesOf(cluster), at, options, at.Revision+1)
	g.held(t, at.Revision+1)
	last := putLarge(t, client, overBudget)
	compactAt(t, client.Raw(), last)
	g.letGo(at.Revision + 1)
	g.wantAll(t, at.Revision, last)
	if snapshots.Load() != 1 {
		t.Errorf("%d snapshots", snapshots.Load())
	}
	old, _ := g.change(t, missed)
	if newest, _ := g.change(t, last); !newest.Upper.After(old.Upper) {
		t.Errorf("the newest change has the time of the snapshot, %s", newest.Upper)
	}
}

// The totals from before an interruption show that many small changes can be watched, and that large ones can't. It isn't parallel,
// because all etcds in a process share their metrics.
func TestGrowthSparesTheSnapshot(t *testing.T) {
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client, sources := cluster.Clients()[0], sourcesOf(cluster)
	putLarge(t, client, overBudget)
	growth := &Growth{}
	waitFor(t, func() bool { return len(growth.note(t.Context(), sources[0], time.Minute)) > 0 })
	at := headOf(t, client)
	for range 400 { // more than are measured
		etcdtest.Put(t, client.Raw(), "small", "v")
	}
	for _, test := range []struct {
		name   string
		growth *Growth
		large  int
		want   int32
	}{{"small changes", growth, 0, 0}, {"without earlier sizes", nil, 0, 1}, {"large changes", growth, overBudget, 1}} {
		t.Run(test.name, func(t *testing.T) {
			last := putLarge(t, client, test.large)
			options := CaptureOptions{Growth: test.growth}
			snapshots := countSnapshots(t, &options)
			startGated(t, sources, at, options).wantAll(t, at.Revision, last)
			if snapshots.Load() != test.want {
				t.Errorf("%d snapshots, want %d", snapshots.Load(), test.want)
			}
		})
	}
}

func TestTotalsFit(t *testing.T) {
	at := func(revision, writes, mebibytes int64, started float64) total {
		status := etcd.Status{Revision: revision, DBSizeInUse: 500 << 20} // it never changes, as if a compaction made up for the writes
		return total{before: status, after: status, started: started, writes: writes, bytes: mebibytes << 20}
	}
	first := at(1000, 900, 700, 1)
	for name, test := range map[string]struct {
		totals totals
		from   segment.Revision
		want   bool
	}{
		"a little was written":           {totals{first, at(9000, 8900, 710, 1)}, 1001, true},
		"the budget was written":         {totals{first, at(9000, 8900, 724, 1)}, 1001, false},
		"very many small writes":         {totals{first, at(201_000, 200_900, 701, 1)}, 1001, false},
		"a few revisions before a total": {totals{first, at(9000, 8900, 701, 1)}, 995, true},
		"many before it":                 {totals{first, at(9000, 8900, 701, 1)}, 980, false},
		"restarted since":                {totals{first, at(9000, 8900, 701, 2)}, 1001, false},
		"it has skipped revisions":       {totals{first, at(9000, 950, 701, 1)}, 1001, false},
		"no total":                       {nil, 1001, false},
	} {
		if got := test.totals.fit(test.from); got != test.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// The member holds nothing back while take is slow. It isn't parallel: see slowWatchers.
func TestASlowTakeCostsTheMemberNothing(t *testing.T) {
	for name, want := range map[string]error{"with a scratch folder": nil, "without": ErrFarBehind} {
		t.Run(name, func(t *testing.T) {
			cluster := etcdtest.Start(t, 1, etcdtest.Options{})
			client := cluster.Clients()[0]
			at := headOf(t, client)
			var options CaptureOptions
			snapshots := countSnapshots(t, &options)
			if want != nil {
				options.Scratch = nil
			}
			g := startGated(t, sourcesOf(cluster), at, options, at.Revision+1)
			etcdtest.Put(t, client.Raw(), "k", "v")
			g.held(t, at.Revision+1)
			for range 300 {
				etcdtest.Put(t, client.Raw(), "large", strings.Repeat("x", 200<<10))
			}
			if slowWatchers(t) > 0 {
				t.Error("the member holds the watch back")
			}
			g.letGo(at.Revision + 1)
			if _, err := g.change(t, at.Revision+301); !errors.Is(err, want) || snapshots.Load() > 0 {
				t.Errorf("%d snapshots: %v", snapshots.Load(), err)
			}
		})
	}
}

func TestAWatchOnASlowLineIsEnded(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	at := headOf(t, client)
	line, sources := overLine(cluster)
	var options CaptureOptions
	snapshots := countSnapshots(t, &options)
	g := startGated(t, sources, at, options)
	g.wantAll(t, at.Revision, putLarge(t, client, 1))
	line.Pace(100 << 10)
	last := putLarge(t, client, 2*overBudget)
	line.Pace(10 << 20)
	waitFor(t, func() bool { return snapshots.Load() > 0 })
	line.Pace(0)
	g.wantAll(t, at.Revision, last)
}

func TestAStoppedProcessEndsItsWatch(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	now, steps := time.Now(), []time.Duration{0, awakeEvery, time.Hour}
	err := awaitStop(ctx, func() time.Time {
		now, steps = now.Add(steps[0]), steps[1:]
		return now
	})
	if !errors.Is(err, errFellBehind) || len(steps) > 0 {
		t.Errorf("%v, before the steps %v", err, steps)
	}
}

func TestABrokenSnapshotIsTakenAgain(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	at := headOf(t, client)
	last := putLarge(t, client, overBudget)
	line, sources := overLine(cluster)
	var options CaptureOptions
	snapshots := countSnapshots(t, &options)
	count := options.OnEvent
	options.OnEvent = func(e CaptureEvent) {
		count(e)
		if e.Missed > 0 && snapshots.Load() == 1 {
			line.CutAfter(1<<20, io.ErrUnexpectedEOF)
		}
	}
	startGated(t, sources, at, options).wantAll(t, at.Revision, last)
	if snapshots.Load() != 2 {
		t.Errorf("%d snapshots", snapshots.Load())
	}
}

func TestAUserWithoutRootIsToldAboutTheSnapshot(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	at := headOf(t, client)
	putLarge(t, client, overBudget)
	ctx, raw := t.Context(), client.Raw()
	failure := func(_ any, err error) error { return err }
	if err := errors.Join(
		failure(raw.UserAdd(ctx, "root", "secret")), failure(raw.RoleAdd(ctx, "root")), failure(raw.UserGrantRole(ctx, "root", "root")),
		failure(raw.UserAdd(ctx, "reader", "books")), failure(raw.RoleAdd(ctx, "read")), failure(raw.UserGrantRole(ctx, "reader", "read")),
		failure(raw.RoleGrantPermission(ctx, "read", "\x00", "\x00", clientv3.PermissionType(clientv3.PermRead))), failure(raw.AuthEnable(ctx)),
	); err != nil {
		t.Fatal(err)
	}
	reader := cluster.OpenWith(cluster.Members[0].Endpoint(), etcd.Options{Username: "reader", Password: "books"})
	var options CaptureOptions
	snapshots := countSnapshots(t, &options)
	_, err := startGated(t, []etcd.Source{{Name: "a", Client: reader}}, at, options).change(t, at.Revision+1)
	if !errors.Is(err, ErrFarBehind) || !errors.Is(err, etcd.ErrPermission) || snapshots.Load() != 1 {
		t.Errorf("after %d tries: %v", snapshots.Load(), err)
	}
}

// plainArchive returns the options for a new archive of a cluster.
func plainArchive(t *testing.T, cluster *etcdtest.Cluster) ArchiveOptions {
	t.Helper()
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	return ArchiveOptions{
		Archive: archive, Sources: cluster.Sources(), Every: time.Hour, Flush: 200 * time.Millisecond, ScratchDir: t.TempDir(),
		Random: rand.Uint32, Snapshot: Options{Timeout: time.Minute},
	}
}

func TestAWriterCatchesUpFromASnapshot(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	etcdtest.Put(t, client.Raw(), "k", "v")
	options := plainArchive(t, cluster)
	base, err := TakeBase(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	last := putLarge(t, client, overBudget)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	snapshots, stored := 0, base.Info.Last
	options.OnNotice = func(n Notice) {
		switch {
		case n.Capture != nil && n.Capture.Missed > 0:
			snapshots++
		case n.Segment != nil && n.Segment.Summary.First == stored+1:
			stored = n.Segment.Summary.Last
		}
		if stored == last || n.Base != nil {
			cancel()
		}
	}
	if err := Follow(ctx, options); stored != last || snapshots != 1 {
		t.Errorf("revision %d of %d is stored, from %d snapshots: %v", stored, last, snapshots, err)
	}
}
