package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// inBucket is newArchived with a server's keys. A test that put them into the environment could not be parallel.
func inBucket(t *testing.T, server *s3.Server, location string) *archived {
	a := newArchived(t, location)
	a.access.Env = map[string]string{"AWS_ACCESS_KEY_ID": server.AccessKey, "AWS_SECRET_ACCESS_KEY": server.SecretKey}
	return a
}

// TestStoreFaults: whatever the store does, the writer continues, and nothing is missing.
func TestStoreFaults(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	server := s3.StartFake(t)
	proxy := server.Faulty(t)
	a := inBucket(t, server, proxy.URL("archive"))
	w := truth{}
	f := a.follow(cluster.Clients(), nil)
	f.base()
	f.reached(w.puts(t, client, 5))
	for name, fault := range map[string]func(){
		"500": func() { proxy.Refuse(500) }, "403": func() { proxy.Refuse(403) },
		"hangs": proxy.Hang, "cuts": func() { proxy.Cut(200) }, "is slow": func() { proxy.Delay(300 * time.Millisecond) },
	} {
		fault()
		last := w.puts(t, client, 5)
		time.Sleep(500 * time.Millisecond)
		last = max(last, w.puts(t, client, 5))
		proxy.Heal()
		f.reached(last)
		t.Logf("a store that %s: up to revision %d is there", name, last)
	}
	f.stop()
	a.want(w)
}

// TestPruneSlowStore: pruning deletes objects in parallel, so a slow store delays it only a little.
func TestPruneSlowStore(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	server := s3.StartFake(t)
	const together = 4
	var deleting atomic.Int32
	held, release := context.WithTimeout(t.Context(), time.Minute)
	defer release()
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A deletion starts with a HEAD. The first ones get no answer until enough of them wait.
		if r.Method == http.MethodHead {
			if deleting.Add(1) == together {
				release()
			}
			select {
			case <-held.Done():
			case <-r.Context().Done(): // so that a request that is repeated counts once
			}
			deleting.Add(-1)
		}
		server.Handler().ServeHTTP(w, r)
	}))
	defer front.Close()
	server.Endpoint = front.URL
	archive := inBucket(t, server, server.URL("archive")).writer()
	p := &store.Pruning{Timeline: "20260725T120000Z-00000001", Names: []string{"200 segments"}}
	for i := range segment.Revision(200) { // deleting a missing object is not an error
		p.Segments = append(p.Segments, store.Segment{Name: segment.Name{First: i + 1, Last: i + 1, Time: time.Now(), Writer: 1}})
	}
	if err := archive.Prune(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	if !errors.Is(held.Err(), context.Canceled) {
		t.Errorf("fewer than %d objects were deleted at once", together)
	}
}

// TestSpoolFull: if the store accepts nothing, the writer ends before memory or disk are exhausted.
func TestSpoolFull(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	server := s3.StartFake(t)
	proxy := server.Faulty(t)
	a := inBucket(t, server, proxy.URL("archive"))
	f := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) { o.SpoolMax = 64 << 10 })
	f.base()
	proxy.Refuse(500)
	for range 40 {
		etcdtest.Put(t, client.Raw(), "k", noise(16<<10))
		time.Sleep(5 * time.Millisecond)
	}
	select {
	case err := <-f.ended:
		if !errors.Is(err, backup.ErrSpoolFull) {
			t.Errorf("the writer ended with %v, want ErrSpoolFull", err)
		}
	case <-time.After(90 * time.Second):
		t.Fatal("the writer goes on")
	}
}

func noise(n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return string(b)
}

// TestKilledWriter kills a writer at fifty random moments. The archive is valid each time, and at
// the end nothing is missing.
func TestKilledWriter(t *testing.T) {
	needs.Unix(t, "signals")
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	scratch := t.TempDir()
	w := truth{}
	w.puts(t, client, 3)
	for range 50 {
		c, out := a.spawn(cluster.Members[0].ClientURL, scratch, 300*time.Millisecond)
		until := time.Now().Add(time.Duration(50+rand.IntN(500)) * time.Millisecond)
		for time.Now().Before(until) {
			w.puts(t, client, 1)
		}
		if err := c.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		if _ = c.Wait(); c.ProcessState.Exited() {
			t.Fatalf("the writer had ended by itself: %s", out.String())
		}
	}
	// On a slow machine none of them may have completed a base, and the next one is delayed by up to Every.
	f := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) { o.Every, o.ScratchDir = time.Second, scratch })
	f.base()
	f.reached(w.puts(t, client, 3))
	f.stop()
	for _, left := range files(t, scratch) { // a kill may come before a file was unlinked
		if info, err := os.Stat(left); err != nil || info.Size() > 0 {
			t.Errorf("left in the scratch folder: %s, %v", left, err)
		}
	}
	_, list := a.timelines()
	first := int64(0)
	for _, c := range list {
		for _, span := range c.Spans() {
			if first == 0 {
				first = int64(span.First)
			}
		}
	}
	some := truth{} // only some, because each takes a while
	for revision, hash := range w {
		if revision >= first && len(some) < 40 {
			some[revision] = hash
		}
	}
	a.want(some)
}

