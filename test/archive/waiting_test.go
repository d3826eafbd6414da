package archive

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// refusing is an archive whose store takes no upload, while its first writer runs.
type refusing struct {
	*archived
	proxy   *s3.Proxy
	client  *etcd.Client
	scratch string
	plain   bool
	truth   truth
	first   *waiter
}

// waiter is a follower that also knows what waits for the store.
type waiter struct {
	*follower
	captured int64
}

func startRefusing(t *testing.T, plain bool) *refusing {
	t.Helper()
	t.Parallel()
	needs.Unix(t, "locks")
	server := s3.StartFake(t)
	r := &refusing{proxy: server.Faulty(t), scratch: t.TempDir(), plain: plain, truth: truth{}}
	r.archived, r.client = inBucket(t, server, r.proxy.URL("archive")), etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Clients()[0]
	r.first = r.start(nil)
	r.first.base()
	r.first.reached(r.truth.puts(t, r.client, 3))
	r.proxy.Refuse(403)
	return r
}

func (r *refusing) start(change func(*backup.ArchiveOptions)) *waiter {
	w := &waiter{}
	var started sync.WaitGroup
	started.Add(1)
	w.follower = r.follow([]*etcd.Client{r.client}, func(o *backup.ArchiveOptions) {
		o.ScratchDir, o.LastPut = r.scratch, 100*time.Millisecond
		if r.plain {
			o.Archive = r.open(store.Keys{})
		}
		see := o.OnNotice
		o.OnNotice = func(n backup.Notice) {
			started.Wait()
			w.mu.Lock()
			w.captured = max(w.captured, int64(n.Captured))
			w.mu.Unlock()
			see(n)
		}
		if change != nil {
			change(o)
		}
	})
	started.Done()
	return w
}

// wait makes changes that wait in w's spool.
func (r *refusing) wait(w *waiter) (last int64) {
	r.t.Helper()
	last = r.truth.puts(r.t, r.client, 3)
	w.until("the changes to wait", func() bool { return w.captured >= last })
	return last
}

// forget compacts all but the newest revision.
func (r *refusing) forget(last int64) {
	r.t.Helper()
	if _, err := r.client.Raw().Compact(r.t.Context(), last-1, clientv3.WithCompactPhysical()); err != nil {
		r.t.Fatal(err)
	}
}

func (w *waiter) end() error {
	w.cancel()
	return <-w.ended
}

func (r *refusing) upload(a *store.Archive, scratch string) (warnings []string) {
	r.t.Helper()
	err := backup.UploadWaiting(r.t.Context(), backup.ArchiveOptions{Archive: a, ScratchDir: scratch, OnNotice: func(n backup.Notice) {
		if !n.Warning.IsZero() {
			warnings = append(warnings, n.Warning.String())
		}
	}})
	if err != nil {
		r.t.Fatal(err)
	}
	return warnings
}

func (r *refusing) wantNothingLeft() {
	r.t.Helper()
	if left := files(r.t, r.scratch); len(left) > 0 {
		r.t.Errorf("left in the scratch folder: %v", left)
	}
}

// Each writer goes on where the last one's files end, although the store still refuses them.
func TestWaitingChangesOutliveTheirWriters(t *testing.T) {
	r := startRefusing(t, false)
	r.forget(r.wait(r.first))
	if err := r.first.end(); !strings.Contains(err.Error(), "for the next writer") {
		t.Errorf("the first writer ended with %v", err)
	}
	second := r.start(nil)
	r.forget(r.wait(second))
	_ = second.end()
	r.proxy.Heal()
	third := r.start(nil)
	third.reached(r.truth.puts(t, r.client, 1))
	third.stop()
	r.want(r.truth)
	r.wantNothingLeft()
}

// A copy of the folder is what a kill leaves. The files of a writer that runs are its own.
func TestWaitingChangesOfAKilledWriter(t *testing.T) {
	r := startRefusing(t, false)
	r.wait(r.first)
	if r.upload(r.writer(), r.scratch); len(files(t, r.scratch)) == 0 {
		t.Fatal("the files of a running writer are gone")
	}
	killed := t.TempDir()
	if err := os.CopyFS(killed, os.DirFS(r.scratch)); err != nil {
		t.Fatal(err)
	}
	_ = r.first.end()
	r.scratch = killed
	dir := filepath.Join(killed, backup.WaitingDir)
	if err := errors.Join(os.Chmod(dir, 0o700), os.WriteFile(filepath.Join(dir, ".segment.kubectl-etcd-AAAAAAAAAA.part"), []byte("half"), 0o600)); err != nil {
		t.Fatal(err)
	}
	r.proxy.Heal()
	options := backup.ArchiveOptions{Archive: r.writer(), Sources: sourcesOf([]*etcd.Client{r.client}), ScratchDir: killed, Every: 1, Random: rand.Uint32}
	r.forget(r.truth.note(t, r.client))
	r.truth.puts(t, r.client, 1)
	if _, err := backup.TakeBase(t.Context(), options); err != nil {
		t.Fatal(err)
	}
	r.want(r.truth)
	r.wantNothingLeft()
}

