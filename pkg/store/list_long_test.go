package store

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// The listing of a long timeline has every name once and in order, whatever a server does with start-after.
func TestListInRanges(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	server := s3.StartFake(t)
	plain := openBehind(t, server, "", time.Minute, func(http.ResponseWriter, *http.Request) bool { return true })
	a := &Archive{bucket: plain}
	want := []string{"idle-1", "timeline.json"}
	for i := range 2*basesPerList + 5 {
		first := segment.Revision(10 + 10*i)
		want = append(want, a.baseObject(Mark{Revision: first, Time: at(i), Writer: 1}, true), segmentAt(i, first, first+9).object())
	}
	slices.Sort(want)
	for _, name := range append([]string{indexFolder + "keys"}, want...) {
		if err := putText(t, plain, "t/"+name, "x"); err != nil {
			t.Fatal(err)
		}
	}
	for name, later := range map[string]http.HandlerFunc{
		"follows": nil,
		"refuses": refusal(501, "NotImplemented"),
		"ignores": page(200, "<ListBucketResult><Contents><Key>t/"+want[0]+"</Key><Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents></ListBucketResult>"),
	} {
		var ranges atomic.Int32
		bucket := openBehind(t, server, "", time.Minute, func(w http.ResponseWriter, r *http.Request) bool {
			if !r.URL.Query().Has("start-after") {
				return true
			}
			if after := r.URL.Query().Get("start-after"); after >= "t/seg-"+segment.Revision(10+10*(basesPerList+5)).String() {
				t.Errorf("a listing begins after %s, where a writer may still add segments", after)
			}
			if ranges.Add(1); later != nil {
				later(w, r)
			}
			return later == nil
		})
		list, err := bucket.timelineObjects(t.Context(), "t/")
		var got []string
		for _, o := range list {
			got = append(got, o.name)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("a server that %s it: %d of %d names, %v", name, len(got), len(want), err)
		}
		if later == nil && ranges.Load() < 3 {
			t.Errorf("it listed %d ranges", ranges.Load())
		}
	}
}
