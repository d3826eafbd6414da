package store

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

func (o *original) takeStock(memory string) *Survey {
	return need(o.archive.TakeStock(o.t.Context(), memory, o.line.Identity))
}

func (o *original) survey() *Survey { return need(o.writer(nil).Survey(o.t.Context())) }

func (o *original) acceptLoss() {
	o.must(need(o.survey().PlanAcceptance(o.t.Context(), o.now)).Apply(o.t.Context(), o.now))
}

func (o *original) remove(paths ...string) {
	for _, path := range paths {
		o.must(os.RemoveAll(path))
	}
}

func (s *Survey) isSound() bool { return s.IsSound() && !s.RecordsAreDamaged() }

func TestALossIsRememberedUntilItIsAccepted(t *testing.T) {
	for name, lose := range map[string]func(*original){
		"the oldest base":       func(o *original) { o.remove(objectsIn(o.dir, "base-*")[:2]...) },
		"the data of a base":    func(o *original) { o.remove(objectsIn(o.dir, "base-*.age")[1]) },
		"the oldest changes":    func(o *original) { o.remove(objectsIn(o.dir, "seg-*")[0]) },
		"the newest changes":    func(o *original) { o.remove(objectsIn(o.dir, "seg-*")[5]) },
		"a timeline's document": func(o *original) { o.remove(objectsIn(o.dir, timelineObject)[0]) },
		"a base's .info":        func(o *original) { o.must(os.WriteFile(objectsIn(o.dir, "base-*.info")[1], []byte("junk"), 0o600)) },
		"one set of node files": func(o *original) { o.remove(objectsIn(o.dir, "node0/*")[0]) },
		"the node files":        func(o *original) { o.remove(filepath.Join(o.dir, "prod/main/nodes")) },
		"a timeline":            func(o *original) { o.remove(filepath.Join(o.dir, "prod/main", string(o.line.ID))) },
		"the whole archive":     func(o *original) { o.remove(filepath.Join(o.dir, "prod")) },
		"an overwritten base":   func(o *original) { flipLastByte(objectsIn(o.dir, "base-*.age")[0]) },
	} {
		t.Run(name, func(t *testing.T) {
			o, memory := newOriginal(t, 2).addDays(3), t.TempDir()
			o.putFiles(o.old)
			if !o.takeStock(memory).isSound() || !o.survey().isSound() {
				t.Fatal("a new archive has a finding")
			}
			lose(o)
			if name != "the whole archive" && o.survey().isSound() {
				t.Error("a reader doesn't notice")
			}
			o.archive.bucket = o.folder(o.dir)
			o.open()
			for _, folder := range []string{memory, t.TempDir()} {
				if o.addDays(1).takeStock(folder); o.survey().isSound() {
					t.Fatal("it is forgotten after the next backup")
				}
			}
			o.acceptLoss()
			if s := o.survey(); !s.isSound() || !o.addDays(1).takeStock(memory).isSound() {
				t.Errorf("it is still reported: %+v, %v", s.Lost, s.Damage)
			}
		})
	}
}

func TestPruningIsNoLoss(t *testing.T) {
	o, memory, other := newOriginal(t, 2), t.TempDir(), t.TempDir()
	for day := range 12 {
		if day%5 == 4 {
			o.open()
		}
		o.addDays(1).takeStock(memory)
		o.takeStock(other)
		o.prune(o.archive, Keep{Last: 2, Weekly: 2})
		if s := o.survey(); !s.isSound() || !o.takeStock(other).isSound() {
			t.Fatalf("day %d: %+v, %v", day, s.Lost, s.Damage)
		}
	}
	if bases, pages := objectsIn(o.dir, "base-*.info"), objectsIn(o.dir, "inventory/*"); len(bases) > 5 || len(pages) != 1 {
		t.Errorf("%d bases and %d pages are left", len(bases), len(pages))
	}
}

func TestAMovedArchiveIsNoLoss(t *testing.T) {
	o := newOriginal(t, 2).addDays(3)
	o.takeStock("")
	later := time.Now().Add(time.Hour)
	for name := range filesIn(o.dir) {
		o.must(os.Chtimes(filepath.Join(o.dir, name), later, later))
	}
	if !o.survey().isSound() || !o.takeStock("").isSound() {
		t.Error("new times alone are a finding")
	}
}

