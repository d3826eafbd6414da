package store

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// daily returns timelines that continue each other, with a base on each of their days and a segment an hour later.
// Their revisions start at 1 each.
func daily(days ...[]int) (all []*Contents) {
	var parent TimelineID
	for _, list := range days {
		var bases []Base
		var segments []Segment
		for i, day := range list {
			first := segment.Revision(1 + 10*i)
			b := baseAt(day*minutesPerDay, first, first)
			b.Stored = b.Time
			bases, segments = append(bases, b), append(segments, segmentAt(day*minutesPerDay+60, first+1, first+10))
		}
		c, opened := history(bases, segments...), at(list[0]*minutesPerDay)
		c.Timeline = Timeline{ID: NewTimelineID(opened, uint32(len(all))), Opened: opened, Parent: parent}
		all, parent = append(all, c), c.Timeline.ID
	}
	return all
}

// keptText returns how many bases and segments stay in each timeline, such as "gone 2+1".
func keptText(all []*Contents, plans []*Pruning) string {
	var parts []string
	for i, p := range plans {
		text := fmt.Sprintf("%d+%d", len(all[i].Bases)-len(p.Bases), len(all[i].Segments)-len(p.Segments))
		if p.Whole {
			text = strings.Replace(text, "0+0", "gone", 1)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, " ")
}

func TestRetentionOverTimelines(t *testing.T) {
	const day = 24 * time.Hour
	three := [][]int{{0, 1, 2}, {3, 4, 5}, {6, 7, 8}}
	afterAYear := [][]int{{0, 1, 2, 3, 4}, {369}}
	shift := func(c *Contents, names, stored time.Duration) {
		for i := range c.Bases {
			c.Bases[i].Time, c.Bases[i].Stored = c.Bases[i].Time.Add(names), c.Bases[i].Stored.Add(stored)
		}
		for i := range c.Segments {
			c.Segments[i].Time = c.Segments[i].Time.Add(names)
		}
		c.Timeline.Opened = c.Timeline.Opened.Add(names)
	}
	inFolder := func(all []*Contents) {
		for _, c := range all {
			c.inFolder = true
		}
	}
	beside := func(all []*Contents) { // the second is a restored copy of the first
		all[1].Timeline.After = 2
		for i, c := range all {
			c.Timeline.Identity = Identity{KubeSystemUID: "u", Cluster: fmt.Sprint(i)}
			for j := range c.Bases {
				c.Bases[j].Info.Identity = c.Timeline.Identity
			}
		}
	}
	for _, test := range []struct {
		name   string
		days   [][]int
		change func(all []*Contents)
		keep   Keep
		now    int // in days
		want   string
	}{
		{"within", three, nil, Keep{Within: 2 * day}, 9, "gone gone 3+3"},
		{"within, into the parent", three, nil, Keep{Within: 4 * day}, 9, "gone 2+2 3+3"},
		{"within, up to the parent's last changes", three, nil, Keep{Within: 3*day - 30*time.Minute}, 9, "gone 1+1 3+3"},
		{"last", three, nil, Keep{Last: 4}, 9, "gone 1+1 3+3"},
		{"daily", three, nil, Keep{Daily: 5}, 9, "gone 2+0 3+2"},
		{"size", three, nil, Keep{MaxSize: 450}, 9, "gone 1+1 3+3"},
		{"size, never the newest", three, nil, Keep{MaxSize: 1}, 9, "gone gone 1+2"},
		{"ended a year ago", afterAYear, nil, Keep{Within: 30 * day}, 370, "gone 1+1"},
		{"ended today", [][]int{{0, 1, 2}, {2}}, nil, Keep{Last: 1}, 3, "1+2 1+1"},
		{"still written to", three, func(all []*Contents) { all[0].Idle = []Mark{{Revision: 31, Time: at(8 * minutesPerDay)}} }, Keep{Last: 1}, 9, "1+1 gone 1+2"},

		{"this clock is years ahead", three, nil, Keep{Within: 4 * day}, 9999, "gone 2+2 3+3"},
		{"this clock is years behind", three, nil, Keep{Last: 1}, -9999, "3+3 3+3 3+3"},
		{"the new writer is a year ahead", afterAYear, func(all []*Contents) { shift(all[1], 0, -364*day) }, Keep{Within: 30 * day}, 370, "5+5 1+1"},
		{"the old writer was a year behind", afterAYear, func(all []*Contents) { shift(all[0], 0, 364*day) }, Keep{Within: 30 * day}, 370, "5+5 1+1"},
		{"the store is a year ahead", afterAYear, func(all []*Contents) { shift(all[1], -364*day, 0) }, Keep{Within: 30 * day}, 370, "5+5 1+1"},
		{"one clock dates a folder", afterAYear, inFolder, Keep{Within: 30 * day}, 370, "5+5 1+1"},
		{"the newest is dated before its parent", three, func(all []*Contents) { shift(all[2], -365*day, -365*day) }, Keep{Last: 1}, 9, "gone 1+2 1+2"},
		{"the parent is written to as well", [][]int{{0, 1, 2, 3, 4, 5}, {1, 2, 3, 4, 5}}, nil, Keep{Within: 2 * day}, 6, "3+3 3+3"},
		{"a document is needed for the order", three, func(all []*Contents) { all[0].Timeline.Opened = at(20 * minutesPerDay) }, Keep{Within: 2 * day}, 30, "gone 0+0 3+3"},

		{"a copy's don't count", [][]int{{0, 1, 2, 3, 4, 5}, {2, 3, 4, 5}}, beside, Keep{Last: 3}, 6, "3+3 3+3"},
		{"nor after the original has stopped", [][]int{{0, 1, 2, 3}, {2, 3, 4, 5, 6, 7, 8}}, beside, Keep{Last: 3}, 9, "3+3 3+3"},
		{"what shows the copy stays, although its parent is gone", [][]int{{0, 1, 2, 3}, {2, 7, 8, 9}, {4, 7, 8, 9}}, func(all []*Contents) {
			beside(all)
			all[1].Timeline.Parent, all[2].Timeline.Parent, all[2].Timeline.Identity = "pruned", all[0].Timeline.ID, all[0].Timeline.Identity
			all[0].writtenAt, all[1].openedAt = at(3*minutesPerDay), at(2*minutesPerDay)
		}, Keep{Last: 3}, 10, "1+1 3+3 3+3"},
		{"a copy that has ended", [][]int{{0, 1, 2, 3, 4, 5, 6}, {1, 2}}, beside, Keep{Last: 3}, 7, "3+3 gone"},
		{"but not before its time", [][]int{{0, 1, 2, 3, 4, 5, 6}, {3, 4}}, beside, Keep{Within: 4 * day}, 7, "5+5 2+2"},
		{"a successor after a short overlap", [][]int{{0, 1, 2}, {2, 3, 4, 5, 6}}, func(all []*Contents) {
			beside(all)
			all[1].Timeline.Opened, all[1].successors = at(2*minutesPerDay+50), []time.Time{at(3 * minutesPerDay)}
		}, Keep{Last: 3}, 7, "gone 3+3"},
		{"a copy that has only outlived its original", [][]int{{0, 1, 2}, {2, 3, 4, 5, 6}}, func(all []*Contents) {
			beside(all)
			all[1].Timeline.Opened = at(2*minutesPerDay + 50)
		}, Keep{Last: 3}, 7, "3+3 3+3"},

		{"another cluster's doesn't count", three, func(all []*Contents) {
			all[2].Timeline.Identity.Cluster = "bad"
			for i := range all[2].Bases {
				all[2].Bases[i].Info.Identity.Cluster = "bad"
			}
		}, Keep{Last: 3}, 9, "gone 3+3 3+3"},
		{"nor if a timeline without a UID matches both", three, func(all []*Contents) {
			all[0].Timeline.Identity.KubeSystemUID, all[2].Timeline.Identity.KubeSystemUID = "old", "rebuilt"
		}, Keep{Last: 4}, 9, "1+1 3+3 3+3"},
		{"an unsigned one doesn't count", three, func(all []*Contents) {
			for i := range all[2].Bases {
				all[2].Bases[i].Refused = ErrOrigin
			}
		}, Keep{Last: 3}, 9, "gone 3+3 3+3"},
		{"the newest has no base yet", three, func(all []*Contents) { all[2].Bases = nil }, Keep{Last: 3}, 9, "gone 3+3 0+3"},
		{"the rest of an interrupted pruning", three, func(all []*Contents) { all[0].Bases = nil }, Keep{Last: 3}, 9, "gone gone 3+3"},
		{"changes without a base, within the time", three, func(all []*Contents) { all[0].Bases = nil }, Keep{Within: 30 * day}, 9, "0+3 3+3 3+3"},
		{"a damaged base keeps its timeline", three, func(all []*Contents) { all[0].broken = []Mark{{Revision: 99}} }, Keep{Last: 3}, 9, "0+0 gone 3+3"},
	} {
		t.Run(test.name, func(t *testing.T) {
			all := daily(test.days...)
			if test.change != nil {
				test.change(all)
			}
			if got := keptText(all, PlanPruning(all, test.keep, at(test.now*minutesPerDay))); got != test.want {
				t.Errorf("%s stay, want %s", got, test.want)
			}
		})
	}
}

// One writer's clock is wrong for a whole timeline, and the pruning's clock may be the same.
func TestOneWrongClockOverTimelines(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it tries many random cases")
	const day = 24 * time.Hour
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var days [][]int
		today := 0
		for range 2 + random.IntN(4) {
			var list []int
			for range 1 + random.IntN(6) {
				today++
				list = append(list, today)
			}
			days = append(days, list)
		}
		all, within := daily(days...), 1+random.IntN(10)
		offset := time.Duration([]int{-800, -30, -3, 3, 30, 800}[random.IntN(6)]) * day
		wrong := all[random.IntN(len(all))]
		for i := range wrong.Bases {
			wrong.Bases[i].Time, wrong.Segments[i].Time = wrong.Bases[i].Time.Add(offset), wrong.Segments[i].Time.Add(offset)
		}
		now := at(today*minutesPerDay + 90)
		if wrong == all[len(all)-1] && random.IntN(2) == 0 {
			now = now.Add(offset)
		}
		for i, p := range PlanPruning(all, Keep{Within: time.Duration(within) * day}, now) {
			for _, b := range p.Bases {
				if age := at(today * minutesPerDay).Sub(b.Stored); age < time.Duration(within)*day {
					t.Fatalf("seed %d, days %v, offset %s, within %d days: a base of %s ago is deleted from timeline %d", seed, days, offset, within, age, i)
				}
			}
		}
	}
}
