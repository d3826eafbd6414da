package store

import (
	"crypto/ed25519"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

var (
	start        = time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	pruningLater = start.AddDate(0, 0, 9)
	keepOne      = Keep{Last: 1}
)

func open(t *testing.T, dir string, keys Keys) *Archive {
	t.Helper()
	bucket, err := OpenBucket(t.Context(), dir, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	a, err := NewArchive(bucket, ArchiveID{Name: "c", Etcd: "main"}, keys)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// addTimeline opens the nth timeline, and lets each writer add a base: one a day, with the revisions 1, 2, and so on.
func addTimeline(t *testing.T, owner *Archive, n int, writers ...*Archive) Timeline {
	t.Helper()
	opened := start.Add(time.Duration(n) * time.Hour)
	timeline := Timeline{ID: NewTimelineID(opened, uint32(n)), Opened: opened, Reason: First}
	if err := owner.OpenTimeline(t.Context(), timeline); err != nil {
		t.Fatal(err)
	}
	for day, a := range writers {
		mark := Mark{Revision: segment.Revision(day + 1), Time: opened.AddDate(0, 0, day), Writer: 1}
		size, sum, err := a.PutBase(t.Context(), timeline.ID, mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
		if err = errors.Join(err, a.CommitBase(t.Context(), timeline.ID, mark, Info{Last: mark.Revision, StoredSize: size, StoredSHA256: sum})); err != nil {
			t.Fatal(err)
		}
	}
	return timeline
}

func wantBases(t *testing.T, a *Archive, timeline Timeline, want ...segment.Revision) {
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

func addDamagedTimeline(t *testing.T, a *Archive) {
	t.Helper()
	dir := filepath.Join(a.Location(), "20260726T120000Z-00000009")
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "timeline.json"), []byte("junk"), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestNewPlan(t *testing.T) {
	a := open(t, t.TempDir(), Keys{})
	addTimeline(t, a, 0, a)
	addDamagedTimeline(t, a)
	_, damage := a.Timelines(t.Context())
	if damage == nil {
		t.Fatal("no timeline is damaged")
	}
	deletes, warns := &Pruning{Names: []string{"base"}}, &Pruning{Warnings: []warning.Warning{warning.Advisory(warning.State, "cold")}}
	for _, test := range []struct {
		name           string
		timelines      []*Pruning
		err            error
		deletes, stops bool
	}{
		{name: "nothing"},
		{name: "only a warning", timelines: []*Pruning{warns}},
		{name: "one of two timelines", timelines: []*Pruning{warns, deletes}, deletes: true},
		{name: "another timeline is damaged", timelines: []*Pruning{deletes}, err: damage, deletes: true},
		{name: "the store fails", timelines: []*Pruning{deletes}, err: ErrUnreachable, stops: true},
		{name: "no trusted writer", timelines: []*Pruning{deletes}, err: &SignedError{}, stops: true},
	} {
		plan, err := newPlan(test.timelines, test.err)
		if plan.Deletes() != test.deletes || (err != nil) != test.stops || !errors.Is(errors.Join(err, plan.Damage), test.err) {
			t.Errorf("%s: %+v, %v", test.name, plan, err)
		}
	}
}

func TestKeepNews(t *testing.T) {
	var p RepeatedPruner
	for _, test := range []struct { // one run after the other
		name     string
		timeline Pruning
		reported bool
		findings int
	}{
		{"nothing", Pruning{Timeline: "a"}, false, 0},
		{"new findings", Pruning{Timeline: "a", Warnings: []warning.Warning{warning.Advisory(warning.State, "cold")}, Ignored: []Ignored{{Name: "x"}}}, true, 2},
		{"the same again", Pruning{Timeline: "a", Warnings: []warning.Warning{warning.Advisory(warning.State, "cold")}, Ignored: []Ignored{{Name: "x"}}}, false, 0},
		{"one more", Pruning{Timeline: "a", Ignored: []Ignored{{Name: "x"}, {Name: "y"}}}, true, 1},
		{"in another timeline", Pruning{Timeline: "b", Warnings: []warning.Warning{warning.Advisory(warning.State, "cold")}}, true, 1},
		{"a deletion", Pruning{Timeline: "a", Names: []string{"base"}, Warnings: []warning.Warning{warning.Advisory(warning.State, "cold")}}, true, 0},
	} {
		got := &test.timeline
		if reported := p.keepNews(got); reported != test.reported || len(got.Ignored)+len(got.Warnings) != test.findings {
			t.Errorf("%s: reported %t, %+v", test.name, reported, got)
		}
	}
}

func TestOnlyApplyDeletes(t *testing.T) {
	a := open(t, t.TempDir(), Keys{})
	timeline := addTimeline(t, a, 0, a, a, a)
	p := RepeatedPruner{Decided: true}
	plan, err := p.Plan(t.Context(), a, keepOne, pruningLater)
	if err != nil || !plan.Deletes() {
		t.Fatalf("%+v, %v", plan, err)
	}
	wantBases(t, a, timeline, 1, 2, 3)
	if err := p.Apply(t.Context(), a, plan, func(*Pruning) {}); err != nil {
		t.Fatal(err)
	}
	wantBases(t, a, timeline, 2, 3) // the archive's last day always stays
}

func TestPruneBesideADamagedTimeline(t *testing.T) {
	a := open(t, t.TempDir(), Keys{})
	timeline := addTimeline(t, a, 0, a, a, a)
	addDamagedTimeline(t, a)
	if err := (&RepeatedPruner{Decided: true}).Prune(t.Context(), a, keepOne, pruningLater, func(*Pruning) {}); !errors.Is(err, ErrDamaged) {
		t.Errorf("%v, want %v", err, ErrDamaged)
	}
	wantBases(t, a, timeline, 2, 3) // the archive's last day always stays
}

func TestPruneChecksWhatStays(t *testing.T) {
	a := open(t, t.TempDir(), Keys{})
	timeline := addTimeline(t, a, 0, a, a, a)
	bases, err := filepath.Glob(filepath.Join(a.Location(), string(timeline.ID), "base-*.zst"))
	if err != nil || len(bases) != 3 {
		t.Fatalf("%v, %v", bases, err)
	}
	data, err := os.ReadFile(bases[2])
	if err = errors.Join(err, os.WriteFile(bases[2], make([]byte, len(data)), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := (&RepeatedPruner{Decided: true}).Prune(t.Context(), a, keepOne, pruningLater, func(*Pruning) {}); !errors.Is(err, ErrDamaged) {
		t.Errorf("%v, want %v", err, ErrDamaged)
	}
	wantBases(t, a, timeline, 1, 2, 3)
}

func TestPruneNeedsTheWriterOfASignedArchive(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	writer, anybody := open(t, dir, Keys{Signer: key}), open(t, dir, Keys{})
	timeline := addTimeline(t, writer, 0, writer, writer, anybody)
	err = (&RepeatedPruner{Decided: true}).Prune(t.Context(), anybody, keepOne, pruningLater, nil)
	if _, signed := errors.AsType[*SignedError](err); !signed {
		t.Errorf("%v, want a SignedError", err)
	}
	wantBases(t, anybody, timeline, 1, 2, 3)
}