// TestTwoWriters: two writers use the same timeline at the same time, and their overlapping changes
// are equal.
func TestTwoWriters(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	w := truth{}
	one := a.follow(cluster.Clients(), nil)
	one.base()
	one.reached(w.puts(t, client, 3))
	two := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) { o.Flush = 170 * time.Millisecond })
	two.until("its start", func() bool { return two.started }) // it never writes what the archive has by then
	for range 5 {
		last := w.puts(t, client, 7)
		one.reached(last)
		two.reached(last)
	}
	one.stop()
	last := w.puts(t, client, 3)
	two.reached(last)
	two.stop()
	a.want(w)
}

// TestFork: the cluster is restored while the writer is running. A new timeline starts, and the
// first one keeps its contents.
func TestFork(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	w := truth{}
	f := a.follow(cluster.Clients(), nil)
	f.base()
	w.puts(t, client, 5)
	member := cluster.Members[0]
	member.Stop()
	old := filepath.Join(t.TempDir(), "old")
	if err := os.CopyFS(old, os.DirFS(member.Dir)); err != nil {
		t.Fatal(err)
	}
	member.Start()
	serves(t, client)
	f.reached(w.puts(t, client, 6))
	member.Stop()
	if err := os.RemoveAll(member.Dir); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(member.Dir, os.DirFS(old)); err != nil {
		t.Fatal(err)
	}
	member.Start()
	serves(t, client)
	after := truth{}
	etcdtest.Put(t, client.Raw(), "another", "history")
	for range 12 { // beyond the last captured revision
		after.puts(t, client, 1)
	}
	f.until("another timeline", func() bool { return len(f.opened) > 1 })
	last := after.puts(t, client, 2)
	f.reached(last)
	f.until("its base", func() bool { return f.bases > 1 })
	f.stop()
	archive, list := a.timelines()
	if len(list) != 2 || list[1].Timeline.Reason != store.Fork || list[1].Timeline.Parent != list[0].Timeline.ID {
		t.Fatalf("timelines %+v, want a fork of the first", list)
	}
	for revision, hash := range w {
		if err := restoreOne(t, archive, list[0], revision, hash); err != nil {
			t.Errorf("the first history's revision %d: %v", revision, err)
		}
	}
	if err := restoreOne(t, archive, list[1], last, after[last]); err != nil {
		t.Errorf("the second history's revision %d: %v", last, err)
	}
}

// TestRestoredWithAnotherID: the cluster is restored to just before its last change, which is then
// repeated with another value of the same length. Only the cluster ID shows the difference. A new
// timeline starts, even if bases are taken one by one.
func TestRestoredWithAnotherID(t *testing.T) {
	t.Parallel()
	const uid = "5f1c"
	for _, way := range []string{"followed", "one by one"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			a := newArchived(t, t.TempDir())
			histories := []truth{{}, {}}
			var last int64
			for i, value := range []string{"replicas: 0", "replicas: 3"} {
				cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
				client := cluster.Clients()[0]
				for _, put := range []string{"replicas: 3", value} {
					etcdtest.Put(t, client.Raw(), "deployment", put)
				}
				last = histories[i].note(t, client)
				if way == "one by one" {
					if _, err := backup.TakeBase(t.Context(), backup.ArchiveOptions{
						Archive: a.writer(), Sources: sourcesOf(cluster.Clients()), KubeSystemUID: uid, Every: 1,
						ScratchDir: t.TempDir(), Random: rand.Uint32,
					}); err != nil {
						t.Fatal(err)
					}
					continue
				}
				f := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) { o.KubeSystemUID = uid })
				f.base()
				f.stop()
			}
			archive, list := a.timelines()
			if len(list) != 2 || list[1].Timeline.Reason != store.Fork || list[1].Timeline.Parent != list[0].Timeline.ID {
				t.Fatalf("timelines %+v, want a fork of the first", list)
			}
			for i, w := range histories {
				if err := restoreOne(t, archive, list[i], last, w[last]); err != nil {
					t.Errorf("timeline %d: %v", i, err)
				}
			}
		})
	}
}