func TestCopyRepairsItself(t *testing.T) {
	inBothWays(t, 2, func(t *testing.T, o *original, options CopyOptions, key age.Identity) {
		dir := t.TempDir()
		to := o.addDays(3).folder(dir)
		o.copy(to, options)
		copied := need(NewArchive(to, copiedID, Keys{}))
		need(copied.TakeStock(t.Context(), "", o.line.Identity))
		later := time.Now().Add(time.Minute)
		for _, path := range []string{objectsIn(dir, "base-*.age")[1], objectsIn(dir, "seg-*")[3]} {
			flipLastByte(path)
			o.must(os.Chtimes(path, later, later))
		}
		o.remove(objectsIn(dir, "base-*")[:2]...)
		if need(copied.Survey(t.Context())).isSound() {
			t.Fatal("the damage doesn't show")
		}
		o.copy(to, options)
		o.wantAll(to, key)
		if s := need(copied.Survey(t.Context())); !s.isSound() {
			t.Errorf("the repaired copy has a finding: %+v, %v", s.Lost, s.Damage)
		}
	})
}

func TestColdStorageIsNoDamage(t *testing.T) {
	o := newOriginal(t, 2).addDays(3)
	var cold atomic.Bool
	to, _ := o.storeBehind(func(w http.ResponseWriter, r *http.Request, serve func()) {
		if old := strings.Contains(r.URL.Path, "base-"); cold.Load() && old && r.Method == http.MethodGet {
			refusal(http.StatusForbidden, "InvalidObjectState")(w, r)
			return
		}
		if cold.Load() && r.Method == http.MethodDelete && !strings.Contains(r.URL.Path, recordsFolder) {
			t.Errorf("%s is deleted", r.URL.Path)
		}
		serve()
	})
	o.copy(to, CopyOptions{})
	cold.Store(true)
	if report := o.copy(to, CopyOptions{}); len(report.LeftOut) > 0 {
		t.Errorf("%+v", report)
	}
	s := need(need(NewArchive(to, copiedID, Keys{})).Survey(t.Context()))
	if plan := need(s.PlanAcceptance(t.Context(), o.now)); !s.isSound() || !plan.IsZero() {
		t.Errorf("%+v, %v, %+v", s.Lost, s.Damage, plan)
	}
}

func TestAcceptanceDeletesNothingThatMayBeIntact(t *testing.T) {
	o := newOriginal(t, 2).addDays(3)
	for _, info := range objectsIn(o.dir, "base-*.info") {
		o.must(os.WriteFile(info, []byte("junk"), 0o600))
	}
	if o.acceptLoss(); len(objectsIn(o.dir, "base-*.age")) != 3 {
		t.Error("data is deleted because of its .info")
	}

	o = newOriginal(t, 2).addDays(3)
	var locked atomic.Bool
	to, _ := o.storeBehind(func(w http.ResponseWriter, r *http.Request, serve func()) {
		if locked.Load() && r.Method == http.MethodGet && strings.Contains(r.URL.Path, "base-") {
			refusal(http.StatusBadRequest, "InvalidRequest")(w, r)
			return
		}
		serve()
	})
	o.copy(to, CopyOptions{})
	locked.Store(true)
	s := need(need(NewArchive(to, copiedID, Keys{})).Survey(t.Context()))
	if _, err := s.PlanAcceptance(t.Context(), o.now); !s.IsDamaged() || !errors.Is(err, errLocked) {
		t.Errorf("with a disabled key of the store: %v", err)
	}
}

func TestCopyGoesOnIfItCannotRepair(t *testing.T) {
	o := newOriginal(t, 2).addDays(2)
	to, dir := o.storeBehind(func(w http.ResponseWriter, r *http.Request, serve func()) {
		if r.Method == http.MethodDelete {
			refusal(http.StatusForbidden, "AccessDenied")(w, r)
			return
		}
		serve()
	})
	o.copy(to, CopyOptions{})
	o.must(os.WriteFile(objectsIn(dir, "base-*.info")[0], []byte("junk"), 0o600))
	if report := o.addDays(2).copy(to, CopyOptions{}); report.Added.Bases != 2 || len(report.LeftOut) != 1 {
		t.Errorf("%+v", report)
	}
}

