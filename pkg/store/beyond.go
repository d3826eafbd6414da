package store

import (
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Trace is an object that shows that the cluster reached a revision.
type Trace struct {
	Object   string
	Revision segment.Revision
	// Lost means that the revision was in the archive. Otherwise its upload may be running, or was interrupted.
	Lost bool
}

func (t Trace) String() string { return fmt.Sprintf("%s is of revision %d", t.Object, t.Revision) }

// Beyond returns the best evidence of a newer state than Latest, which can't be restored because an object is missing
// or can't be read. It returns false if there is none. What an unfinished pruning has left is no evidence.
func (c *Contents) Beyond() (best Trace, found bool) {
	latest, _ := c.Latest()
	add := func(t Trace) {
		pruned := func(h Hole) bool { return h.First <= t.Revision && t.Revision <= h.Last }
		if t.Revision > latest && !slices.ContainsFunc(c.Pruned, pruned) && (!found || t.Lost && !best.Lost || t.Lost == best.Lost && t.Revision > best.Revision) {
			best, found = t, true
		}
	}
	for _, m := range c.broken {
		add(Trace{m.name("base"), m.Revision, true})
	}
	for _, list := range [][]Segment{c.Segments, c.cut} {
		for _, s := range list {
			if s.Last > latest { // without a base, the first one may be on its way
				add(Trace{s.object(), s.Last, latest > 0})
			}
		}
	}
	for _, m := range c.Idle {
		add(Trace{m.name("idle"), m.Revision, latest > 0})
	}
	for i, m := range c.UncommittedMarks {
		add(Trace{c.Uncommitted[i], m.Revision, false})
	}
	return best, found
}

// HasData reports whether the timeline has a part of a base or a segment, even if it can't be used.
func (c *Contents) HasData() bool {
	return len(c.Bases)+len(c.broken)+len(c.Uncommitted)+len(c.Segments)+len(c.cut) > 0
}
