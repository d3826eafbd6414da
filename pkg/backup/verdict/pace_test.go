package verdict

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

var noon = time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)

// idleTimeline returns a timeline of an etcd without changes, whose bases are these hours before noon.
func idleTimeline(id, parent store.TimelineID, hours ...time.Duration) *store.Contents {
	c := &store.Contents{Timeline: store.Timeline{ID: id, Parent: parent, Reason: store.Gap}}
	for _, ago := range hours {
		c.Bases = append(c.Bases, store.Base{Mark: store.Mark{Revision: 5, Time: noon.Add(-ago * time.Hour)}, Info: store.Info{Last: 5}})
	}
	return c
}

func TestPace(t *testing.T) {
	type all = []*store.Contents
	notes := []store.Mark{{Revision: 5, Time: noon.Add(-time.Minute)}, {Revision: 5, Time: noon}}
	idle, signed, forged, busy := idleTimeline("a", "", 3, 2, 1), idleTimeline("a", "", 3, 2, 1), idleTimeline("a", "", 9, 8, 7), idleTimeline("a", "", 1)
	idle.Idle, signed.Unsigned, forged.Unsigned = notes, notes, notes
	busy.Segments = []store.Segment{{Name: segment.Name{First: 6, Last: 9, Time: noon}}}
	replaced := idleTimeline("a", "", 48, 24, 0)
	replaced.Idle = []store.Mark{{Revision: 5, Time: noon.Add(-60 * time.Hour)}}
	for _, test := range []struct {
		name       string
		timelines  all
		live       store.TimelineID
		age, every time.Duration
	}{
		{"a single base", all{idleTimeline("a", "", 1)}, "a", time.Hour, 0},
		{"a job on an idle etcd", all{idleTimeline("a", "", 3, 2, 1)}, "a", time.Hour, time.Hour},
		{"a writer", all{busy}, "a", 0, time.Minute},
		{"a writer on an idle etcd", all{idle}, "a", 0, time.Minute},
		{"the same with a trusted writer", all{signed}, "a", 0, time.Minute},
		{"notes long after the last signed base", all{forged}, "a", 7 * time.Hour, time.Hour},
		{"a job in place of a writer", all{replaced}, "a", 0, 24 * time.Hour},
		{"a job that goes on in a new timeline", all{idleTimeline("a", "", 48, 24), idleTimeline("b", "a", 0)}, "b", 0, 24 * time.Hour},
		{"an ended timeline with a wrong clock", all{idleTimeline("a", "", -9000), idleTimeline("b", "a", 1)}, "b", time.Hour, 0},
		{"a continuation without a base", all{idleTimeline("a", "", 1), idleTimeline("b", "a")}, "a", time.Hour, 0},
		{"another history", all{idleTimeline("a", "", 1), idleTimeline("b", "", 2)}, "a", time.Hour, 0},
	} {
		live, pace := paceOf(test.timelines)
		if live.Timeline.ID != test.live || noon.Sub(pace.Newest) != test.age || pace.Every != test.every {
			t.Errorf("%s: timeline %s, %+v", test.name, live.Timeline.ID, pace)
		}
	}
	if live, pace := paceOf(all{idleTimeline("a", "")}); live != nil || !pace.Newest.IsZero() {
		t.Errorf("without a base: %+v", pace)
	}
}

// Neither another etcd's snapshots nor an empty file make a folder look fresh.
