package cmd

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// The changes after the first base are lost. A name that covers them must not get them recorded as pruned.
func TestPlantedSegmentHidesNoLoss(t *testing.T) {
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "prod", Etcd: "main"}, store.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	now, f := time.Now(), &keepFlags{rules: store.Keep{Last: 3}}
	for _, last := range []segment.Revision{150, 201} { // it ends before the changes that are kept, or among them
		c := &store.Contents{Timeline: store.Timeline{ID: "t"}, Segments: []store.Segment{{Name: segment.Name{First: 101, Last: last}, Size: 300}}}
		for i := range 4 {
			revision := segment.Revision(100 * (i + 1))
			c.Bases = append(c.Bases, store.Base{Mark: store.Mark{Revision: revision, Time: now.AddDate(0, 0, 2*i-8)}, Info: store.Info{Floor: revision, Last: revision}})
		}
		c, ignored, err := f.realSegments(t.Context(), a, c, now)
		if err != nil {
			t.Fatal(err)
		}
		if holes := c.PlanPruning(f.rules, now).Holes; ignored != 1 || len(holes) != 1 || holes[0].Last != 100 {
			t.Errorf("planted up to %d: %d ignored, pruned %v; want only the first base", last, ignored, holes)
		}
	}
}
