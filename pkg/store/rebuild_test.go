package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestTimelineWithoutDocument(t *testing.T) {
	for _, damage := range []string{"missing", "empty", "junk", "another timeline's", "cold"} {
		t.Run(damage, func(t *testing.T) {
			s := newShelf(t)
			line := s.timeline(0, "", 0, 1)
			key := s.archive.key(line.ID, timelineObject)
			other, _ := encodeDocument(Timeline{ID: "other"}, nil)
			switch damage {
			case "missing":
				s.must(s.archive.remove(t.Context(), line.ID, timelineObject))
			case "cold":
				s.cold = timelineObject
			default:
				s.must(s.archive.bucket.WriteAll(t.Context(), key, map[string][]byte{"junk": []byte("junk"), "another timeline's": other}[damage], nil))
			}
			planted := line
			planted.Identity = Identity{Cluster: "bad"}
			s.base(planted, -1)

			list, err := s.archive.Timelines(t.Context())
			if !OnlyDamaged(err) || Unlisted(list, err) != nil || len(list) != 1 || list[0].Identity.Cluster != line.Identity.Cluster {
				t.Fatalf("%+v, %v; want the timeline with its cluster, and its damage", list, err)
			}
			c := contentsOf(t, s.archive, list[0])
			unread := map[bool][]error{true: c.Cold, false: c.Damaged}[damage == "cold"]
			if len(c.Bases) != 3 || len(c.Damaged)+len(c.Cold) != 1 || !strings.Contains(fmt.Sprint(unread), timelineObject) {
				t.Errorf("%d bases, damaged: %v", len(c.Bases), c.Damaged)
			}
			for _, want := range []bool{true, false} {
				if repaired, err := s.archive.RepairTimeline(t.Context(), list[0]); err != nil || repaired != want {
					t.Errorf("repaired: %t, %v, want %t", repaired, err, want)
				}
				s.cold = ""
			}
		})
	}
}

func TestCurrent(t *testing.T) {
	line := func(id, parent TimelineID, damage error, minutes ...int) *Contents {
		c := &Contents{Timeline: Timeline{ID: id, Parent: parent, Damage: damage}}
		for i, m := range minutes {
			b := baseAt(m, 0, segment.Revision(i+1))
			b.Stored = at(min(m, 100))
			c.Bases = append(c.Bases, b)
		}
		return c
	}
	foreign := line("b", "", ErrDamaged, 2)
	foreign.Timeline.Identity.Cluster = "bad"
	for name, all := range map[string][]*Contents{
		"planted, of another cluster":      {line("want", "", nil, 1), foreign},
		"opened last":                      {line("a", "", nil, 9), line("want", "", nil, 1)},
		"the child has no base yet":        {line("want", "", nil, 1), line("b", "want", nil)},
		"continued through an empty one":   {line("a", "", nil, 9), line("b", "a", nil), line("want", "b", nil, 1)},
		"no document, and a newer state":   {line("a", "", nil, 1), line("want", "", ErrDamaged, 2)},
		"no document, and continued":       {line("a", "", ErrDamaged, 9), line("want", "a", nil, 1)},
		"a planted copy":                   {line("want", "", nil, 1, 2), line("b", "", ErrDamaged, 2)},
		"planted, and dated in the future": {line("want", "", ErrDamaged, 1), line("b", "", ErrDamaged, 9999)},
	} {
		if got := Current(all); got == nil || got.Timeline.ID != "want" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestBeyond(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Contents)
		want   string
	}{
		"nothing":                   {func(*Contents) {}, ""},
		"an older base is damaged":  {func(c *Contents) { c.broken = []Mark{{Revision: 15}} }, ""},
		"a newer base is damaged":   {func(c *Contents) { c.broken = []Mark{{Revision: 25}} }, "25 true"},
		"a segment is missing":      {func(c *Contents) { c.Segments = append(c.Segments, segmentAt(3, 31, 40)) }, "40 true"},
		"the last segment is empty": {func(c *Contents) { c.cut = []Segment{segmentAt(3, 21, 30)} }, "30 true"},
		"the last segment is gone":  {func(c *Contents) { c.Idle = []Mark{{Revision: 30}} }, "30 true"},
		"a base has no .info":       {func(c *Contents) { c.Uncommitted, c.UncommittedMarks = []string{"base"}, []Mark{{Revision: 25}} }, "25 false"},
		"a pruning was interrupted": {func(c *Contents) {
			c.Segments, c.Idle, c.Pruned = []Segment{segmentAt(3, 31, 40)}, []Mark{{Revision: 40}}, []Hole{{First: 11, Last: 40}}
		}, ""},
		"lost after what was pruned": {func(c *Contents) {
			c.Segments, c.Pruned = []Segment{segmentAt(3, 31, 40)}, []Hole{{First: 11, Last: 20}}
		}, "40 true"},
		"the first base is not done": {func(c *Contents) { c.Bases = nil }, "20 false"},
	} {
		c, got := history([]Base{baseAt(0, 0, 10)}, segmentAt(1, 11, 20)), ""
		test.change(c)
		if trace, ok := c.Beyond(); ok {
			got = fmt.Sprint(int64(trace.Revision), trace.Lost)
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}
