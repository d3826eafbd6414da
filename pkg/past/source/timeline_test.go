package source

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

var noon = time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)

// twoTimelines is an archive with a first timeline and a fork of it, each with one base.
func twoTimelines(t *testing.T) (*store.Archive, []store.TimelineID) {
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

// specOf returns a Spec that names an archive of twoTimelines, and its notices.
func specOf(a *store.Archive, timeline store.TimelineID) (Spec, *strings.Builder) {
	notices := &strings.Builder{}
	return Spec{
		Archive: Archive{Location: filepath.Dir(filepath.Dir(a.Location())), Timeline: timeline},
		Notice:  func(text command.Text) { notices.WriteString(text.String() + "\n") },
		Warn:    func(w warning.Warning) { notices.WriteString(w.Line() + "\n") },
	}, notices
}

// planOf plans a moment, and returns the plan and the notices.
func planOf(t *testing.T, a *store.Archive, timeline store.TimelineID, m Moment) (*Plan, string, error) {
	spec, notices := specOf(a, timeline)
	p, err := PlanArchive(t.Context(), spec, m)
	if err == nil {
		err = p.Close()
	}
	return p, notices.String(), err
}

// If timelines differ, the caller must choose one.
func TestChooseTimeline(t *testing.T) {
	a, ids := twoTimelines(t)
	if p, _, err := planOf(t, a, "", Latest()); err != nil || p.Timeline.ID != ids[1] {
		t.Fatalf("the newest: %v", err)
	}
	_, _, err := planOf(t, a, "", AtRevision(10)) // their bases can't be compared
	if !errors.As(err, new(*SeveralTimelinesError)) {
		t.Fatalf("%v, want a choice", err)
	}
	for _, part := range []string{string(ids[0]), string(ids[1]), "revision 10", "7 keys", "2026-07-25T13:00:00Z"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("the error lacks %q: %v", part, err)
		}
	}
	if p, _, err := planOf(t, a, ids[0], Latest()); err != nil || p.Timeline.ID != ids[0] {
		t.Errorf("chosen: %v", err)
	}
	if _, _, err := planOf(t, a, "none", Latest()); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("one that is not there: %v", err)
	}
	damaged := filepath.Join(a.Location(), "20260726T120000Z-00000009")
	if err := errors.Join(os.Mkdir(damaged, 0o700), os.WriteFile(filepath.Join(damaged, "timeline.json"), []byte("junk"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := planOf(t, a, "", Latest()); !errors.Is(err, store.ErrDamaged) {
		t.Errorf("beside a damaged one: %v, want %v", err, store.ErrDamaged)
	}
	if p, _, err := planOf(t, a, ids[0], Latest()); err != nil || p.Timeline.ID != ids[0] {
		t.Errorf("chosen beside a damaged one: %v", err)
	}
}

// If the newer timeline loses any object, the older one is not silently taken as the latest.
func TestLatestBesideALostObject(t *testing.T) {
	for _, pattern := range []string{"timeline.json", "*.info", "*.zst"} {
		for how, lose := range map[string]func(string) error{"missing": os.Remove, "empty": func(path string) error { return os.Truncate(path, 0) }} {
			a, ids := twoTimelines(t)
			paths, _ := filepath.Glob(filepath.Join(a.Location(), string(ids[1]), pattern))
			if err := lose(paths[0]); err != nil {
				t.Fatal(err)
			}
			p, notices, err := planOf(t, a, "", Latest())
			var told bool
			switch pattern {
			case "timeline.json":
				told = err == nil && p.Timeline.ID == ids[1] && strings.Contains(notices, "warning:")
			default:
				told = errors.Is(err, store.ErrDamaged)
			}
			if !told {
				t.Errorf("%s is %s: %v\n%s", pattern, how, err, notices)
			}
		}
	}
}

// A full backup without its .info is an upload that is still running, but only for a while.
func TestLatestBesideAnUnfinishedUpload(t *testing.T) {
	for name, timeline := range map[string]int{"in the same timeline": 1, "in a newer timeline": 2} {
		a, ids := twoTimelines(t)
		began := time.Date(2026, 7, 26, 12, 0, 0, 0, time.UTC)
		ids = append(ids, store.NewTimelineID(began, 2))
		if timeline == 2 {
			if err := a.OpenTimeline(t.Context(), store.Timeline{ID: ids[2], Opened: began, Reason: store.Gap, Parent: ids[1]}); err != nil {
				t.Fatal(err)
			}
		}
		write := func(w io.Writer) error { _, err := w.Write([]byte("x")); return err }
		if _, _, err := a.PutBase(t.Context(), ids[timeline], store.Mark{Revision: 20, Time: began, Writer: 1}, write); err != nil {
			t.Fatal(err)
		}
		spec, notices := specOf(a, "")
		p, err := PlanArchive(deadline.ShiftClock(t.Context(), time.Until(began.Add(time.Minute))), spec, Latest())
		if err != nil || p.Close() != nil || !strings.Contains(notices.String(), "warning:") {
			t.Errorf("a minute later, %s: %v\n%s", name, err, notices)
		}
		if _, err := PlanArchive(deadline.ShiftClock(t.Context(), time.Until(began.Add(2*time.Hour))), spec, Latest()); !errors.Is(err, store.ErrDamaged) {
			t.Errorf("two hours later, %s: %v", name, err)
		}
	}
}

func TestLatestBesideAnEmptyTimeline(t *testing.T) {
	for opened, warns := range map[time.Duration]bool{time.Hour: true, -time.Hour: false} {
		a, ids := twoTimelines(t)
		if err := os.RemoveAll(filepath.Join(a.Location(), string(ids[1]))); err != nil {
			t.Fatal(err)
		}
		older, _, err := planOf(t, a, "", Latest())
		if err != nil {
			t.Fatal(err)
		}
		empty := store.Timeline{ID: ids[1], Opened: older.NewestTime.Add(opened), Reason: store.Fork, Parent: ids[0], Identity: older.Timeline.Identity}
		if err := a.OpenTimeline(t.Context(), empty); err != nil {
			t.Fatal(err)
		}
		if _, notices, err := planOf(t, a, "", Latest()); err != nil || strings.Contains(notices, "warning: timeline "+string(ids[1])) != warns {
			t.Errorf("opened %s after the newest state: %v\n%s", opened, err, notices)
		}
	}
}

// A restore has to exceed the highest revision of all timelines. A planted name can't make that impossible.
func TestHighestBesideAPlantedName(t *testing.T) {
	a, ids := twoTimelines(t)
	for _, last := range []segment.Revision{30, 1 << 62} {
		name := segment.Name{First: 11, Last: last, Time: noon, Writer: 2}.String()
		if err := os.WriteFile(filepath.Join(a.Location(), string(ids[1]), name), make([]byte, 300), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p, _, err := planOf(t, a, ids[0], AtRevision(10))
	if err != nil {
		t.Fatal(err)
	}
	if p.Highest != 30 {
		t.Errorf("the highest revision is %d, want 30", p.Highest)
	}
}

// Somebody who can write to the store may have replaced all that a signing agent wrote.
func TestSigningAgentNeedsATrustedWriter(t *testing.T) {
	a, ids := twoTimelines(t)
	for _, test := range []struct{ signed, writesBack bool }{{true, true}, {true, false}, {false, true}} {
		spec, _ := specOf(a, ids[0])
		spec.Archive.byAgent.Signed, spec.WritesBack = test.signed, test.writesBack
		p, err := PlanArchive(t.Context(), spec, Latest())
		if err == nil {
			err = p.Close()
		}
		if refuse := test.signed; errors.Is(err, ErrSigned) != refuse || !refuse && err != nil {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
