package store

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This part of the package deletes old backups from all timelines of an archive, for the prune command and after each full
// backup of a continuous one.
//
// What the rules keep, and what is read before anything is deleted, is decided by [Pruner]. This package decides
// which errors stop pruning, and what is reported.

// PruningPlan is what the rules delete.
type PruningPlan struct {
	// Timelines has an entry for each timeline with something to delete, to leave alone or to warn of.
	Timelines []*Pruning
	// Damage is why some timelines can't be read. The others are pruned all the same.
	Damage error
	// Beyond are the archive's rules that keep more than the given ones, and Rules are all of the archive's.
	Beyond []RuleName
	Rules  Rules
}

// newPlan returns the plan for a result of [Pruner.Plan]. Any error other than damaged timelines stops pruning.
func newPlan(timelines []*Pruning, err error) (PruningPlan, error) {
	if err != nil && !OnlyDamaged(err) {
		return PruningPlan{}, err
	}
	return PruningPlan{Timelines: timelines, Damage: err}, nil
}

// Deletes reports whether the plan deletes anything.
func (p PruningPlan) Deletes() bool {
	return slices.ContainsFunc(p.Timelines, func(t *Pruning) bool { return !t.Empty() })
}

// RepeatedPruner prunes one archive. It remembers what it has checked and reported, so use the same one for each run. The zero
// value is ready to use.
type RepeatedPruner struct {
	// Decided means that a person has chosen the rules, and confirms the plan. They then count where the archive's are not known.
	Decided bool
	// Drop are the archive's rules that such a person has dropped.
	Drop []RuleName

	store    Pruner
	reported map[finding]bool
}

// finding is a warning, or the name of an object that is left alone.
type finding struct {
	timeline TimelineID
	text     string
}

// Plan returns what the given rules and the archive's own both delete, and deletes nothing. It returns a [HeldError] if the
// archive's record allows no pruning. It returns a [SignedError] if the archive is signed and was opened without trusted writers,
// because anyone's backup would count.
func (p *RepeatedPruner) Plan(ctx context.Context, a *Archive, rules Keep, now time.Time) (PruningPlan, error) {
	policy, err := a.Policy(ctx)
	if err != nil {
		return PruningPlan{}, err
	}
	timelines, err := a.Timelines(ctx)
	if err != nil && !OnlyDamaged(err) {
		return PruningPlan{}, err
	}
	own, recorded := RulesOf(rules, false), policy.Rules.Add(policy.SourceRules)
	if p.Decided {
		policy = policy.Decided(Settings{Rules: own, DropRules: p.Drop})
	}
	keep, beyond, err := a.retention(policy, own, timelines)
	if err != nil {
		return PruningPlan{Beyond: beyond, Rules: recorded}, err
	}
	p.store.keepUntil = policy.KeepUntil
	plan, err := newPlan(p.store.Plan(ctx, a, keep, now))
	plan.Beyond, plan.Rules = beyond, recorded
	return plan, err
}

// Apply deletes what a plan says, and calls done after each timeline. It first reads the full backup that replaces the
// deleted data, and skips the timeline if that is damaged. Its error doesn't include [PruningPlan.Damage].
func (p *RepeatedPruner) Apply(ctx context.Context, a *Archive, plan PruningPlan, done func(*Pruning)) error {
	return p.store.Apply(ctx, a, plan.Timelines, done)
}

// Prune plans and deletes in one step, for a caller that does so again and again. It calls report for each timeline in
// which it has deleted something, or found something new to warn of or to leave alone.
func (p *RepeatedPruner) Prune(ctx context.Context, a *Archive, rules Keep, now time.Time, report func(*Pruning)) (err error) {
	for range 3 { // a job on another node may delete what the plan relies on
		if err = p.pruneOnce(ctx, a, rules, now, report); !errors.Is(err, ErrNotFound) {
			break
		}
	}
	return err
}

func (p *RepeatedPruner) pruneOnce(ctx context.Context, a *Archive, rules Keep, now time.Time, report func(*Pruning)) error {
	plan, err := p.Plan(ctx, a, rules, now)
	if err != nil {
		return err
	}
	if more := except(plan.Beyond, []RuleName{MaxSize}); len(more) > 0 {
		note := plan.Rules.NoteOnBeyond(more)
		if p.isNew("", note) {
			report(&Pruning{Note: note})
		}
	}
	err = errors.Join(plan.Damage, p.Apply(ctx, a, plan, func(t *Pruning) {
		if p.keepNews(t) {
			report(t)
		}
	}))
	if err == nil && slices.Contains(plan.Beyond, MaxSize) { // the store may fill up
		return &HeldError{Hold: SizeLimit, Drop: []RuleName{MaxSize}}
	}
	return err
}

// keepNews removes from t what was reported before, and returns whether anything is left to report.
func (p *RepeatedPruner) keepNews(t *Pruning) bool {
	known := func(text string) bool { return !p.isNew(t.Timeline, text) }
	t.Ignored = slices.DeleteFunc(t.Ignored, func(i Ignored) bool { return known(i.Name) })
	t.Warnings = slices.DeleteFunc(t.Warnings, func(w warning.Warning) bool { return known(w.String()) })
	return !t.Empty() || len(t.Ignored)+len(t.Warnings) > 0
}

// isNew reports whether a text is reported for the first time.
func (p *RepeatedPruner) isNew(timeline TimelineID, text string) bool {
	if p.reported == nil {
		p.reported = map[finding]bool{}
	}
	f := finding{timeline, text}
	before := p.reported[f]
	p.reported[f] = true
	return !before
}
