package backup

import (
	"context"
	"crypto/ed25519"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func emptyArchive(t *testing.T) *store.Archive {
	t.Helper()
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// addTimeline stores a timeline with one base.
func addTimeline(t *testing.T, a *store.Archive, timeline store.Timeline, taken time.Time) {
	t.Helper()
	mark := store.Mark{Revision: 10, Time: taken, Writer: 1}
	size, sum, err := a.PutBase(t.Context(), timeline.ID, mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
	err = errors.Join(err, a.OpenTimeline(t.Context(), timeline),
		a.CommitBase(t.Context(), timeline.ID, mark, store.Info{Last: 10, Keys: 7, StoredSize: size, StoredSHA256: sum}))
	if err != nil {
		t.Fatal(err)
	}
}

// twoHistories is an archive with a first timeline and a fork of it, each with one base.
func twoHistories(t *testing.T) (*store.Archive, []store.TimelineID) {
	t.Helper()
	a := emptyArchive(t)
	var ids []store.TimelineID
	at := time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	for i, reason := range []store.Reason{store.First, store.Fork} {
		at = at.Add(time.Hour)
		id := store.NewTimelineID(at, uint32(i))
		addTimeline(t, a, store.Timeline{ID: id, Opened: at, Reason: reason}, at)
		ids = append(ids, id)
	}
	return a, ids
}

func TestBackupsMarksACopy(t *testing.T) {
	at := time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	for ended, isCopy := range map[time.Duration]bool{time.Minute: false, 2 * time.Hour: true} {
		a := emptyArchive(t)
		original := store.Timeline{ID: store.NewTimelineID(at, 0), Opened: at, Reason: store.First, Identity: store.Identity{Cluster: "a", KubeSystemUID: "u"}}
		fork := store.Timeline{
			ID: store.NewTimelineID(at.Add(time.Hour), 1), Opened: at.Add(time.Hour), Reason: store.Fork, Parent: original.ID, After: 5,
			Identity: store.Identity{Cluster: "b", KubeSystemUID: "u"},
		}
		addTimeline(t, a, original, at.Add(ended))
		addTimeline(t, a, fork, fork.Opened)
		survey, err := a.Survey(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		list := historiesOf(survey)
		if list[0].Copy || list[1].Copy != isCopy {
			t.Errorf("the original ends after %s: %+v, %v", ended, list, err)
		}
	}
}

func TestKeepFlags(t *testing.T) {
	f := keepFlags{Within: "2d", maxSize: "1GiB", Rules: store.Keep{Daily: 3}}
	if err := f.complete(); err != nil || f.Rules != (store.Keep{Within: 48 * time.Hour, Daily: 3, MaxSize: 1 << 30}) {
		t.Errorf("%+v, %v", f.Rules, err)
	}
	if got := strings.Join(f.Args(), " "); got != "--keep-daily 3 --keep-within 2d --max-size 1GiB" {
		t.Errorf("as flags again: %s", got)
	}
	for _, bad := range []keepFlags{{Within: "x"}, {Within: "-1h"}, {maxSize: "x"}, {Rules: store.Keep{Last: -1}}, {All: true, Rules: store.Keep{Last: 1}}} {
		if err := bad.complete(); err == nil {
			t.Errorf("%+v is taken", bad)
		}
	}
}

// --follow prunes by the same rules, and keeps recent backups.
func TestKeepApply(t *testing.T) {
	a, _ := twoHistories(t)
	f := keepFlags{Rules: store.Keep{Last: 1}, pruner: store.RepeatedPruner{Decided: true}}
	err := f.apply(context.Background(), a, time.Date(2026, 7, 30, 0, 0, 0, 0, time.UTC), func(*store.Pruning) { t.Error("the only base of a history goes") })
	if err != nil {
		t.Error(err)
	}
}

// Damage in one timeline does not keep the others from being pruned.
func TestKeepApplyBesideDamage(t *testing.T) {
	a, ids := twoHistories(t)
	start := time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	for _, id := range ids {
		for day := range 5 {
			mark := store.Mark{Revision: segment.Revision(1000 + day), Time: start.AddDate(0, 0, day), Writer: 1}
			size, sum, err := a.PutBase(t.Context(), id, mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
			if err = errors.Join(err, a.CommitBase(t.Context(), id, mark, store.Info{Last: mark.Revision, StoredSize: size, StoredSHA256: sum})); err != nil {
				t.Fatal(err)
			}
		}
	}
	newest, err := filepath.Glob(filepath.Join(a.Location(), string(ids[0]), "base-*3ec-*.zst"))
	damaged := filepath.Join(a.Location(), "20260726T120000Z-00000009")
	if err != nil || len(newest) != 1 {
		t.Fatalf("data of the newest base: %v, %v", newest, err)
	}
	if err := errors.Join(os.WriteFile(newest[0], make([]byte, 14), 0o600), os.Mkdir(damaged, 0o700), os.WriteFile(filepath.Join(damaged, "timeline.json"), []byte("junk"), 0o600)); err != nil {
		t.Fatal(err)
	}
	f, pruned := keepFlags{Rules: store.Keep{Last: 1}, pruner: store.RepeatedPruner{Decided: true}}, []store.TimelineID(nil)
	err = f.apply(t.Context(), a, start.AddDate(0, 0, 9), func(p *store.Pruning) { pruned = append(pruned, p.Timeline) })
	if !errors.Is(err, store.ErrDamaged) || !slices.Equal(pruned, ids[1:]) {
		t.Errorf("pruned %v, %v, want %v, and %v", pruned, err, ids[1:], store.ErrDamaged)
	}
}

// A writer that signs counts only its own bases when pruning. Those that somebody else wrote
// stay, and are reported once.
func TestKeepApplyOfASigningWriter(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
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
	writer, anybody := open(store.Keys{Signer: key}), open(store.Keys{})
	start := time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	timeline := store.Timeline{ID: store.NewTimelineID(start, 1), Opened: start, Reason: store.First}
	if err := writer.OpenTimeline(t.Context(), timeline); err != nil {
		t.Fatal(err)
	}
	for day, a := range []*store.Archive{anybody, writer, writer, writer, anybody} {
		mark := store.Mark{Revision: segment.Revision(day + 1), Time: start.AddDate(0, 0, day), Writer: 1}
		size, sum, err := a.PutBase(t.Context(), timeline.ID, mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
		if err = errors.Join(err, a.CommitBase(t.Context(), timeline.ID, mark, store.Info{Last: mark.Revision, StoredSize: size, StoredSHA256: sum})); err != nil {
			t.Fatal(err)
		}
	}
	if err := writer.PutIdle(t.Context(), timeline.ID, store.Mark{Revision: 4, Time: start.AddDate(0, 0, 4), Writer: 1}); err != nil {
		t.Fatal(err)
	}
	f, told, now := keepFlags{Rules: store.Keep{Last: 1}, pruner: store.RepeatedPruner{Decided: true}}, 0, start.AddDate(0, 0, 9)
	var usage *cli.UsageError
	if err := f.apply(t.Context(), anybody, now, nil); !errors.As(err, &usage) {
		t.Errorf("by a writer without a key: %v, want a usage error", err)
	}
	for range 2 {
		if err := f.apply(t.Context(), writer.Own(), now, func(p *store.Pruning) { told += len(p.Ignored) }); err != nil {
			t.Fatal(err)
		}
	}
	c, err := anybody.Contents(t.Context(), timeline)
	if err != nil {
		t.Fatal(err)
	}
	var left []segment.Revision
	for _, b := range c.Bases {
		left = append(left, b.Info.Last)
	}
	p := &store.Pruning{Timeline: "t", Ignored: []store.Ignored{{Name: "a", Reason: "x"}, {Name: "b", Reason: "y"}, {Name: "c", Reason: "x"}}}
	if lines := strings.Join(p.LeftAlone(), "; "); lines != "a and 1 more in timeline t: x; b in timeline t: y" {
		t.Errorf("left alone: %s", lines)
	}
	if !slices.Equal(left, []segment.Revision{1, 4, 5}) || told != 2 {
		t.Errorf("bases of revisions %v are left, and %d were told of, want 1, 4 and 5, and 2", left, told)
	}
}
