package store

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestCopies(t *testing.T) {
	// line is written from one minute to another, and reaches the revision 100 + to.
	line := func(id, parent TimelineID, etcd string, from, to int, change ...func(*Contents)) *Contents {
		c := &Contents{
			Timeline: Timeline{ID: id, Parent: parent, Reason: Fork, Opened: at(from), After: segment.Revision(100 + from), Identity: Identity{KubeSystemUID: "u", Cluster: etcd}},
			Bases:    []Base{baseAt(to, 0, segment.Revision(100+to))}, openedAt: at(from), writtenAt: at(to),
		}
		for _, one := range change {
			one(c)
		}
		return c
	}
	behind := func(c *Contents) { c.Timeline.Opened = at(-1000) }
	named := func(c *Contents) { c.successors = []time.Time{at(20)} }
	for name, test := range map[string]struct {
		all     []*Contents
		copies  []TimelineID
		current TimelineID
	}{
		"restored in place":            {[]*Contents{line("a", "", "1", 0, 10), line("b", "a", "2", 11, 20)}, nil, "b"},
		"in place, with a wrong clock": {[]*Contents{line("a", "", "1", 0, 10), line("b", "a", "2", 11, 20, behind)}, nil, "b"},
		"and a late upload": {
			[]*Contents{line("a", "", "1", 0, 10, func(c *Contents) { c.writtenAt = at(12) }), line("b", "a", "2", 11, 20, behind, func(c *Contents) { c.Timeline.After = 105 })}, nil, "b",
		},
		"a copy": {[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "2", 10, 20)}, []TimelineID{"b"}, "a"},
		"a copy whose document was lost": {
			[]*Contents{line("a", "", "1", 0, 20), line("b", "", "2", 10, 30, func(c *Contents) { c.Timeline.Reason, c.openedAt = Unknown, at(99) })},
			[]TimelineID{"b"}, "a",
		},
		"a copy with the same ID":  {[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "1", 10, 20)}, []TimelineID{"b"}, "a"},
		"an idle original":         {[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "2", 10, 20, func(c *Contents) { c.Timeline.After = 120 })}, []TimelineID{"b"}, "a"},
		"in a copied archive":      {[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "2", 10, 20, func(c *Contents) { c.openedAt = at(99) })}, []TimelineID{"b"}, "a"},
		"the copy's next timeline": {[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "2", 10, 21), line("c", "b", "2", 22, 30)}, []TimelineID{"b", "c"}, "a"},
		"a gap in a copy with the same ID": {
			[]*Contents{line("a", "", "1", 0, 30), line("b", "a", "1", 10, 15), line("c", "b", "1", 20, 30, func(c *Contents) { c.Timeline.Reason = Gap })}, []TimelineID{"b", "c"}, "a",
		},
		"the original continues the copy's timeline": {
			[]*Contents{line("a", "", "1", 0, 9), line("b", "a", "2", 10, 30), line("c", "b", "1", 11, 30)}, []TimelineID{"b"}, "c",
		},
		"the original is recovered beside its copy": {
			[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "2", 10, 30), line("c", "b", "3", 21, 30)}, []TimelineID{"b"}, "c",
		},
		"the copy has outlived its original": {[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "2", 10, 3100)}, []TimelineID{"b"}, "a"},
		"and is named as its successor":      {[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "2", 10, 31, named)}, nil, "b"},
		"but the original goes on":           {[]*Contents{line("a", "", "1", 0, 40), line("b", "a", "2", 10, 31, named)}, []TimelineID{"b"}, "a"},
		"or does so after a gap": {
			[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "2", 10, 31, named), line("c", "a", "1", 40, 41, func(c *Contents) { c.Timeline.Reason = Gap })},
			[]TimelineID{"b"}, "c",
		},
		"and is then restored in place": {
			[]*Contents{line("a", "", "1", 0, 20), line("b", "a", "2", 10, 31, named), line("c", "b", "3", 32, 99)}, nil, "c",
		},
		"a drill gets the first cluster ID again": {
			[]*Contents{line("a", "", "1", 0, 9), line("b", "a", "2", 10, 30), line("c", "b", "1", 20, 30, func(c *Contents) { c.Bases[0].Info.Last = 105 })}, []TimelineID{"c"}, "b",
		},
		"two writers of one etcd": {[]*Contents{line("a", "", "1", 0, 9), line("b", "a", "2", 10, 15), line("c", "a", "2", 10, 30)}, nil, "c"},
	} {
		found := Copies(test.all)
		maps.DeleteFunc(found, func(_ TimelineID, is bool) bool { return !is })
		if got, current := slices.Sorted(maps.Keys(found)), Current(test.all).Timeline.ID; !slices.Equal(got, test.copies) || current != test.current {
			t.Errorf("%s: the copies are %v and %s is current, want %v and %s", name, got, current, test.copies, test.current)
		}
	}
}
