package source

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// at returns the timeline that a moment means. If none has the moment, it returns the nearest, whose plan says what is
// missing.
func (l *lineage) at(ctx context.Context, m Moment) (c *store.Contents, err error) {
	head, _ := l.end().Latest()
	if err := checkUnits(int64(head), m); err != nil {
		return nil, err
	}
	switch {
	case len(l.line)+len(l.aside) == 1:
		c = l.line[0]
	case m.hasTime():
		c, err = l.atTime(ctx, m)
	case m.revision > 0:
		c, err = l.atRevision(ctx, m.revision)
	default:
		c, err = l.newest()
	}
	if err != nil {
		return nil, err
	}
	if l.aside[c] != "" { // the number may be of the cluster's own history, which the archive lacks
		return nil, l.several(m.describe(), []*store.Contents{c, l.end()})
	}
	return c, l.checkDamage(ctx, c)
}

// end returns the timeline with the last state of the history.
func (l *lineage) end() *store.Contents {
	end := l.line[len(l.line)-1]
	for i := len(l.line) - 1; i > 0 && !restored(l.line[i-1], l.line[i]); i-- { // of two writers, the first may have gone on
		last, _ := end.Latest()
		if other, _ := l.line[i-1].Latest(); other > last {
			end = l.line[i-1]
		}
	}
	return end
}

// newest is end, unless the user may mean a timeline that is not a part of the history.
func (l *lineage) newest() (*store.Contents, error) {
	end := l.end()
	until, copies := ended(end), store.Copies(l.all)
	var rivals, passed []*store.Contents
	for i, c := range l.all {
		follows, ahead := i > slices.Index(l.all, end), ended(c).Sub(until)
		why := l.aside[c]
		placed, goesOn := why != givenUp && why != unplaced, follows && why != copied && !copies[c.Timeline.ID]
		_, reached := c.Latest()
		earlier := c != end && slices.Contains(l.line, c)
		overlaps := earlier && ended(c).Sub(began(end)) > store.StillWrites && restored(c, end)
		switch {
		case overlaps && cmp.Or(c.Timeline.Damage, end.Timeline.Damage) != nil: // nothing shows which of them is a copy
			rivals = append(rivals, c)
		case overlaps && !end.Succeeds(reached):
			l.spec.warn(warning.Advisory(warning.State, "timeline %s is the newest, but the etcd before it went on until %s, or a clock was wrong; to read that one, "+
				"add --timeline %s", end.Timeline.ID, stamp(ended(c)), c.Timeline.ID))
		case why == "":
		case placed && (ahead > store.StillWrites || goesOn):
			rivals = append(rivals, c)
		case follows || ahead > -store.StillWrites && why == copied:
			passed = append(passed, c)
		}
	}
	if len(rivals) > 0 {
		return nil, l.several("the newest state", append(rivals, end))
	}
	l.passOver(passed)
	return end, nil
}

// passOver names timelines that also have an answer, but are not a part of the history.
func (l *lineage) passOver(timelines []*store.Contents) {
	for _, c := range timelines {
		l.spec.warn(warning.Note(warning.State, "timeline %s is left out, because it is %s; to read it, add --timeline %s", c.Timeline.ID, l.aside[c], c.Timeline.ID))
	}
}

// having returns the timelines that has accepts: those of the history, and the others.
func (l *lineage) having(has func(*store.Contents) bool) (own, others []*store.Contents) {
	for _, c := range l.all {
		switch {
		case slices.Contains(l.line, c) && has(c):
			own = append(own, c)
		case l.aside[c] != "" && has(c):
			others = append(others, c)
		}
	}
	return own, others
}

