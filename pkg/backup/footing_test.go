package backup

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestOnlyADeletedOrOverwrittenBaseIsLost(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster, dir := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}), t.TempDir()
	bucket, err := store.OpenBucket(t.Context(), dir, true)
	must(err)
	defer bucket.Close()
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	must(err)
	s := newSession(ArchiveOptions{Archive: a, Sources: cluster.Sources(), Every: time.Hour, ScratchDir: t.TempDir(), Random: rand.Uint32})
	take := func() store.Mark {
		etcdtest.Put(t, cluster.Clients()[0].Raw(), "a", "1")
		base, err := TakeBase(t.Context(), s.options)
		must(err)
		s.timeline = base.Timeline
		return base.Mark
	}
	want := func(when string, lost bool) {
		t.Helper()
		if got := s.lostFooting(t.Context()); got != lost {
			t.Errorf("%s: the base is lost: %t", when, got)
		}
	}
	take() // an older one doesn't show that the changes since are there
	own := take()
	must(s.locate(t.Context()))
	s.review(t.Context())
	want("it is there", false)

	must(os.Rename(filepath.Join(dir, "c"), filepath.Join(dir, "away")))
	want("the share is not mounted", false)
	must(os.Rename(filepath.Join(dir, "away"), filepath.Join(dir, "c")))

	later := take()
	must(a.DiscardBase(t.Context(), s.timeline, own))
	want("a later one has replaced it", false)
	must(a.DiscardBase(t.Context(), s.timeline, later))
	want("that one is deleted too", true)
	want("it was reported", false)

	last := take()
	want("a new one is there", false)
	data, err := filepath.Glob(filepath.Join(dir, "c/main/*/base-"+last.Revision.String()+"*.zst"))
	must(err)
	stored, err := os.Stat(data[0])
	must(err)
	must(os.WriteFile(data[0], make([]byte, stored.Size()), 0o600))
	must(os.Chtimes(data[0], time.Time{}, stored.ModTime().Add(time.Second)))
	want("it is overwritten with as many bytes", true)
	want("that was reported", false)
}
