package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// errIrreplaceable leaves out one object. The others are copied, because a protected bucket refuses deletions on purpose.
var errIrreplaceable = errors.New("it is damaged in the copy, whose store refuses to delete it")

// repair is what a run knows of the damage in a timeline of the copy.
type repair struct {
	damageFound
	verified *Verified // the verification that has found faults; nil if there is none
	listed   bool      // the listing shows damage
}

// findRepairs reads those timelines of the copy in which a verification has found faults, and the objects that were written again
// since the last run. It returns the copy without the damaged objects, so that they are copied again.
func (c *Copy) findRepairs(ctx context.Context, target holdings) (_ holdings, err error) {
	c.repairs = map[TimelineID]repair{}
	if len(target.timelines) == 0 {
		return target, nil
	}
	known, err := c.to.readInventory(ctx)
	if err != nil {
		return target, err
	}
	for i, held := range target.timelines {
		r := repair{listed: len(held.ListedDamage()) > 0}
		id := held.Timeline.ID
		bases, segments := known.rewrittenIn(held)
		if held.wasVerified {
			v, err := c.to.LastVerified(ctx, id)
			if err != nil && !unusable(err) {
				return target, err
			}
			if err == nil && v.hasFaults() {
				r.verified, bases, segments = v, held.Bases, held.Segments
			}
		}
		r.damageFound, err = c.to.findDamage(ctx, id, bases, segments)
		if err != nil {
			return target, err
		}
		rest := held.Without(marksIn(r.bases), r.segments)
		rest.broken, rest.cut = slices.Concat(held.broken, marksIn(r.bases)), slices.Concat(held.cut, r.segments)
		c.repairs[id], target.timelines[i] = r, rest
	}
	return target, nil
}

func marksIn(bases []Base) (marks []Mark) {
	for _, b := range bases {
		marks = append(marks, b.Mark)
	}
	return marks
}

// discardDamaged deletes what the copy has of a damaged base, if the source's is whole.
func (c *Copy) discardDamaged(ctx context.Context, timeline TimelineID, b Base) error {
	if err := c.from.CheckStored(ctx, timeline, b); err != nil {
		return err
	}
	for _, object := range []string{b.name("base") + infoSuffix, c.to.baseObject(b.Mark, b.Sealed || c.Report.NewKeys)} {
		if err := c.discard(ctx, c.to.key(timeline, object)); err != nil {
			return err
		}
	}
	return nil
}

// noteRepairs records how much of the damage that findRepairs has found is left in a timeline. Faults that it has not found
// stay recorded, because a verification may have looked deeper.
func (c *Copy) noteRepairs(ctx context.Context, after *Contents) error {
	id := after.Timeline.ID
	r := c.repairs[id]
	explained := len(r.errors) > 0 || r.verified != nil && r.listed
	if !explained {
		return nil
	}
	marks, names := marksOf(r.bases), namesOf(r.segments)
	bases := slices.DeleteFunc(slices.Clone(after.Bases), func(b Base) bool { return !marks[b.Mark] })
	segments := slices.DeleteFunc(slices.Clone(after.Segments), func(s Segment) bool { return names[s.Name].Size == 0 })
	left, err := c.to.findDamage(ctx, id, bases, segments)
	if err != nil {
		return err
	}
	last, _ := after.Latest()
	return c.to.NoteVerified(ctx, id, Verified{At: c.options.Now.UTC(), Last: last, Faults: len(left.errors)})
}

// leaveOutLost reports what the source has lost, unless the copy has it. A new copy would otherwise look complete.
func (c *Copy) leaveOutLost(ctx context.Context, source, target holdings) error {
	v, err := c.from.readInventory(ctx)
	if err != nil {
		return err
	}
	if (&Survey{Timelines: source.timelines, Nodes: source.nodes, inventory: v}).findLost().IsZero() {
		return nil
	}
	s, err := c.from.survey(ctx, nil) // the inventory may be newer than the first listing
	if err != nil {
		return err
	}
	gone := newInventory()
	gone.Changes = s.Lost.ranges
	for _, entry := range s.Lost.objects {
		gone.Objects[entry] = 0
	}
	for _, held := range target.timelines {
		gone.ReleasedChanges[held.Timeline.ID] = held.Pruned
	}
	lacks := (&Survey{Timelines: target.timelines, Nodes: target.nodes, inventory: gone}).findLost()
	for _, id := range slices.Sorted(maps.Keys(lacks.ranges)) {
		for _, h := range lacks.ranges[id] {
			lacks.objects = append(lacks.objects, fmt.Sprintf("%s, revisions %d to %d", id, h.First, h.Last))
		}
	}
	for _, entry := range lacks.objects {
		c.leaveOut(entry, errors.New("it was deleted from the source other than by pruning"))
		c.Report.Lost++
	}
	return nil
}