func TestWaitingChangesAreOnlyForTheirArchive(t *testing.T) {
	r := startRefusing(t, false)
	r.wait(r.first)
	_ = r.first.end()
	r.proxy.Heal()
	left := files(t, r.scratch)
	other := newArchived(t, t.TempDir())
	f := other.follow([]*etcd.Client{r.client}, func(o *backup.ArchiveOptions) { o.ScratchDir = r.scratch })
	f.base()
	f.stop()
	r.upload(r.open(store.Keys{}), r.scratch) // it would store them under the name of plain objects
	if now := files(t, r.scratch); len(now) != len(left) {
		t.Fatalf("other writers have left %v of %v", now, left)
	}
	dir := filepath.Join(r.scratch, backup.WaitingDir)
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if r.upload(r.writer(), r.scratch); len(files(t, r.scratch)) != len(left) {
		t.Fatal("files that anyone could have put there were taken")
	}
	old := time.Now().AddDate(0, -2, 0)
	abandoned := filepath.Join(dir, "0-0-0.waiting")
	if err := errors.Join(os.Chmod(dir, 0o755), os.WriteFile(abandoned, nil, 0o600), os.Chtimes(abandoned, old, old)); err != nil {
		t.Fatal(err)
	}
	withNewKey := *r.archived
	withNewKey.identity = other.identity
	r.upload(withNewKey.writer(), r.scratch)
	r.want(r.truth)
	r.wantNothingLeft()
}

func TestWaitingChangesThatCannotBeUsed(t *testing.T) {
	for says, spoil := range map[string]func(r *refusing){
		"are lost": func(r *refusing) {
			if err := os.Truncate(files(r.t, r.scratch)[0], 100); err != nil {
				r.t.Fatal(err)
			}
		},
		"were deleted": func(r *refusing) { flip(r.t, files(r.t, r.scratch)[0], 100) },
		"another writer": func(r *refusing) { // of an etcd that was restored with its IDs, and has made one revision since
			archive, list := r.timelines()
			last := list[0].Segments[len(list[0].Segments)-1]
			e, err := archive.Envelope(r.t.Context(), list[0].Timeline.ID, last)
			if err != nil {
				r.t.Fatal(err)
			}
			e.Summary.First, e.Summary.Last, e.Summary.LastTime = last.Last+1, last.Last+1, time.Now()
			if err := r.writer().PutSegment(r.t.Context(), list[0].Timeline.ID, e, bytes.NewReader(make([]byte, e.Body.Size))); err != nil {
				r.t.Fatal(err)
			}
		},
	} {
		t.Run(says, func(t *testing.T) {
			r := startRefusing(t, false)
			r.wait(r.first)
			last := r.wait(r.first)
			_ = r.first.end()
			r.proxy.Heal()
			spoil(r)
			if warnings := r.upload(r.writer(), r.scratch); !strings.Contains(strings.Join(warnings, "\n"), says) {
				t.Errorf("the warnings are %q", warnings)
			}
			if _, list := r.timelines(); int64(list[0].Segments[len(list[0].Segments)-1].Last) >= last {
				t.Errorf("they were uploaded: %+v", list[0].Segments)
			}
			r.wantNothingLeft()
		})
	}
}

// Restarts add nothing to a full spool, and it doesn't end the writer that could empty it.
func TestInheritedSpoolIsFull(t *testing.T) {
	r := startRefusing(t, false)
	etcdtest.Put(t, r.client.Raw(), "k", noise(64<<10))
	r.wait(r.first)
	_ = r.first.end()
	before := len(files(t, r.scratch))
	next := r.start(func(o *backup.ArchiveOptions) { o.SpoolMax = 16 << 10 })
	last := r.truth.puts(t, r.client, 1)
	next.until("some failures", func() bool { return len(next.errs) > 2 })
	if now := files(t, r.scratch); len(now) != before {
		t.Errorf("%d files have become %v", before, now)
	}
	r.proxy.Heal()
	next.reached(last)
	next.stop()
	r.want(r.truth)
}

func TestWaitingChangesOfAPlainArchiveStayOffTheDisk(t *testing.T) {
	r := startRefusing(t, true)
	r.wait(r.first)
	r.wantNothingLeft()
	if n := grepOpen(t, r.scratch, "KETCDLOG"); n > 0 {
		t.Errorf("%d open files have a plain body", n)
	}
	if err := r.first.end(); !strings.Contains(err.Error(), "are lost once") {
		t.Errorf("the writer ended with %v", err)
	}
	r.wantNothingLeft()
}
