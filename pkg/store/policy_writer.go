package store

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// Settings are what a writer brings to the archive's [Policy], besides its keys.
type Settings struct {
	Rules Rules
	// NodeRecipients are its keys for the node files, if those have their own.
	NodeRecipients []KeyID
	// DropRules are the archive's rules that take this writer's value, even if that keeps less.
	DropRules []RuleName
	DropKeys  []KeyID
	// AdmitKeys makes a new signing key, or a recipient that was dropped, one of the archive's keys.
	AdmitKeys bool
	// Guest is set for an etcd that may be a restored copy. It is checked, but changes nothing: the record is its original's.
	Guest bool
}

// KeysError means that a writer's recipients are not those of the archive.
type KeysError struct {
	Dropped []KeyID // it has these, which must not open new backups
	Lacking []KeyID // or else it lacks these
	drops   []KeyID // it drops these already
}

func (e *KeysError) Error() string {
	if len(e.Dropped) > 0 {
		return "nothing is backed up, because the key " + JoinKeyIDs(e.Dropped) + " was dropped from this archive, and must not open new backups"
	}
	return "nothing is backed up, because this archive is encrypted for a key that was not given: " + JoinKeyIDs(e.Lacking)
}

// Hint implements [hint.Error].
func (e *KeysError) Hint() hint.Hint {
	return hint.Input.Choose(func(hint.Failure) []command.Text {
		if len(e.Dropped) > 0 {
			return []command.Text{
				command.Textf("encrypt only for the archive's current keys: %s", rerun.Set("--recipient", rerun.Key)),
				command.Textf("or, if that key may open new backups again: %s", rerun.Overrule(rerun.ArchiveKeys)),
			}
		}
		drop := joinWords(slices.Concat(e.drops, e.Lacking), ",")
		return []command.Text{
			command.Textf("add one --recipient for each of the archive's public keys, which begin with those characters"),
			command.Textf("or, if that key is no longer in use: %s", rerun.Set("--drop-recipient", rerun.From(&drop))),
		}
	})
}

