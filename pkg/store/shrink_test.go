//go:build unix

package store

import (
	"syscall"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Shrinking ten days of changes, with a segment every ten seconds and a base per hour, must not
// look at all segments again for each base.
func TestShrinkingIsQuick(t *testing.T) {
	var bases []Base
	var segments []Segment
	for i := range 86_400 {
		first := segment.Revision(1 + 10*i)
		if i%360 == 0 {
			bases = append(bases, baseAt(i/6, first-1, first))
		}
		segments = append(segments, segmentAt(i/6, first+1, first+10))
	}
	c, began := history(bases, segments...), cpuTime(t)
	if p := c.PlanPruning(Keep{MaxSize: 1}, at(86_400/6)); len(p.Kept) != 24 {
		t.Errorf("%d bases are kept, want those of the last day", len(p.Kept))
	}
	if took := cpuTime(t) - began; took > 15*time.Second {
		t.Errorf("it took %s of CPU time", took)
	}
}

// cpuTime returns how long this process has computed. Other work on the machine does not add to that.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano())
}
