package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// SignedError means that a base is signed, and the archive was opened without trusted writers. Anyone's base would then
// count when old ones are deleted.
type SignedError struct {
	Timeline TimelineID
	Base     Mark
}

func (e *SignedError) Error() string {
	return fmt.Sprintf("full backup %d in timeline %s is signed", e.Base.Revision, e.Timeline)
}

// Pruner applies retention to an archive. It remembers what it has read, so use the same one for each run. The zero
// value is ready to use. Several may work on the same archive at once.
type Pruner struct {
	real   map[TimelineID]map[Segment]bool // results of RealSegments
	intact map[TimelineID]Mark             // the base that was last read back
	// firstStored is when another store got the bases that were copied from it.
	firstStored map[Mark]time.Time
	keepUntil   time.Time // as in Policy
}

// Plan returns what the rules delete from each timeline, and what is left alone. It downloads no base. If the error is
// only about damaged timelines (OnlyDamaged), it also returns the plans of the others. Other errors are SignedError and
// the store's.
func (r *Pruner) Plan(ctx context.Context, a *Archive, keep Keep, now time.Time) ([]*Pruning, error) {
	all, damage, err := a.listAll(ctx)
	if err != nil {
		return nil, err
	}
	var bytes int64
	for _, c := range all {
		r.backdate(c)
		c.keepUntil = r.keepUntil
		bytes += c.Bytes
	}
	r.forget(all)
	var plans []*Pruning
	for again := true; again; { // each round leaves out objects, until the plans rely on none that is unusable
		plans = PlanPruning(all, keep, now)
		err := refuseSigned(a, plans)
		if err == nil {
			again, err = r.doubtSegments(ctx, a, all, plans, keep.MaxSize > 0 && bytes > keep.MaxSize)
		}
		if err == nil && !again {
			again, err = doubtReplacement(ctx, a, all, plans)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := warn(ctx, a, all, plans); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(plans, func(p *Pruning) bool { return p.Empty() && len(p.Ignored)+len(p.Warnings) == 0 }), damage
}

// backdate gives copied bases the time of their first upload.
func (r *Pruner) backdate(c *Contents) {
	for i, b := range c.Bases {
		if first, copied := r.firstStored[b.Mark]; copied && first.Before(b.Stored) {
			c.Bases[i].Stored = first
		}
	}
}

// forget drops what is known of segments that are gone.
func (r *Pruner) forget(all []*Contents) {
	known := r.real
	r.real = map[TimelineID]map[Segment]bool{}
	for _, c := range all {
		id := c.Timeline.ID
		r.real[id] = map[Segment]bool{}
		for _, s := range c.Segments {
			if known[id][s] { // one that was unusable may have been repaired
				r.real[id][s] = true
			}
		}
	}
	maps.DeleteFunc(r.intact, func(id TimelineID, _ Mark) bool { return r.real[id] == nil })
}

func refuseSigned(a *Archive, plans []*Pruning) error {
	for _, p := range plans {
		for _, b := range slices.Concat(p.Kept, p.Bases) {
			if b.Signed && !a.requiresSignature() {
				return &SignedError{p.Timeline, b.Mark}
			}
		}
	}
	return nil
}

// doubtSegments leaves out segments that somebody else may have added, and reports whether there were any. Their names
// could make lost revisions look pruned, so it checks those that begin before the window. If the archive is too large,
// their sizes would influence what is deleted, so it checks all.
func (r *Pruner) doubtSegments(ctx context.Context, a *Archive, all []*Contents, plans []*Pruning, tooLarge bool) (found bool, err error) {
	for i, c := range all {
		p, read := plans[i], r.real[c.Timeline.ID]
		suspects := slices.DeleteFunc(slices.Clone(c.Segments), func(s Segment) bool { return !tooLarge && (p.Empty() || s.First > p.Window) })
		_, planted, err := a.RealSegments(ctx, &Contents{Timeline: c.Timeline, Segments: suspects}, read)
		if err != nil {
			return false, err
		}
		if planted > 0 {
			suspects = slices.DeleteFunc(suspects, func(s Segment) bool { return read[s] })
			all[i], found = c.Without(nil, suspects), true
			now, err := a.Contents(ctx, c.Timeline)
			if err != nil {
				return false, err
			}
			doubted := &Contents{Segments: suspects}
			gone := doubted.Without(nil, now.Segments).Segments // another job has pruned them
			all[i].doubted = slices.Concat(c.doubted, doubted.Without(nil, gone).Segments)
		}
	}
	return found, nil
}

// doubtReplacement looks for a base that would replace deleted data but can't be read. It treats that base like a
// damaged one, so that the rules keep an older one, and reports whether there was one.
func doubtReplacement(ctx context.Context, a *Archive, all []*Contents, plans []*Pruning) (bool, error) {
	for _, p := range plans {
		next := p.replacement
		if next == nil {
			continue
		}
		err := a.ProbeBase(ctx, next.timeline, next.first)
		if unusable(err) {
			i := slices.IndexFunc(all, func(c *Contents) bool { return c.Timeline.ID == next.timeline })
			all[i] = all[i].Without([]Mark{next.first.Mark}, nil)
			if _, err := a.readInfo(ctx, next.timeline, next.first.Mark); !errors.Is(err, ErrNotFound) { // or else another job has pruned it
				all[i].broken = append(slices.Clip(all[i].broken), next.first.Mark)
			}
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// warn adds to the plans what is wrong with the objects that stay. It looks at bases only if data is deleted.
func warn(ctx context.Context, a *Archive, all []*Contents, plans []*Pruning) error {
	deletes := slices.ContainsFunc(plans, func(p *Pruning) bool { return p.replacement != nil })
	cold := map[TimelineID][]Mark{}
	for i, p := range plans {
		if n := len(all[i].doubted); n > 0 && !p.Whole {
			name := fmt.Sprint(n, " segments")
			if n == 1 {
				name = all[i].doubted[0].object()
			}
			p.Ignored = append(p.Ignored, Ignored{name, "not signed by a trusted writer, or damaged, or of another cluster: the size is not counted"})
		}
		if damage := all[i].Timeline.Damage; damage != nil && !p.Whole {
			p.Warnings = append(p.Warnings, warning.Advisory(warning.State, "%s", damage))
		}
		if !deletes {
			continue
		}
		unreadable, err := coldBases(ctx, a, p)
		if err != nil {
			return err
		}
		cold[p.Timeline] = unreadable
		for _, m := range unreadable {
			p.Warnings = append(p.Warnings, warning.Advisory(warning.State, "%s in timeline %s is kept, but can't be read: it is in cold storage, "+
				"or the store needs another key for it", m.name("base"), p.Timeline))
		}
	}
	for _, p := range plans {
		if next := p.replacement; next != nil {
			next.newer = slices.DeleteFunc(next.newer, func(b Base) bool { return b.Mark != next.first.Mark && slices.Contains(cold[next.timeline], b.Mark) })
		}
	}
	return nil
}

// coldBases returns the kept bases that the store doesn't give out.
func coldBases(ctx context.Context, a *Archive, p *Pruning) (cold []Mark, _ error) {
	probe := func(ctx context.Context, b Base) (ifCold []Mark, _ error) {
		switch err := a.ProbeBase(ctx, p.Timeline, b); {
		case errors.Is(err, ErrDamaged):
			return []Mark{b.Mark}, nil
		case err != nil && !unusable(err):
			return nil, err
		}
		return nil, nil
	}
	for found, err := range askAhead(ctx, p.Kept, probe) {
		if err != nil {
			return nil, err
		}
		cold = append(cold, found...)
	}
	return cold, nil
}

// Apply carries out plans, and calls done after each one. It skips a plan if the base that replaces its data is
// damaged, and goes on with the others.
func (r *Pruner) Apply(ctx context.Context, a *Archive, plans []*Pruning, done func(*Pruning)) (failed error) {
	refused := map[TimelineID]bool{}
	for _, p := range plans {
		if next := p.replacement; next != nil {
			if refused[next.timeline] {
				continue
			}
			if err := r.check(ctx, a, next); err != nil {
				refused[next.timeline] = true
				failed = errors.Join(failed, fmt.Errorf("old backups were not deleted, because the full backup that replaces them failed its check: %w", err))
				continue
			}
		}
		if err := a.Prune(ctx, p); err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		done(p)
	}
	return failed
}

// check makes sure that an intact base stays that is newer than everything deleted. The first time, it reads the one
// that the kept changes start from. Later it reads the newest, which then serves until the rules delete it.
func (r *Pruner) check(ctx context.Context, a *Archive, next *replacement) error {
	base := next.first
	if known, ok := r.intact[next.timeline]; ok {
		if slices.ContainsFunc(next.newer, func(b Base) bool { return b.Mark == known }) {
			return nil
		}
		base = next.newer[len(next.newer)-1]
	}
	if err := a.CheckStored(ctx, next.timeline, base); err != nil {
		return err
	}
	if r.intact == nil {
		r.intact = map[TimelineID]Mark{}
	}
	r.intact[next.timeline] = base.Mark
	return nil
}
