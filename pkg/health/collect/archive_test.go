package collect

import (
	"crypto/ed25519"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

var noon = time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)

// Names that anyone can add don't make an old archive look fresh to a user who knows its
// writer.
func TestSignedArchive(t *testing.T) {
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	open := func(keys store.Keys) *store.Archive {
		a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, keys)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	start, now := noon, noon.AddDate(0, 0, 9)
	timeline := store.Timeline{ID: store.NewTimelineID(start, 1), Opened: start, Reason: store.First}
	later := store.Timeline{ID: store.NewTimelineID(now, 2), Opened: now, Reason: store.Fork, Parent: timeline.ID}
	base := func(a *store.Archive, timeline store.TimelineID, revision segment.Revision, at time.Time) {
		t.Helper()
		mark := store.Mark{Revision: revision, Time: at, Writer: 1}
		size, sum, err := a.PutBase(t.Context(), timeline, mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
		if err = errors.Join(err, a.CommitBase(t.Context(), timeline, mark, store.Info{Last: revision, StoredSize: size, StoredSHA256: sum})); err != nil {
			t.Fatal(err)
		}
	}
	writer, anybody := open(store.Keys{Signer: key}), open(store.Keys{})
	if err := errors.Join(writer.OpenTimeline(t.Context(), timeline), anybody.OpenTimeline(t.Context(), later)); err != nil {
		t.Fatal(err)
	}
	base(writer, timeline.ID, 10, start)
	base(anybody, timeline.ID, 20, now)
	base(anybody, later.ID, 20, now)
	planted := segment.Name{First: 11, Last: 30, Time: now, Writer: 2}.String()
	if err := errors.Join(anybody.PutIdle(t.Context(), timeline.ID, store.Mark{Revision: 10, Time: now, Writer: 2}),
		os.WriteFile(filepath.Join(writer.Location(), string(timeline.ID), planted), make([]byte, 300), 0o600)); err != nil {
		t.Fatal(err)
	}
	for want, keys := range map[time.Time]store.Keys{start: {Trusted: []ed25519.PublicKey{public}}, now: {}} {
		if found, err := Archive(t.Context(), open(keys), store.Identity{}); err != nil || !found.LastCapture.Equal(want) || !found.LastBase.Equal(want) {
			t.Errorf("with %d trusted writers: %+v, %v; want %s", len(keys.Trusted), found, err, want)
		}
	}
	// Nor does a file that anyone can add turn the age into "not measured".
	damaged := filepath.Join(writer.Location(), "20260726T120000Z-00000009")
	if err := errors.Join(os.Mkdir(damaged, 0o700), os.WriteFile(filepath.Join(damaged, "timeline.json"), []byte("junk"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if found, err := Archive(t.Context(), anybody, store.Identity{}); err != nil || !found.LastCapture.Equal(now) || found.Location != anybody.Location() {
		t.Errorf("beside a damaged timeline: %+v, %v, want %s", found, err, now)
	}
}
