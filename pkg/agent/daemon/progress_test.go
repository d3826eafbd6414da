package daemon

import (
	"io"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Only what can be restored counts as stored, and with the time at which etcd had it.
func TestProgress(t *testing.T) {
	now := time.Now()
	ago := func(seconds int) time.Time { return now.Add(-time.Duration(seconds) * time.Second).Round(0) }
	fresh, resumed := backup.Notice{Start: &backup.StartNotice{}}, backup.Notice{Start: &backup.StartNotice{Revision: 50, Until: ago(100)}}
	changes := func(last segment.Revision, at time.Time) backup.Notice {
		return backup.Notice{Segment: &backup.SegmentNotice{Summary: segment.Summary{Last: last, LastTime: at}}}
	}
	base := backup.Notice{Base: &backup.BaseNotice{Mark: store.Mark{Time: ago(30)}, Info: store.Info{Last: 60}}}
	for name, test := range map[string]struct {
		notices []backup.Notice
		stored  segment.Revision
		age     int
	}{
		"changes without a base":      {[]backup.Notice{fresh, changes(70, ago(1))}, 0, 0},
		"the base comes after them":   {[]backup.Notice{fresh, changes(70, ago(1)), base}, 70, 30},
		"another writer's end":        {[]backup.Notice{resumed}, 50, 100},
		"changes that have waited":    {[]backup.Notice{resumed, changes(70, ago(80))}, 70, 80},
		"an error confirms nothing":   {[]backup.Notice{resumed, {Err: io.EOF, Waiting: 2, Captured: 90}}, 50, 100},
		"a new timeline":              {[]backup.Notice{resumed, changes(70, ago(1)), fresh}, 0, 0},
		"a time in the future is old": {[]backup.Notice{{Start: &backup.StartNotice{Revision: 50, Until: ago(-3600)}}}, 50, 3600},
	} {
		var p progress
		for _, n := range test.notices {
			p.see(n, now)
		}
		if age := now.Sub(p.until); p.stored != test.stored || p.stored > 0 && age != time.Duration(test.age)*time.Second {
			t.Errorf("%s: revision %d of %s ago, want %d of %ds ago", name, p.stored, age, test.stored, test.age)
		}
	}
}

func TestStuck(t *testing.T) {
	start := time.Now()
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	for name, failure := range map[string]backup.Notice{"uploads": {Err: io.EOF}, "the watch": {Capture: &backup.CaptureEvent{Lost: io.EOF}}} {
		var p progress
		p.see(failure, at(0))
		p.see(failure, at(50))
		if p.stuck(time.Minute, at(59)) || !p.stuck(time.Minute, at(61)) {
			t.Errorf("%s: it is not stuck exactly a minute after the first error", name)
		}
		if p.excuse(at(61)); p.stuck(time.Minute, at(100)) || p.problem() == nil {
			t.Errorf("%s: it is stuck although the store was down, or has forgotten the error", name)
		}
	}
}

// A change that arrives late doesn't make the backup look fresh.
func TestWatchThatLags(t *testing.T) {
	t.Parallel()
	start := time.Now()
	var p progress
	p.see(backup.Notice{Start: &backup.StartNotice{Revision: 1, Until: start}}, start)
	now := start
	for second := 1; second <= 3000; second++ { // etcd makes two revisions a second, and the watch delivers one
		now = start.Add(time.Duration(second) * time.Second)
		p.sample(sample{now, segment.Revision(2 * second)})
		p.see(backup.Notice{Segment: &backup.SegmentNotice{Summary: segment.Summary{Last: segment.Revision(second), LastTime: now}}}, now)
	}
	if age := p.age(now); age < 1490*time.Second || age > 1500*time.Second || len(p.ahead) > 1000 {
		t.Errorf("the age is %s, want 25m, from %d samples", age, len(p.ahead))
	}
}

// One failed upload must not end a first base that takes long. Two failed bases leave it to another agent.
func TestStuckBeforeTheFirstBase(t *testing.T) {
	now := time.Now()
	var p progress
	p.see(backup.Notice{Err: io.EOF, Waiting: 1}, now)
	p.see(backup.Notice{Segment: &backup.SegmentNotice{}}, now)
	for failures, want := range []bool{false, false, true} {
		if p.stuck(time.Minute, now.Add(time.Hour)) != want {
			t.Errorf("after %d failed bases, stuck is not %t", failures, want)
		}
		p.see(backup.Notice{Err: io.EOF, NoBase: true}, now)
		p.see(backup.Notice{Segment: &backup.SegmentNotice{}}, now)
	}
}
