package restore

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// TestPlanOfManySegments: two writers have written a segment every ten seconds, for a week after the last base.
// test/bench measures how the time grows.
func TestPlanOfManySegments(t *testing.T) {
	t.Parallel()
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "many", Etcd: "main"}, store.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	start := time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	c := &store.Contents{Bases: []store.Base{{Mark: store.Mark{Revision: 1, Time: start}, Info: store.Info{Last: 1}}}}
	const each = 60_000
	for i := range segment.Revision(each) {
		until := start.Add(time.Duration(i) * 10 * time.Second)
		c.Segments = append(c.Segments,
			store.Segment{Name: segment.Name{First: 10*i + 2, Last: 10*i + 11, Time: until, Writer: 1}},
			store.Segment{Name: segment.Name{First: 10*i + 7, Last: 10*i + 16, Time: until, Writer: 2}})
	}
	p, err := archive.Plan(t.Context(), a, c, archive.When{Revision: 10 * each})
	if err != nil || len(p.Chain.Segments) < each {
		t.Fatalf("plan %+v, %v", p, err)
	}
}
