package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// prune runs a Pruner on a day, and returns its warnings and what it left alone.
func (s *shelf) prune(r *Pruner, keep Keep, day int) (told []string, err error) {
	plans, err := r.Plan(s.t.Context(), s.archive, keep, at(day*minutesPerDay))
	return told, errors.Join(err, r.Apply(s.t.Context(), s.archive, plans, func(p *Pruning) {
		told = append(told, warning.Strings(p.Warnings)...)
		for _, i := range p.Ignored {
			told = append(told, i.Reason)
		}
	}))
}

// days returns the days of a timeline's bases.
func (s *shelf) days(line Timeline) (days []int) {
	for _, b := range contentsOf(s.t, s.archive, line).Bases {
		days = append(days, int(b.Revision-1000))
	}
	return days
}

func TestEndedTimelineIsDeleted(t *testing.T) {
	s := newShelf(t)
	old := s.timeline(0, "", 0, 1, 2)
	current := s.timeline(3, old.ID, 3, 4, 5, 6)
	s.must(s.archive.NoteVerified(t.Context(), old.ID, Verified{}))
	var group errgroup.Group
	for range 2 { // two writers at once
		group.Go(func() error { _, err := s.prune(&Pruner{}, Keep{Within: 48 * time.Hour}, 7); return err })
	}
	s.must(group.Wait())
	if left, _ := filepath.Glob(s.path(old, "*")); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
	if list, err := s.archive.Timelines(t.Context()); err != nil || len(list) != 1 || !slices.Equal(s.days(current), []int{3, 4, 5, 6}) {
		t.Errorf("%d timelines, %v, bases of the days %v", len(list), err, s.days(current))
	}
}

func TestDocumentIsDeletedLast(t *testing.T) {
	s := newShelf(t)
	old := s.timeline(0, "", 0, 1)
	current := s.timeline(3, old.ID, 3, 4, 5)
	s.must(os.MkdirAll(s.path(old, verifiedObject+"/in the way"), 0o700))
	if _, err := s.prune(&Pruner{}, Keep{Last: 1}, 6); err == nil {
		t.Fatal("the pruning was not interrupted")
	}
	if list, err := s.archive.Timelines(t.Context()); err != nil || len(list) != 2 {
		t.Errorf("%d timelines, %v", len(list), err)
	}
	s.must(os.RemoveAll(s.path(old, verifiedObject)))
	s.base(current, 6)
	_, err := s.prune(&Pruner{}, Keep{Last: 1}, 6)
	if _, statErr := os.Stat(s.path(old, "")); err != nil || !errors.Is(statErr, os.ErrNotExist) {
		t.Errorf("the next pruning: %v; the folder: %v", err, statErr)
	}
}

func TestMaxSizeCountsDocuments(t *testing.T) {
	s := newShelf(t)
	old := s.timeline(0, "", 0, 1)
	current := s.timeline(2, old.ID, 2, 3)
	size := func() int64 { return contentsOf(t, s.archive, old).Bytes + contentsOf(t, s.archive, current).Bytes }
	limit := size() - 1
	if _, err := s.prune(&Pruner{}, Keep{MaxSize: limit}, 4); err != nil || size() > limit || !slices.Equal(s.days(old), []int{1}) {
		t.Errorf("%d bytes of at most %d, bases of the days %v, %v", size(), limit, s.days(old), err)
	}
}

func TestPruneBesideColdStorage(t *testing.T) {
	for _, test := range []struct {
		name string
		keep Keep
		cold int
		want []int
	}{
		{"nothing depends on it", Keep{Daily: 3}, 3, []int{3, 4, 5}},
		{"the kept changes start from it", Keep{Within: 48 * time.Hour}, 3, []int{2, 3, 4, 5}},
		{"the newest", Keep{Last: 1}, 5, []int{3, 4, 5}},
	} {
		s := newShelf(t)
		line := s.timeline(0, "", 0, 1, 2, 3, 4, 5)
		s.cold = s.archive.baseObject(contentsOf(t, s.archive, line).Bases[test.cold].Mark, false)
		told, err := s.prune(&Pruner{}, test.keep, 6)
		if err != nil || len(told) != 1 || !strings.Contains(told[0], "cold storage") || !slices.Equal(s.days(line), test.want) {
			t.Errorf("%s: bases of the days %v stay, want %v; told %q, %v", test.name, s.days(line), test.want, told, err)
		}
	}
}