// TestPlantedTimelines: an unreadable timeline and one of another cluster don't stop the backup.
func TestPlantedTimelines(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	w := truth{}
	f := a.follow(cluster.Clients(), nil)
	f.base()
	f.reached(w.puts(t, client, 3))
	f.stop()
	archive, list := a.timelines()
	foreign := store.Timeline{ID: store.NewTimelineID(time.Now().Add(time.Hour), 1), Opened: time.Now().Add(time.Hour), Reason: store.First,
		Identity: store.Identity{Cluster: "1", Members: []string{"1"}}}
	if err := archive.OpenTimeline(t.Context(), foreign); err != nil {
		t.Fatal(err)
	}
	damaged := filepath.Join(a.location, "test", "main", string(store.NewTimelineID(time.Now(), 2)))
	if err := os.Mkdir(damaged, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(damaged, "timeline.json"), []byte("junk"))

	f = a.follow(cluster.Clients(), nil)
	last := w.puts(t, client, 3)
	f.reached(last)
	f.stop()
	c, err := archive.Contents(t.Context(), list[0].Timeline)
	if err != nil {
		t.Fatal(err)
	}
	for revision, hash := range w {
		if err := restoreOne(t, archive, c, revision, hash); err != nil {
			t.Errorf("revision %d: %v", revision, err)
		}
	}
}

// serves waits until a member that was started again answers.
func serves(t *testing.T, client *etcd.Client) {
	t.Helper()
	for until := time.Now().Add(20 * time.Second); client.Health(t.Context()) != nil; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(until) {
			t.Fatal("the member does not serve again")
		}
	}
}

