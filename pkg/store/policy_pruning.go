package store

import (
	"context"
	"slices"
	"time"
)

// Hold is a reason why the archive's record lets a command delete nothing.
type Hold string

// The reasons.
const (
	RulesUnknown  Hold = "rulesUnknown" // the archive has no record that can be read, and the writer could not store one
	RecordCold    Hold = "recordCold"
	SizeLimit     Hold = "sizeLimit" // the other rules were applied, but not the command's size limit
	RulesKeepAll  Hold = "rulesKeepAll"
	LacksKey      Hold = "lacksKey" // its new backups can't replace the old ones
	UnknownSigner Hold = "unknownSigner"
	OtherCluster  Hold = "otherCluster"
)

// HeldError means that a command's rules were not applied, because of the archive's record.
type HeldError struct {
	Hold Hold
	// Drop are the rules to drop, if the command's own should apply.
	Drop    []RuleName
	Lacking []KeyID
}

func (e *HeldError) Error() string {
	drop := "; to delete what these rules don't keep, add --drop-rule " + JoinRules(e.Drop)
	switch e.Hold {
	case RulesUnknown:
		return "the archive has no record of its retention rules yet"
	case RecordCold:
		return "the archive's record of its rules and keys is in cold storage; bring back the folder " + recordsFolder + " with the store's own tools"
	case SizeLimit:
		return "the archive's own rules allow more than this --max-size" + drop
	case RulesKeepAll:
		return "the archive's own rules keep all backups" + drop
	case LacksKey:
		return "the archive is also encrypted for " + JoinKeyIDs(e.Lacking) + ", and the new backups are not"
	case UnknownSigner:
		return "the archive's record doesn't list this signing key"
	}
	return "the archive's record names another cluster"
}

// retention returns what a command with its own rules keeps, and by which rules the archive keeps more. The error is a
// [HeldError].
func (a *Archive) retention(p Policy, own Rules, timelines []Timeline) (_ Keep, beyond []RuleName, err error) {
	keys, err := a.keys.RecipientIDs()
	if err != nil {
		return Keep{}, nil, err
	}
	ours := func(t Timeline) bool { return p.Cluster.Same(t.Identity) }
	keep, beyond, lacking := p.Rules.applied(own), p.Rules.Beyond(own), except(p.Recipients, keys)
	switch {
	case p.Exists() && len(timelines) > 0 && !slices.ContainsFunc(timelines, ours):
		err = &HeldError{Hold: OtherCluster}
	case a.Encrypts() && len(lacking) > 0:
		err = &HeldError{Hold: LacksKey, Lacking: lacking}
	case a.isUnknownSigner(p):
		err = &HeldError{Hold: UnknownSigner}
	case p.isCold():
		err = &HeldError{Hold: RecordCold}
	case p.Rules.IsZero() || p.doubtful:
		err = &HeldError{Hold: RulesUnknown}
	case keep.IsZero():
		err = &HeldError{Hold: RulesKeepAll, Drop: beyond}
	}
	return keep, beyond, err
}

// Decided returns the record after a person has chosen rules for pruning. They also count for the backups from before the record.
func (p Policy) Decided(s Settings) Policy {
	p = p.adoptSource()
	p.Rules, p.KeepUntil = p.Rules.Add(s.Rules).replace(s.DropRules, s.Rules), time.Time{}
	p.doubtful, p.damaged = p.isCold(), false
	return p
}

// RecordRules stores the rules of [Policy.Decided]. It reports whether they are now the archive's: in a signed record, only one of
// the archive's signers can drop a rule.
func (a *Archive) RecordRules(ctx context.Context, s Settings) (recorded bool, err error) {
	timelines, err := a.Timelines(ctx)
	if err != nil && !OnlyDamaged(err) {
		return false, err
	}
	if len(timelines) == 0 {
		return true, nil
	}
	err = a.changePolicy(ctx, func(p Policy) (Policy, error) {
		recorded = true
		sizeOnly := s.Rules.All
		if sizeOnly && (p.Rules.IsZero() || p.doubtful) {
			return p, nil
		}
		p = p.orNew(timelines[len(timelines)-1])
		next := p.Decided(s)
		if sizeOnly { // it says nothing about which backups a writer should keep
			next.Rules.All, next.KeepUntil = p.Rules.Add(p.SourceRules).All && !slices.Contains(s.DropRules, KeepAll), p.adoptSource().KeepUntil
		}
		if p.signed && !a.Signs() {
			p.Rules = p.Rules.Add(next.Rules)
			recorded = p.Rules == next.Rules
			return p, nil
		}
		return next, nil
	})
	return recorded, err
}
