// Package pruning deletes old backups from all timelines of an archive, for the prune command and after each full
// backup of a continuous one.
//
// What the rules keep, and what is read before anything is deleted, is decided by [store.Pruner]. This package decides
// which errors stop pruning, and what is reported.
package pruning

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/warning"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Plan is what the rules delete.
type Plan struct {
	// Timelines has an entry for each timeline with something to delete, to leave alone or to warn of.
	Timelines []*store.Pruning
	// Damage is why some timelines can't be read. The others are pruned all the same.
	Damage error
}

// newPlan returns the plan for a result of [store.Pruner.Plan]. Any error other than damaged timelines stops pruning.
func newPlan(timelines []*store.Pruning, err error) (Plan, error) {
	if err != nil && !store.OnlyDamaged(err) {
		return Plan{}, err
	}
	return Plan{Timelines: timelines, Damage: err}, nil
}

// Deletes reports whether the plan deletes anything.
func (p Plan) Deletes() bool {
	return slices.ContainsFunc(p.Timelines, func(t *store.Pruning) bool { return !t.Empty() })
}

// Pruner prunes one archive. It remembers what it has checked and reported, so use the same one for each run. The zero
// value is ready to use.
type Pruner struct {
	store    store.Pruner
	reported map[finding]bool
}

// finding is a warning, or the name of an object that is left alone.
type finding struct {
	timeline store.TimelineID
	text     string
}

// Plan returns what the rules delete, and deletes nothing. It returns a [store.SignedError] if the archive is signed and
// was opened without trusted writers, because anyone's backup would count.
func (p *Pruner) Plan(ctx context.Context, a *store.Archive, rules store.Keep, now time.Time) (Plan, error) {
	return newPlan(p.store.Plan(ctx, a, rules, now))
}

// Apply deletes what a plan says, and calls done after each timeline. It first reads the full backup that replaces the
// deleted data, and skips the timeline if that is damaged. Its error doesn't include [Plan.Damage].
func (p *Pruner) Apply(ctx context.Context, a *store.Archive, plan Plan, done func(*store.Pruning)) error {
	return p.store.Apply(ctx, a, plan.Timelines, done)
}

// Prune plans and deletes in one step, for a caller that does so again and again. It calls report for each timeline in
// which it has deleted something, or found something new to warn of or to leave alone.
func (p *Pruner) Prune(ctx context.Context, a *store.Archive, rules store.Keep, now time.Time, report func(*store.Pruning)) (err error) {
	for range 3 { // a job on another node may delete what the plan relies on
		if err = p.pruneOnce(ctx, a, rules, now, report); !errors.Is(err, store.ErrNotFound) {
			break
		}
	}
	return err
}

func (p *Pruner) pruneOnce(ctx context.Context, a *store.Archive, rules store.Keep, now time.Time, report func(*store.Pruning)) error {
	plan, err := p.Plan(ctx, a, rules, now)
	if err != nil {
		return err
	}
	return errors.Join(plan.Damage, p.Apply(ctx, a, plan, func(t *store.Pruning) {
		if p.keepNews(t) {
			report(t)
		}
	}))
}

// keepNews removes from t what was reported before, and returns whether anything is left to report.
func (p *Pruner) keepNews(t *store.Pruning) bool {
	if p.reported == nil {
		p.reported = map[finding]bool{}
	}
	known := func(text string) bool {
		f := finding{t.Timeline, text}
		before := p.reported[f]
		p.reported[f] = true
		return before
	}
	t.Ignored = slices.DeleteFunc(t.Ignored, func(i store.Ignored) bool { return known(i.Name) })
	t.Warnings = slices.DeleteFunc(t.Warnings, func(w warning.Warning) bool { return known(w.String()) })
	return !t.Empty() || len(t.Ignored)+len(t.Warnings) > 0
}