// RefusesWriter reports whether an error means that the archive takes no backups from a writer with these settings.
func RefusesWriter(err error) bool {
	kinds := []error{ErrOtherCluster, ErrNotEncrypting, ErrNotSigning}
	return errors.As(err, new(*KeysError)) || slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// CheckKeys returns a [KeysError] unless a writer with some recipients has exactly the keys that the archive will have after its
// settings.
func (p Policy) CheckKeys(recipients []KeyID, s Settings) error {
	own := slices.Concat(recipients, s.NodeRecipients)
	if dropped := except(own, except(own, p.Dropped)); len(dropped) > 0 && !s.AdmitKeys {
		return &KeysError{Dropped: dropped}
	}
	if lacking := except(p.Recipients, slices.Concat(recipients, s.DropKeys)); len(lacking) > 0 {
		return &KeysError{Lacking: lacking, drops: s.DropKeys}
	}
	return nil
}

// LackingNodeKeys returns the node files' own keys that a writer neither has nor drops. It must then store no such files, because
// the archive's other keys would open them.
func (p Policy) LackingNodeKeys(s Settings) []KeyID {
	return except(p.NodeRecipients, slices.Concat(s.NodeRecipients, s.DropKeys))
}

// CheckWriter returns an error for which [RefusesWriter] is true if the record shuts this writer out, and writes nothing.
//
// A writer that has one of the archive's keys is not refused for lacking another: a backup for fewer keys is better than none.
// It deletes nothing, and the verdict on the archive names the key.
func (a *Archive) CheckWriter(ctx context.Context, p Policy, cluster Identity, s Settings) error {
	if !p.Exists() || !p.Cluster.Same(cluster) {
		return nil
	}
	own, err := a.keys.RecipientIDs()
	if err != nil {
		return err
	}
	switch {
	case !a.Encrypts() && len(p.Recipients) > 0:
		return ErrNotEncrypting
	case !a.Signs() && len(p.Signers) > 0:
		return ErrNotSigning
	}
	refusal, refused := errors.AsType[*KeysError](p.CheckKeys(own, s))
	sharesKey := len(except(own, p.Recipients)) < len(own)
	if !refused || len(refusal.Dropped) == 0 && sharesKey {
		return nil
	}
	if a.Signs() && !p.signed { // anyone may have written the record, and that must not stop the archive's own signer
		bases, err := a.AllBases(ctx)
		if err != nil || HasSigner(SignersOf(bases), publicHalf(a.keys.Signer)) {
			return err
		}
	}
	return refusal
}

// Enter checks a writer like [Archive.CheckWriter], and adds its cluster, keys and rules to the record.
func (a *Archive) Enter(ctx context.Context, cluster Identity, s Settings, now time.Time) error {
	own, err := a.keys.RecipientIDs()
	if err != nil {
		return err
	}
	return a.changePolicy(ctx, func(was Policy) (Policy, error) {
		p, err := a.orFromBases(ctx, was, cluster)
		if err == nil {
			err = a.CheckWriter(ctx, p, cluster, s)
		}
		if err != nil || s.Guest {
			return was, err
		}
		foreign := p.Exists() && !p.Cluster.Same(cluster)
		if foreign || a.isUnknownSigner(p) && !s.AdmitKeys {
			return was, nil // the verdict reports both, and pruning is held
		}
		if !p.Cluster.Same(cluster) || p.Cluster.KubeSystemUID+p.Cluster.Fingerprint == "" && cluster.KubeSystemUID+cluster.Fingerprint != "" {
			p.Cluster = cluster
		}
		p = p.withKeys(own, s)
		if a.Signs() {
			p.Signers, p.signed = sortedSet(p.Signers, []string{WriterFingerprint(publicHalf(a.keys.Signer))}), true
		}
		p, err = a.RulesAfter(ctx, p, s, now)
		if !p.Rules.IsZero() { // until then, the copy keeps everything
			p = p.adoptSource()
			p.Rules = p.Rules.replace(s.DropRules, s.Rules)
		}
		return p, err
	})
}

// orFromBases returns, in place of a record that is missing or can't be read, one with the keys of a cluster's newest base.
func (a *Archive) orFromBases(ctx context.Context, p Policy, cluster Identity) (Policy, error) {
	if p.Exists() && !p.doubtful {
		return p, nil
	}
	bases, err := a.Own().AllBases(ctx)
	for _, b := range slices.Backward(bases) {
		if b.Refused != nil || !cluster.Same(b.Info.Identity) {
			continue
		}
		if ids := b.Info.Recipients; len(ids) > 0 {
			p.Version, p.Cluster, p.Recipients, p.doubtful = policyVersion, cluster, ids, true
		}
		break
	}
	return p, err
}

// isUnknownSigner reports whether the writer signs with another key than those in the record.
func (a *Archive) isUnknownSigner(p Policy) bool {
	return a.Signs() && p.LacksSigner(publicHalf(a.keys.Signer))
}

// Misfit compares the newest base of a timeline with the record, and also this archive's own keys if it is opened for writing. It
// returns the recorded keys that they lack, and whether they are signed with a key that is not recorded.
func (a *Archive) Misfit(p Policy, c *Contents) (lacks []KeyID, unknownSigner bool) {
	if own, err := a.keys.RecipientIDs(); err == nil && len(own) > 0 {
		lacks = except(p.Recipients, own)
	}
	unknownSigner = a.isUnknownSigner(p)
	for _, b := range slices.Backward(c.Bases) {
		if b.Refused != nil {
			continue
		}
		if len(b.Info.Recipients) > 0 {
			lacks = sortedSet(lacks, except(p.Recipients, b.Info.Recipients))
		}
		return lacks, unknownSigner || b.Signer != nil && p.LacksSigner(b.Signer)
	}
	return lacks, unknownSigner
}

// DroppedIn returns the dropped keys that open the newest base of a timeline.
func (p Policy) DroppedIn(c *Contents) []KeyID {
	for _, b := range slices.Backward(c.Bases) {
		if b.Refused == nil {
			return except(b.Info.Recipients, except(b.Info.Recipients, p.Dropped))
		}
	}
	return nil
}

// LacksSigner reports whether the record has signers, and a key is not among them.
func (p Policy) LacksSigner(key ed25519.PublicKey) bool {
	return len(p.Signers) > 0 && !slices.Contains(p.Signers, WriterFingerprint(key))
}

// withKeys returns the record after a writer with some recipients. A writer that lacks a key adds none, because its other key
// is probably a mistake.
func (p Policy) withKeys(own []KeyID, s Settings) Policy {
	fits := p.CheckKeys(own, s) == nil
	p.Dropped = sortedSet(p.Dropped, s.DropKeys)
	if fits {
		p.Recipients, p.NodeRecipients = sortedSet(p.Recipients, own), sortedSet(p.NodeRecipients, s.NodeRecipients)
		p.Dropped = except(p.Dropped, slices.Concat(own, s.NodeRecipients))
	}
	p.Recipients, p.NodeRecipients = except(p.Recipients, p.Dropped), except(p.NodeRecipients, p.Dropped)
	return p
}

// HasDropped reports whether the record already is without the keys and rules that a writer drops.
func (p Policy) HasDropped(s Settings) bool {
	p = p.adoptSource()
	keepsOld := slices.Contains(s.DropRules, KeepAll) && !p.KeepUntil.IsZero()
	sameRules := p.Rules.replace(s.DropRules, s.Rules) == p.Rules && !keepsOld
	return sameRules && len(except(s.DropKeys, p.Dropped)) == 0
}

// RulesAfter returns the record as a writer's rules would leave it, and writes nothing.
func (a *Archive) RulesAfter(ctx context.Context, p Policy, s Settings, now time.Time) (Policy, error) {
	unrecorded, firstRules := !p.Exists() || p.doubtful, p.Rules.IsZero() && !s.Rules.IsZero()
	p.Version, p.doubtful, p.damaged, p.Rules = policyVersion, false, false, p.Rules.Add(s.Rules).replace(s.DropRules, s.Rules)
	if now.Sub(p.Renewed).Abs() > renewal {
		p.Renewed = now.UTC().Truncate(time.Second)
	}
	switch {
	case slices.Contains(s.DropRules, KeepAll):
		p.KeepUntil, p.SourceKeepUntil = time.Time{}, time.Time{}
	case unrecorded || firstRules:
		all, _, err := a.Own().listAll(ctx)
		if err != nil {
			return p, fmt.Errorf("list the backups from before the record: %w", err)
		}
		first, last := periodOf(all)
		if unrecorded || now.Sub(first) > spared { // a first backup by hand needs no rule
			p.KeepUntil = later(p.KeepUntil, last)
		}
	}
	return p, nil
}

// periodOf returns the times of an archive's first full backup and of its last backup. They are zero if it has none.
func periodOf(all []*Contents) (first, last time.Time) {
	for _, c := range all {
		for _, m := range slices.Concat(marksIn(c.Bases), c.broken) {
			last = later(last, m.Time)
			if first.IsZero() || m.Time.Before(first) {
				first = m.Time
			}
		}
		for _, s := range c.Segments {
			last = later(last, s.Time)
		}
	}
	return first, last
}
