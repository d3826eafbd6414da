package cmd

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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// twoHistories is an archive with a first timeline and a fork of it, each with one base.
func twoHistories(t *testing.T) (*store.Archive, []store.TimelineID) {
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
	var ids []store.TimelineID
	at := time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	for i, reason := range []store.Reason{store.First, store.Fork} {
		at = at.Add(time.Hour)
		id := store.NewTimelineID(at, uint32(i))
		mark := store.Mark{Revision: 10, Time: at, Writer: 1}
		size, sum, err := a.PutBase(t.Context(), id, mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
		err = errors.Join(err, a.OpenTimeline(t.Context(), store.Timeline{ID: id, Opened: at, Reason: reason}),
			a.CommitBase(t.Context(), id, mark, store.Info{Last: 10, Keys: 7, StoredSize: size, StoredSHA256: sum}))
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	return a, ids
}

// If there are several timelines, the caller must choose one.
func TestHistory(t *testing.T) {
	a, ids := twoHistories(t)
	_, all, err := (&archiveFlags{}).history(t.Context(), a)
	var usage *usageError
	if !errors.As(err, &usage) || len(all) != 2 {
		t.Fatalf("%v, %d timelines, want a usage error about two", err, len(all))
	}
	for _, part := range []string{string(ids[0]), string(ids[1]), "revision 10", "7 keys", "fork", "2026-07-25T13:00:00Z"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("the error lacks %q: %v", part, err)
		}
	}
	c, _, err := (&archiveFlags{timeline: string(ids[0])}).history(t.Context(), a)
	if err != nil || c.Timeline.ID != ids[0] {
		t.Errorf("chosen: %v", err)
	}
	if _, _, err := (&archiveFlags{timeline: "none"}).history(t.Context(), a); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("one that is not there: %v", err)
	}
	damaged := filepath.Join(a.Location(), "20260726T120000Z-00000009")
	if err := errors.Join(os.Mkdir(damaged, 0o700), os.WriteFile(filepath.Join(damaged, "timeline.json"), []byte("junk"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := (&archiveFlags{}).history(t.Context(), a); !errors.Is(err, store.ErrDamaged) {
		t.Errorf("beside a damaged one: %v, want %v", err, store.ErrDamaged)
	}
	if c, _, err := (&archiveFlags{timeline: string(ids[0])}).history(t.Context(), a); err != nil || c.Timeline.ID != ids[0] {
		t.Errorf("chosen beside a damaged one: %v", err)
	}
}

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"-15m": "2026-07-25T11:45:00Z", "-2d": "2026-07-23T12:00:00Z", "2026-07-25T14:30:00+02:00": "2026-07-25T12:30:00Z",
		"2026-07-25 10:00Z": "2026-07-25T10:00:00Z", "2026-07-25T10:00:00.5Z": "2026-07-25T10:00:00.5Z",
		"2026-07-25T10:00:00": "", "yesterday": "", "-x": "", "--5m": "",
		"1h": "2026-07-25T11:00:00Z", "10:00": "2026-07-25T10:00:00Z", "12:00:01": "2026-07-24T12:00:01Z",
	} {
		got, err := parseMoment(text, now)
		if (err == nil) != (want != "") || err == nil && got.UTC().Format(time.RFC3339Nano) != want {
			t.Errorf("%q is %s, %v, want %q", text, got, err, want)
		}
	}
}

func TestSummerTime(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	night := time.Date(2027, 3, 28, 1, 0, 0, 0, berlin)
	if got, err := parseMoment("02:30", night); err != nil || night.Sub(got) != 22*time.Hour+30*time.Minute {
		t.Errorf("the day before it starts: %s, %v", got, err)
	}
	if _, err := parseWhen("02:30", night.Add(5*time.Hour)); err == nil || !strings.Contains(err.Error(), "summer time") {
		t.Errorf("a time that was skipped: %v", err)
	}
	for _, hour := range []int{0, 3, 23} {
		now := time.Date(2026, 10, 25, hour, 45, 0, 0, time.UTC).In(berlin)
		for text, twice := range map[string]bool{"01:30": false, "02:30": true, "03:30": false} {
			if got, err := parseMoment(text, now); (err != nil) != twice {
				t.Errorf("%s at %s: %s, %v", text, now, got, err)
			}
		}
	}
}

func TestParseBytes(t *testing.T) {
	for text, want := range map[string]int64{"0": 0, "4096": 4096, "1KiB": 1024, "20MB": 20e6, "1.5GiB": 3 << 29, "2 GB": 2e9, "1T": 1e12} {
		if got, err := parseBytes(text); err != nil || got != want {
			t.Errorf("%q is %d, %v, want %d", text, got, err, want)
		}
	}
	for _, bad := range []string{"", "x", "1X", "-1", "1 2", "GiB"} {
		if got, err := parseBytes(bad); err == nil {
			t.Errorf("%q is taken for %d", bad, got)
		}
	}
}

func TestKeepFlags(t *testing.T) {
	f := keepFlags{within: "2d", maxSize: "1GiB", rules: store.Keep{Daily: 3}}
	if err := f.complete(); err != nil || f.rules != (store.Keep{Within: 48 * time.Hour, Daily: 3, MaxSize: 1 << 30}) {
		t.Errorf("%+v, %v", f.rules, err)
	}
	if got := strings.Join(f.args(), " "); got != "--keep-daily 3 --keep-within 2d --max-size 1GiB" {
		t.Errorf("as flags again: %s", got)
	}
	for _, bad := range []keepFlags{{within: "x"}, {within: "-1h"}, {maxSize: "x"}, {rules: store.Keep{Last: -1}}, {all: true, rules: store.Keep{Last: 1}}} {
		if err := bad.complete(); err == nil {
			t.Errorf("%+v is taken", bad)
		}
	}
}

// --follow prunes by the same rules, and keeps recent backups.
func TestKeepApply(t *testing.T) {
	a, _ := twoHistories(t)
	f := keepFlags{rules: store.Keep{Last: 1}}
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
	f, pruned := keepFlags{rules: store.Keep{Last: 1}}, []store.TimelineID(nil)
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
	f, told, now := keepFlags{rules: store.Keep{Last: 1}}, 0, start.AddDate(0, 0, 9)
	var usage *usageError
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
	if lines := strings.Join(leftAlone(p), "; "); lines != "a and 1 more in timeline t: x; b in timeline t: y" {
		t.Errorf("left alone: %s", lines)
	}
	if !slices.Equal(left, []segment.Revision{1, 4, 5}) || told != 2 {
		t.Errorf("bases of revisions %v are left, and %d were told of, want 1, 4 and 5, and 2", left, told)
	}
}

// A restore has to exceed the highest revision of all timelines. A planted name can't make that impossible.
func TestHighestBesideAPlantedName(t *testing.T) {
	a, ids := twoHistories(t)
	for _, last := range []segment.Revision{30, 1 << 62} {
		name := segment.Name{First: 11, Last: last, Time: noon, Writer: 2}.String()
		if err := os.WriteFile(filepath.Join(a.Location(), string(ids[1]), name), make([]byte, 300), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, _, _ := testSession(nil)
	f := archiveFlags{location: strings.TrimSuffix(a.Location(), "/c/main"), timeline: string(ids[0])}
	source, err := f.openSource(t.Context(), s, "", restore.When{Revision: 10})
	if err != nil {
		t.Fatal(err)
	}
	if err := source.close(); err != nil || source.highest != 30 {
		t.Errorf("the highest revision is %d, %v, want 30", source.highest, err)
	}
}
