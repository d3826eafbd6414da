package pruning

import (
	"crypto/ed25519"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/warning"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

var (
	start   = time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	later   = start.AddDate(0, 0, 9)
	keepOne = store.Keep{Last: 1}
)

func open(t *testing.T, dir string, keys store.Keys) *store.Archive {
	t.Helper()
	bucket, err := store.OpenBucket(t.Context(), dir, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, keys)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// addTimeline opens the nth timeline, and lets each writer add a base: one a day, with the revisions 1, 2, and so on.
func addTimeline(t *testing.T, owner *store.Archive, n int, writers ...*store.Archive) store.Timeline {
	t.Helper()
	opened := start.Add(time.Duration(n) * time.Hour)
	timeline := store.Timeline{ID: store.NewTimelineID(opened, uint32(n)), Opened: opened, Reason: store.First}
	if err := owner.OpenTimeline(t.Context(), timeline); err != nil {
		t.Fatal(err)
	}
	for day, a := range writers {
		mark := store.Mark{Revision: segment.Revision(day + 1), Time: opened.AddDate(0, 0, day), Writer: 1}
		size, sum, err := a.PutBase(t.Context(), timeline.ID, mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
		if err = errors.Join(err, a.CommitBase(t.Context(), timeline.ID, mark, store.Info{Last: mark.Revision, StoredSize: size, StoredSHA256: sum})); err != nil {
			t.Fatal(err)
		}
	}
	return timeline
}

func wantBases(t *testing.T, a *store.Archive, timeline store.Timeline, want ...segment.Revision) {
	t.Helper()
	c, err := a.Contents(t.Context(), timeline)
	if err != nil {
		t.Fatal(err)
	}
	var left []segment.Revision
	for _, b := range c.Bases {
		left = append(left, b.Info.Last)
	}
	if !slices.Equal(left, want) {
		t.Errorf("the bases %v are left, want %v", left, want)
	}
}

func addDamagedTimeline(t *testing.T, a *store.Archive) {
	t.Helper()
	dir := filepath.Join(a.Location(), "20260726T120000Z-00000009")
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "timeline.json"), []byte("junk"), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestNewPlan(t *testing.T) {
	a := open(t, t.TempDir(), store.Keys{})
	addTimeline(t, a, 0, a)
	addDamagedTimeline(t, a)
	_, damage := a.Timelines(t.Context())
	if damage == nil {
		t.Fatal("no timeline is damaged")
	}
	deletes, warns := &store.Pruning{Names: []string{"base"}}, &store.Pruning{Warnings: []warning.Warning{warning.Advisory("cold")}}
	for _, test := range []struct {
		name           string
		timelines      []*store.Pruning
		err            error
		deletes, stops bool
	}{
		{name: "nothing"},
		{name: "only a warning", timelines: []*store.Pruning{warns}},
		{name: "one of two timelines", timelines: []*store.Pruning{warns, deletes}, deletes: true},
		{name: "another timeline is damaged", timelines: []*store.Pruning{deletes}, err: damage, deletes: true},
		{name: "the store fails", timelines: []*store.Pruning{deletes}, err: store.ErrUnreachable, stops: true},
		{name: "no trusted writer", timelines: []*store.Pruning{deletes}, err: &store.SignedError{}, stops: true},
	} {
		plan, err := newPlan(test.timelines, test.err)
		if plan.Deletes() != test.deletes || (err != nil) != test.stops || !errors.Is(errors.Join(err, plan.Damage), test.err) {
			t.Errorf("%s: %+v, %v", test.name, plan, err)
		}
	}
}

func TestKeepNews(t *testing.T) {
	var p Pruner
	for _, test := range []struct { // one run after the other
		name     string
		timeline store.Pruning
		reported bool
		findings int
	}{
		{"nothing", store.Pruning{Timeline: "a"}, false, 0},
		{"new findings", store.Pruning{Timeline: "a", Warnings: []warning.Warning{warning.Advisory("cold")}, Ignored: []store.Ignored{{Name: "x"}}}, true, 2},
		{"the same again", store.Pruning{Timeline: "a", Warnings: []warning.Warning{warning.Advisory("cold")}, Ignored: []store.Ignored{{Name: "x"}}}, false, 0},
		{"one more", store.Pruning{Timeline: "a", Ignored: []store.Ignored{{Name: "x"}, {Name: "y"}}}, true, 1},
		{"in another timeline", store.Pruning{Timeline: "b", Warnings: []warning.Warning{warning.Advisory("cold")}}, true, 1},
		{"a deletion", store.Pruning{Timeline: "a", Names: []string{"base"}, Warnings: []warning.Warning{warning.Advisory("cold")}}, true, 0},
	} {
		got := &test.timeline
		if reported := p.keepNews(got); reported != test.reported || len(got.Ignored)+len(got.Warnings) != test.findings {
			t.Errorf("%s: reported %t, %+v", test.name, reported, got)
		}
	}
}

func TestOnlyApplyDeletes(t *testing.T) {
	a := open(t, t.TempDir(), store.Keys{})
	timeline := addTimeline(t, a, 0, a, a, a)
	var p Pruner
	plan, err := p.Plan(t.Context(), a, keepOne, later)
	if err != nil || !plan.Deletes() {
		t.Fatalf("%+v, %v", plan, err)
	}
	wantBases(t, a, timeline, 1, 2, 3)
	if err := p.Apply(t.Context(), a, plan, func(*store.Pruning) {}); err != nil {
		t.Fatal(err)
	}
	wantBases(t, a, timeline, 2, 3) // the archive's last day always stays
}

func TestPruneBesideADamagedTimeline(t *testing.T) {
	a := open(t, t.TempDir(), store.Keys{})
	timeline := addTimeline(t, a, 0, a, a, a)
	addDamagedTimeline(t, a)
	if err := new(Pruner).Prune(t.Context(), a, keepOne, later, func(*store.Pruning) {}); !errors.Is(err, store.ErrDamaged) {
		t.Errorf("%v, want %v", err, store.ErrDamaged)
	}
	wantBases(t, a, timeline, 2, 3) // the archive's last day always stays
}

func TestPruneChecksWhatStays(t *testing.T) {
	a := open(t, t.TempDir(), store.Keys{})
	timeline := addTimeline(t, a, 0, a, a, a)
	bases, err := filepath.Glob(filepath.Join(a.Location(), string(timeline.ID), "base-*.zst"))
	if err != nil || len(bases) != 3 {
		t.Fatalf("%v, %v", bases, err)
	}
	data, err := os.ReadFile(bases[2])
	if err = errors.Join(err, os.WriteFile(bases[2], make([]byte, len(data)), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := new(Pruner).Prune(t.Context(), a, keepOne, later, func(*store.Pruning) {}); !errors.Is(err, store.ErrDamaged) {
		t.Errorf("%v, want %v", err, store.ErrDamaged)
	}
	wantBases(t, a, timeline, 1, 2, 3)
}

func TestPruneNeedsTheWriterOfASignedArchive(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	writer, anybody := open(t, dir, store.Keys{Signer: key}), open(t, dir, store.Keys{})
	timeline := addTimeline(t, writer, 0, writer, writer, anybody)
	err = new(Pruner).Prune(t.Context(), anybody, keepOne, later, nil)
	if _, signed := errors.AsType[*store.SignedError](err); !signed {
		t.Errorf("%v, want a SignedError", err)
	}
	wantBases(t, anybody, timeline, 1, 2, 3)
}
