package store

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// The archive has ten days of changes, with a segment every ten seconds and a base per hour.
func TestShrinkingKeepsADay(t *testing.T) {
	t.Parallel()
	var bases []Base
	var segments []Segment
	for i := range 86_400 {
		first := segment.Revision(1 + 10*i)
		if i%360 == 0 {
			bases = append(bases, baseAt(i/6, first-1, first))
		}
		segments = append(segments, segmentAt(i/6, first+1, first+10))
	}
	c := history(bases, segments...)
	if p := PlanPruning([]*Contents{c}, Keep{MaxSize: 1}, at(86_400/6))[0]; len(p.Kept) != 24 {
		t.Errorf("%d bases are kept, want those of the last day", len(p.Kept))
	}
}