// TestCompactedMeanwhile: while no writer runs, etcd is compacted past the end of the archive. A
// new timeline starts, and says where the gap is.
func TestCompactedMeanwhile(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	w := truth{}
	f := a.follow(cluster.Clients(), nil)
	f.base()
	end := w.puts(t, client, 5)
	f.reached(end)
	f.stop()
	head := truth{}.puts(t, client, 10)
	if _, err := client.Raw().Compact(t.Context(), head-2, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	f = a.follow(cluster.Clients(), nil)
	f.base()
	last := w.puts(t, client, 3)
	f.reached(last)
	f.stop()
	archive, list := a.timelines()
	if len(list) != 2 || list[1].Timeline.Reason != store.Gap || list[1].Timeline.After != segment.Revision(end) {
		t.Fatalf("timelines %+v, want a gap after revision %d", list, end)
	}
	if left := list[0].Uncommitted; len(left) != 0 {
		t.Errorf("the old timeline keeps %v", left)
	}
	if err := restoreOne(t, archive, list[1], last, w[last]); err != nil {
		t.Error(err)
	}
	if err := restoreOne(t, archive, list[0], end, w[end]); err != nil {
		t.Error(err)
	}
}

// TestClockSetBack: changes after the clock was set back by an hour are complete and in order.
func TestClockSetBack(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	w := truth{}
	var back atomic.Int64
	clock := func(o *backup.ArchiveOptions) {
		o.Now = func() time.Time { return time.Now().Add(-time.Duration(back.Load())) }
	}
	f := a.follow(cluster.Clients(), clock)
	f.base()
	f.reached(w.puts(t, client, 5))
	back.Store(int64(time.Hour))
	f.reached(w.puts(t, client, 5))
	f.stop()
	f = a.follow(cluster.Clients(), clock) // a writer whose clock is behind from the start
	f.reached(w.puts(t, client, 5))
	f.stop()
	a.want(w)
}

// TestFarBehind: the writer is so far behind that a watch would harm etcd. It takes a base first,
// and nothing is missing.
func TestFarBehind(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	w := truth{}
	f := a.follow(cluster.Clients(), nil)
	f.base()
	f.reached(w.puts(t, client, 5))
	f.stop()
	var busy errgroup.Group
	busy.SetLimit(32) // concurrent writes share a round of consensus
	for i := range 10_100 {
		busy.Go(func() error {
			_, err := client.Raw().Put(t.Context(), "busy", fmt.Sprint(i))
			return err
		})
	}
	if err := busy.Wait(); err != nil {
		t.Fatal(err)
	}
	w.puts(t, client, 1)
	f = a.follow(cluster.Clients(), nil)
	f.base()
	f.reached(w.puts(t, client, 3))
	f.stop()
	if len(f.opened) > 0 {
		t.Errorf("opened %+v, and the base shows that the history is the same", f.opened)
	}
	a.want(w)
}

// small is an archive with a base and a few segments.
func small(t *testing.T) (*archived, truth) {
	t.Helper()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	w := truth{}
	f := a.follow(cluster.Clients(), nil)
	f.base()
	for range 3 {
		f.reached(w.puts(t, client, 2))
	}
	f.stop()
	return a, w
}

// files are an archive's objects.
func files(t *testing.T, dir string) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// flip changes a bit of a file's byte in place. To write the file anew would make ext4 flush it.
func flip(t *testing.T, path string, at int) {
	t.Helper()
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	one := make([]byte, 1)
	_, read := file.ReadAt(one, int64(at))
	one[0] ^= 1 << (at % 8)
	_, written := file.WriteAt(one, int64(at))
	if err := errors.Join(read, written, file.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestEveryByteFlipped: every changed byte is found or harmless. Wrong data is never restored.
func TestEveryByteFlipped(t *testing.T) {
	t.Parallel()
	a, w := small(t)
	var last int64
	for revision := range w {
		last = max(last, revision)
	}
	flips, found := 0, 0
	for _, path := range files(t, a.location) {
		// No restore needs an index or the archive's records. TestDamagedIndexHidesNothing and store.TestDamagedRecordsAreFound flip their bytes.
		if strings.Contains(path, ".kidx") || strings.Contains(filepath.ToSlash(path), "/main/records/") {
			continue
		}
		whole, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		step := max(1, len(whole)/200) // every byte of small objects, some bytes of a base
		for i := 0; i < len(whole); i += step {
			flip(t, path, i)
			flips++
			if err := a.tryRestore(last, w[last]); err != nil {
				found++
				if errors.Is(err, errWrong) {
					t.Errorf("byte %d of %s: %v", i, filepath.Base(path), err)
				}
			}
			flip(t, path, i)
		}
	}
	t.Logf("%d bytes flipped, %d found out", flips, found)
	if found < flips*9/10 {
		t.Errorf("only %d of %d flips were found out", found, flips)
	}
	a.want(w)
}

func write(t *testing.T, path string, b []byte) {
	t.Helper()
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// tryRestore restores the moment out of whatever timeline has it.
func (a *archived) tryRestore(revision int64, hash segment.Hash) error {
	archive := a.reader()
	timelines, err := archive.Timelines(a.t.Context())
	if err != nil {
		return err
	}
	if len(timelines) == 0 {
		return store.ErrNotFound
	}
	c, err := archive.Contents(a.t.Context(), timelines[0])
	if err != nil {
		return err
	}
	return restoreOne(a.t, archive, c, revision, hash)
}

// TestObjectRemoved: whichever object is missing, every revision is restored correctly or refused.
func TestObjectRemoved(t *testing.T) {
	t.Parallel()
	a, w := small(t)
	for _, path := range files(t, a.location) {
		whole, err := os.ReadFile(path)
		if err == nil {
			err = os.Remove(path)
		}
		if err != nil {
			t.Fatal(err)
		}
		refused := 0
		for revision, hash := range w {
			err := a.tryRestore(revision, hash)
			if errors.Is(err, errWrong) {
				t.Errorf("without %s: %v", filepath.Base(path), err)
			}
			if err != nil {
				refused++
			}
		}
		if strings.Contains(path, "seg-") && refused == 0 || strings.Contains(path, "base-") && refused != len(w) {
			t.Errorf("without %s %d of %d moments were refused", filepath.Base(path), refused, len(w))
		}
		write(t, path, whole)
	}
	a.want(w)
}

// TestSealed: without the right identity nothing can be read, and the error says so.
func TestSealed(t *testing.T) {
	t.Parallel()
	a, w := small(t)
	for revision, hash := range w {
		stranger := newArchived(t, a.location)
		if err := stranger.tryRestore(revision, hash); !errors.Is(err, store.ErrSealed) {
			t.Errorf("another identity: %v, want ErrSealed", err)
		}
		break
	}
}

// TestNothingPlain: while a Secret is captured, its value is on the disk only in etcd's own files.
func TestNothingPlain(t *testing.T) {
	needs.Linux(t, "/proc")
	const secret = "plaintext-that-must-not-be-found"
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	scratch := t.TempDir()
	etcdtest.Put(t, client.Raw(), "before", secret)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	seen := make(chan int)
	go func() { // unlinked open files too
		n := 0
		for ctx.Err() == nil {
			n += grepOpen(t, scratch, secret)
			time.Sleep(2 * time.Millisecond)
		}
		seen <- n
	}()
	f := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) { o.ScratchDir, o.Every = scratch, 200*time.Millisecond })
	f.base()
	for range 20 {
		etcdtest.Put(t, client.Raw(), "after", secret)
	}
	f.reached(truth{}.puts(t, client, 1))
	f.until("more bases", func() bool { return f.bases > 2 })
	f.stop()
	cancel()
	if n := <-seen; n > 0 {
		t.Errorf("the secret was seen %d times in the scratch folder's files", n)
	}
	for _, path := range files(t, a.location) {
		b, err := os.ReadFile(path)
		if err != nil || bytes.Contains(b, []byte(secret)) {
			t.Errorf("%s holds it in the clear (%v)", path, err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s has the mode %s, %v", path, info.Mode(), err)
		}
	}
}

// TestDeepVerifyLeavesNoName: the files of verify --deep never have a name, so none is left if it
// is killed.
func TestDeepVerifyLeavesNoName(t *testing.T) {
	needs.Linux(t, "/proc")
	const secret = "plaintext-that-must-have-no-name"
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	etcdtest.Put(t, client.Raw(), "before", secret)
	for i := range 20 {
		etcdtest.Put(t, client.Raw(), fmt.Sprintf("big%d", i), noise(512<<10))
	}
	f := a.follow(cluster.Clients(), nil)
	f.base()
	f.reached(truth{}.puts(t, client, 3))
	f.stop()
	archive, list := a.timelines()
	scratch := t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	type sight struct{ plain, named int }
	seen := make(chan sight)
	go func() {
		var s sight
		for ctx.Err() == nil {
			s.plain += grepOpen(t, scratch, secret)
			left, _ := os.ReadDir(scratch)
			for _, entry := range left { // a new file is still empty
				if info, err := entry.Info(); err == nil && info.Size() > 0 {
					s.named++
				}
			}
		}
		seen <- s
	}()
	v, err := restore.Verify(t.Context(), archive, list[0], restore.VerifyOptions{Deep: true, ScratchDir: scratch})
	cancel()
	s := <-seen
	if err != nil || len(v.Faults) > 0 || s.plain == 0 {
		t.Errorf("verify finds %+v, %v; the database was seen %d times", v.Faults, err, s.plain)
	}
	if s.named > 0 {
		t.Errorf("it had a name %d times", s.named)
	}
	if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}

// grepOpen counts this process's open files below a folder that contain a text.
func grepOpen(t *testing.T, dir, text string) (count int) {
	fds, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Error(err)
	}
	for _, fd := range fds {
		link := filepath.Join("/proc/self/fd", fd.Name())
		target, err := os.Readlink(link)
		if err != nil || !strings.HasPrefix(target, dir) {
			continue
		}
		if b, err := os.ReadFile(link); err == nil && bytes.Contains(b, []byte(text)) {
			count++
		}
	}
	return count
}

// TestPlantedNewerFormat: a segment that claims a newer format doesn't keep the writer from starting.
func TestPlantedNewerFormat(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	a := newArchived(t, t.TempDir())
	f := a.follow(cluster.Clients(), nil)
	f.base()
	f.reached(truth{}.puts(t, cluster.Clients()[0], 3))
	f.stop()
	archive, list := a.timelines()
	timeline := list[0].Timeline.ID
	e, err := archive.Envelope(t.Context(), timeline, list[0].Segments[0])
	if err != nil {
		t.Fatal(err)
	}
	planted, err := e.MarshalBinary()
	if err != nil {
		t.Fatal(err)
	}
	planted = planted[:len(planted)-sha256.Size]
	binary.BigEndian.PutUint16(planted[8:], segment.Version+1)
	sum := sha256.Sum256(planted)
	name := segment.Name{First: 1, Last: 1 << 40, Time: time.Now(), Writer: 9}
	write(t, filepath.Join(archive.Location(), string(timeline), name.String()), append(planted, sum[:]...))

	f = a.follow(cluster.Clients(), nil)
	f.reached(truth{}.puts(t, cluster.Clients()[0], 3))
	f.stop()
	if _, list := a.timelines(); len(list) != 1 {
		t.Errorf("%d timelines, want the same one", len(list))
	}
}
