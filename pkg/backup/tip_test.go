package backup

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Three timelines continue each other, with a base on each of three days. The first was opened by a clock that was ahead.
func TestTipAfterPruningAndLoss(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	must(err)
	defer bucket.Close()
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	must(err)
	id, start := identity{Identity: segment.Identity{Cluster: 1}}, time.Date(2025, 6, 28, 12, 0, 0, 0, time.UTC)
	var last store.Timeline
	for day := range 9 {
		m := store.Mark{Revision: segment.Revision(day + 1), Time: start.AddDate(0, 0, day), Writer: 1}
		if day%3 == 0 {
			last = store.Timeline{ID: store.NewTimelineID(m.Time, 1), Opened: m.Time, Parent: last.ID, Identity: id.document()}
			if day == 0 {
				last.Opened = start.AddDate(0, 1, 0)
			}
			must(a.OpenTimeline(t.Context(), last))
		}
		size, sum, err := a.PutBase(t.Context(), last.ID, m, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
		must(errors.Join(err, a.CommitBase(t.Context(), last.ID, m, store.Info{Last: m.Revision, StoredSize: size, StoredSHA256: sum, Identity: last.Identity})))
		data, err := filepath.Glob(filepath.Join(a.Location(), string(last.ID), "base-"+m.Revision.String()+"*.zst"))
		must(errors.Join(err, os.Chtimes(data[0], m.Time, m.Time)))
	}
	want := func(when string, lost int) *tip {
		t.Helper()
		p, err := findTip(t.Context(), a, id, new(session).pick)
		if err != nil || p.timeline.ID != last.ID || p.point.Revision != 9 || len(p.lost) != lost {
			t.Fatalf("%s: %+v, %v; want revision 9 in %s, and %d lost documents", when, p, err, last.ID, lost)
		}
		return p
	}

	var pruner store.Pruner
	plans, err := pruner.Plan(t.Context(), a, store.Keep{Monthly: 2}, start.AddDate(0, 2, 0))
	must(errors.Join(err, pruner.Apply(t.Context(), a, plans, func(*store.Pruning) {})))
	if len(plans) != 3 || len(plans[0].Kept) != 1 || len(plans[1].Kept) != 0 {
		t.Fatalf("%d plans, want one base of the first timeline and none of the second", len(plans))
	}
	want("after the pruning", 0)

	must(os.Remove(filepath.Join(a.Location(), string(last.ID), "timeline.json")))
	_, err = a.RepairTimeline(t.Context(), want("without its document", 1).lost[0])
	must(err)
	want("with a new document", 0)
}