// atTime returns the timeline that was live at a time.
func (l *lineage) atTime(ctx context.Context, m Moment) (*store.Contents, error) {
	own, others := l.having(func(c *store.Contents) bool {
		from, to := lifetime(c)
		return !m.at.Before(from) && !m.at.After(to)
	})
	what := "the state at " + stamp(m.at)
	for i := 1; i < len(own); i++ {
		if restored(own[i-1], own[i]) { // a clock was wrong
			return nil, l.several(what, own)
		}
	}
	if len(own) > 0 {
		l.passOver(others)
		for _, c := range own[:len(own)-1] {
			if _, err := archive.Plan(ctx, l.Archive, c, m.when()); err == nil {
				return c, nil
			}
		}
		return own[len(own)-1], nil
	}
	next := slices.IndexFunc(l.line, func(c *store.Contents) bool { return began(c).After(m.at) })
	nearest := l.end()
	if next >= 0 {
		nearest = l.line[max(next-1, 0)]
	}
	if others = slices.DeleteFunc(others, func(c *store.Contents) bool { return l.aside[c] == givenUp }); len(others) > 0 {
		return nil, l.several(what, append(others, nearest))
	}
	if next <= 0 || m.orKept {
		return nearest, nil
	}
	last, until := nearest.Latest()
	return nil, &BetweenTimelinesError{At: m.at, Last: last, Until: until, Resumed: began(l.line[next])}
}

// atRevision returns the timeline that has a revision. Revisions repeat after a restore that didn't raise them, and in
// two restores of one backup.
func (l *lineage) atRevision(ctx context.Context, revision int64) (*store.Contents, error) {
	own, others := l.having(func(c *store.Contents) bool { return hasRevision(c, revision) })
	if len(own) > 0 { // nobody has seen the revisions of a recovery that was given up
		others = slices.DeleteFunc(others, func(c *store.Contents) bool { return l.aside[c] == givenUp })
	}
	found := slices.Concat(own, others)
	if len(found) == 0 {
		return l.nearRevision(revision)
	}
	if len(found) > 1 && !oneHistory(found) {
		l.spec.step("comparing revision %d in %d timelines", revision, len(found))
		if same, err := l.sameState(ctx, found, revision); err != nil {
			return nil, err
		} else if !same {
			return nil, l.several(fmt.Sprintf("revision %d", revision), found)
		}
	}
	return found[0], nil
}

func hasRevision(c *store.Contents, revision int64) bool {
	return slices.ContainsFunc(c.Spans(), func(s store.Span) bool { return int64(s.First) <= revision && revision <= int64(s.Last) })
}

// oneHistory reports whether only gaps are between some timelines.
func oneHistory(timelines []*store.Contents) bool {
	for i, c := range timelines[1:] {
		if c.Timeline.Reason != store.Gap || c.Timeline.Parent != timelines[i].Timeline.ID || restored(timelines[i], c) {
			return false
		}
	}
	return true
}

// nearRevision returns the timeline that can best explain why a revision is missing: the one with the last before it.
func (l *lineage) nearRevision(revision int64) (*store.Contents, error) {
	nearest, before := l.line[0], int64(0)
	for _, c := range l.line {
		for _, s := range c.Spans() {
			if last := int64(s.Last); before <= last && last < revision {
				nearest, before = c, last
			}
		}
	}
	if last, until := nearest.Latest(); before == int64(last) && nearest != l.end() {
		if i := slices.Index(l.line, nearest) + 1; i < len(l.line) {
			return nil, &BetweenTimelinesError{Revision: revision, Last: last, Until: until, Resumed: began(l.line[i])}
		}
	}
	return nearest, nil
}

func (l *lineage) several(what string, timelines []*store.Contents) error {
	e := &SeveralTimelinesError{What: what}
	for _, c := range l.all {
		if !slices.Contains(timelines, c) {
			continue
		}
		about := string(l.aside[c])
		if i := slices.Index(l.line, c); i > 0 {
			about = "the cluster after " + breakBetween(l.line[i-1], c).what()
		} else if i == 0 {
			about = "the cluster as it was backed up first"
		}
		from, to := lifetime(c)
		spans := c.Spans()
		e.Choices = append(e.Choices, Choice{c.Timeline.ID, about, from, to, spans[0].First, spans[len(spans)-1].Last, c.Bases[len(c.Bases)-1].Info.Keys})
	}
	return e
}