func TestDamagedReplacementDeletesNothing(t *testing.T) {
	s := newShelf(t)
	old := s.timeline(0, "", 0, 1)
	current := s.timeline(2, old.ID, 2, 3)
	data := s.base(current, 4)
	info, err := os.Stat(data)
	s.must(errors.Join(err, os.WriteFile(data, make([]byte, info.Size()), 0o600), os.Chtimes(data, info.ModTime(), info.ModTime())))
	if _, err := s.prune(&Pruner{}, Keep{Last: 1}, 5); !errors.Is(err, ErrDamaged) || len(s.days(old)) != 2 || len(s.days(current)) != 3 {
		t.Errorf("%v; bases of the days %v and %v stay", err, s.days(old), s.days(current))
	}
}

func TestPruningDownloadsLittle(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	s, keep := newShelf(t), Keep{Last: 10}
	line, writer := s.timeline(0, "", 0, 1, 2, 3, 4, 5, 6, 7, 8, 9), &Pruner{}
	for day := 10; day < 30; day++ {
		s.base(line, day)
		_, err := s.prune(writer, keep, day)
		s.must(err)
	}
	if len(s.days(line)) != 10 || s.downloads > 3 {
		t.Errorf("a writer downloaded %d of 20 new bases, and kept the days %v", s.downloads, s.days(line))
	}
	s.downloads = 0
	if _, err := s.prune(&Pruner{}, Keep{Last: 9}, 30); err != nil || s.downloads != 1 {
		t.Errorf("after a restart: %d downloads, want 1; %v", s.downloads, err)
	}
}

func TestOldTemporaryFilesAreDeleted(t *testing.T) {
	s := newShelf(t)
	line := s.timeline(0, "", 5)
	files := map[string]int{"base-old.db.zst.18f.tmp": 0, "base-running.db.zst.18f.tmp": 5, "notes.18f.tmp": 0}
	for name, day := range files {
		s.must(errors.Join(os.WriteFile(s.path(line, name), nil, 0o600), os.Chtimes(s.path(line, name), noon, at(day*minutesPerDay))))
	}
	_, err := s.prune(&Pruner{}, Keep{Last: 1}, 9999) // by a clock that is ahead
	if left := contentsOf(t, s.archive, line).Unrecognized; err != nil || fmt.Sprint(left) != "[base-running.db.zst.18f.tmp notes.18f.tmp]" {
		t.Errorf("%v are left, %v", left, err)
	}
}

func TestPruningKeepsAnotherOnesHoles(t *testing.T) {
	s := newShelf(t)
	line := s.timeline(0, "", 0)
	for _, last := range []segment.Revision{20, 10} { // the second was planned earlier
		s.must(s.archive.Prune(t.Context(), &Pruning{Timeline: line.ID, Names: []string{"x"}, Holes: []Hole{{First: 1, Last: last}}}))
	}
	if holes := contentsOf(t, s.archive, line).Pruned; len(holes) != 1 || holes[0].Last != 20 {
		t.Errorf("pruned: %v", holes)
	}
}

// The changes after the first base are lost. A name that covers them must not get them recorded as pruned.
func TestPlantedSegmentHidesNoLoss(t *testing.T) {
	for _, last := range []segment.Revision{1001, 1003} { // it ends before the changes that are kept, or among them
		s := newShelf(t)
		line := s.timeline(0, "", 0, 2, 4, 6)
		s.must(os.WriteFile(s.path(line, segment.Name{First: 1001, Last: last, Time: noon, Writer: 2}.String()), make([]byte, 300), 0o600))
		told, err := s.prune(&Pruner{}, Keep{Last: 3}, 8)
		if holes := contentsOf(t, s.archive, line).Pruned; err != nil || len(told) != 1 || len(holes) != 1 || holes[0].Last != 1000 {
			t.Errorf("planted up to %d: told %q, %v, pruned %v; want only the first base", last, told, err, holes)
		}
	}
}
