package source

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// listed returns a timeline with a segment for every ten revisions up to last, and bases. A revision takes a minute.
func listed(id store.TimelineID, last segment.Revision, bases ...segment.Revision) *store.Contents {
	at := func(revision segment.Revision) time.Time { return noon.Add(time.Duration(revision) * time.Minute) }
	c := &store.Contents{Timeline: store.Timeline{ID: id, Opened: at(bases[0]), Reason: store.Gap}}
	for _, revision := range bases {
		c.Bases = append(c.Bases, store.Base{Mark: store.Mark{Revision: revision, Time: at(revision)}, Info: store.Info{Floor: revision, Last: revision}})
	}
	for before := bases[0]; before < last; before += 10 {
		c.Segments = append(c.Segments, store.Segment{Name: segment.Name{First: before + 1, Last: before + 10, Time: at(before + 10)}})
	}
	return c
}

func TestPeriodIsPlanned(t *testing.T) {
	gap := listed("a", 100, 10, 50, 80)
	gap.Segments = slices.Delete(gap.Segments, 2, 3)
	for name, test := range map[string]struct {
		line         []*store.Contents
		from         Moment
		timeline     store.TimelineID
		base, begins int64
	}{
		"no start":                 {[]*store.Contents{listed("a", 100, 10, 50, 80)}, Moment{}, "a", 80, 80},
		"between two bases":        {[]*store.Contents{listed("a", 100, 10, 50, 80)}, AtRevision(60), "a", 50, 60},
		"before a gap":             {[]*store.Contents{gap}, AtRevision(20), "a", 50, 50},
		"the first writer goes on": {[]*store.Contents{listed("a", 100, 10, 80), listed("b", 40, 30)}, Moment{}, "a", 80, 80},
		"the second one goes on":   {[]*store.Contents{listed("a", 40, 10), listed("b", 100, 60)}, AtRevision(20), "b", 60, 60},
	} {
		a, _ := twoTimelines(t)
		for _, c := range test.line { // a plan looks whether its base is there
			for i, b := range c.Bases {
				var err error
				if c.Bases[i].Info.StoredSize, _, err = a.PutBase(t.Context(), c.Timeline.ID, b.Mark, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err }); err != nil {
					t.Fatal(err)
				}
			}
		}
		l := &lineage{Opened: &Opened{Archive: a}, all: test.line, line: test.line}
		parts := []part{{Contents: test.line[0], from: test.from}}
		for i, c := range test.line[1:] {
			parts = append(parts, part{Contents: c, entry: new(breakBetween(test.line[i], c))})
		}
		p, err := l.planPeriod(t.Context(), parts)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if base := int64(p.plan.Chain.Base.Info.Last); p.plan.Timeline.ID != test.timeline || base != test.base || p.From != test.begins || p.To != 100 {
			t.Errorf("%s: timeline %s from %d to %d, with the base of %d", name, p.plan.Timeline.ID, p.From, p.To, base)
		}
	}
}