func TestCopyReportsWhatOnlyTheSourceHad(t *testing.T) {
	o := newOriginal(t, 2).addDays(3)
	early := o.folder(t.TempDir())
	o.takeStock("")
	o.copy(early, CopyOptions{})
	o.remove(objectsIn(o.dir, "base-*")[2:4]...)
	if had, late := o.copy(early, CopyOptions{}), o.copy(o.folder(t.TempDir()), CopyOptions{}); had.Lost != 0 || late.Lost != 1 {
		t.Errorf("the early copy lacks %v, and the late one %v", had.LeftOut, late.LeftOut)
	}
}

func TestWhatAPruningHasNotDeletedIsExpectedAgain(t *testing.T) {
	o := newOriginal(t, 2).addDays(4)
	all := o.takeStock("").Timelines
	o.must(o.archive.release(deadline.ShiftClock(t.Context(), -2*onePruning), PlanPruning(all, Keep{Last: 1}, o.now)[0]))
	o.takeStock("")
	o.remove(append(objectsIn(o.dir, "base-*")[:2], objectsIn(o.dir, "seg-*")[0])...)
	if lost := o.survey().Lost; len(lost.Bases) != 1 || lost.Changes != 1 {
		t.Errorf("%+v", lost)
	}
}

func TestACopyIsNotTheLatestStateOfALostOriginal(t *testing.T) {
	o := newOriginal(t, 1).addDays(1)
	original, drill := o.line, o.line
	drill.ID, drill.Opened, drill.Reason, drill.Parent, drill.Identity.Cluster = NewTimelineID(o.now, 2), o.now, Fork, original.ID, "2"
	o.must(o.archive.OpenTimeline(t.Context(), drill))
	for _, o.line = range []Timeline{drill, original, drill} {
		o.addDays(1)
	}
	o.takeStock("")
	folder := filepath.Join(o.dir, "prod/main", string(original.ID))
	for _, info := range need(filepath.Glob(folder + "/*.info")) {
		o.must(os.WriteFile(info, []byte("junk"), 0o600))
	}
	all := o.survey().Timelines
	if !all[1].IsCopyOf(all[0]) || all[0].IsCopyOf(all[1]) {
		t.Error("a damaged original doesn't show")
	}
	if rival, outlived := Rival(all); rival != all[1] || !outlived {
		t.Error("no one is asked which of them is the cluster")
	}
	o.remove(folder)
	if _, found, err := o.archive.LostAfter(t.Context(), all[1], false); !found || err != nil {
		t.Errorf("a deleted original doesn't show: %v", err)
	}
}

func TestAVoidSuccessorIsNotTheLatestStateOfALostOriginal(t *testing.T) {
	o := newOriginal(t, 1).addDays(1)
	original, drill := o.line, o.line
	drill.ID, drill.Opened, drill.Reason, drill.Parent, drill.Identity.Cluster = NewTimelineID(o.now, 2), o.now, Fork, original.ID, "2"
	o.must(o.archive.OpenTimeline(t.Context(), drill))
	backUp := func(lines ...Timeline) {
		for _, o.line = range lines {
			o.addDays(1)
		}
	}
	backUp(drill, original, drill)
	o.must(o.survey().NameSuccessor(t.Context(), drill.ID))
	backUp(original, drill) // which makes that void
	o.takeStock("")
	folder := filepath.Join(o.dir, "prod/main", string(original.ID))
	for _, info := range need(filepath.Glob(folder + "/*.info")) {
		o.must(os.WriteFile(info, []byte("junk"), 0o600))
	}
	if all := o.survey().Timelines; !all[1].IsCopyOf(all[0]) {
		t.Error("a damaged original doesn't show")
	}
	// Each time, a person can name it again.
	nameAgain := func() []*Contents {
		o.must(o.survey().NameSuccessor(t.Context(), drill.ID))
		return o.survey().Timelines
	}
	before := need(filepath.Glob(filepath.Join(o.dir, "prod/main", string(drill.ID), successorPrefix+"*")))
	if all := nameAgain(); all[1].IsCopyOf(all[0]) {
		t.Error("it can't succeed a damaged original")
	}
	for _, marker := range except(need(filepath.Glob(filepath.Join(o.dir, "prod/main", string(drill.ID), successorPrefix+"*"))), before) {
		o.remove(marker)
	}
	o.remove(folder)
	if _, found, err := o.archive.LostAfter(t.Context(), o.survey().Timelines[0], false); !found || err != nil {
		t.Errorf("a deleted original doesn't show: %v", err)
	}
	if _, found, err := o.archive.LostAfter(t.Context(), nameAgain()[0], false); found || err != nil {
		t.Errorf("it can't succeed a deleted original: %v", err)
	}
}
