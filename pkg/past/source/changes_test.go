package source

import (
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// A clock that was wrong for a while hides no changes.
func TestBoundsByWrongClocks(t *testing.T) {
	at := func(minutes int) time.Time { return noon.Add(time.Duration(minutes) * time.Minute) }
	for name, test := range map[string]struct {
		labels   []int // of segments, in minutes
		from, to int
		want     []int
	}{
		"right":                    {[]int{0, 10, 20, 30}, 5, 15, []int{10, 20}},
		"an hour behind":           {[]int{0, 10, -40, -30, 40}, 25, 35, []int{-40, -30, 40}},
		"an hour behind until now": {[]int{0, 10, -40, -30}, 25, 35, []int{-40, -30}},
		"an hour ahead":            {[]int{0, 70, 80, 30, 40}, 10, 25, []int{70, 80, 30}},
		"a year ahead":             {[]int{0, 500_000, 20, 30, 500_001}, 25, 60, []int{30, 500_001}},
		"before the archive":       {[]int{10, 20}, -20, -10, []int{10}},
		"after it":                 {[]int{10, 20}, 30, 40, nil},
	} {
		var segments []store.Segment
		for i, minutes := range test.labels {
			segments = append(segments, store.Segment{Name: segment.Name{First: segment.Revision(i + 1), Last: segment.Revision(i + 1), Time: at(minutes)}})
		}
		within := bounds{from: at(test.from), to: at(test.to)}
		var got []int
		for _, s := range within.choose(segments, at(100)) {
			got = append(got, int(s.Time.Sub(noon).Minutes()))
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
