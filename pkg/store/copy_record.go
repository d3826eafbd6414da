package store

import (
	"context"
	"errors"
	"slices"

	"filippo.io/age"
)

// planRules finds what the copy keeps: what the given rules and its own record do. If nothing may be deleted, all is copied.
func (c *Copy) planRules(ctx context.Context) error {
	own := RulesOf(c.options.Keep, false)
	c.keep = c.options.Keep
	if c.to.bucket == nil || own.IsZero() {
		return nil
	}
	p, err := c.to.Policy(ctx)
	if err != nil {
		return err
	}
	c.keep = Keep{}
	if !p.isCold() {
		c.keep = p.Rules.Add(own).replace(c.options.DropRules, own).applied(own)
	}
	return nil
}

func (c *Copy) settings() Settings {
	return Settings{Rules: RulesOf(c.options.Keep, false), DropRules: c.options.DropRules}
}

// recordPolicy gives the copy's record the keys of its backups, and its own rules.
func (c *Copy) recordPolicy(ctx context.Context) error {
	return c.to.changePolicy(ctx, func(p Policy) (_ Policy, err error) {
		if p.signed && !c.to.Signs() { // a writer goes on in the copy, and only it can change more than this
			p.Rules = p.Rules.Add(c.settings().Rules)
			return c.withSourceRules(p).adoptSource(), nil
		}
		if !p.Exists() {
			p.Cluster = c.cluster
		}
		p, err = c.withCopiedKeys(p)
		if err != nil {
			return p, err
		}
		p, err = c.to.RulesAfter(ctx, p, c.settings(), c.options.Now)
		return c.withSourceRules(p), err
	})
}

// withSourceRules returns the copy's record with what has kept the source's backups. A writer may go on in the copy, or the run may
// bring back what its archive has lost. That doesn't hold back a run with rules of its own.
func (c *Copy) withSourceRules(p Policy) Policy {
	from := c.sourcePolicy.adoptSource()
	p.SourceRules = p.SourceRules.Add(from.Rules)
	if c.options.Keep.IsZero() {
		p.KeepUntil = later(p.KeepUntil, from.KeepUntil)
	} else {
		p.SourceKeepUntil = later(p.SourceKeepUntil, from.KeepUntil)
	}
	return p
}

// withCopiedKeys returns the copy's record with the keys that this run's backups have. A new copy for new keys shuts the old
// ones out.
func (c *Copy) withCopiedKeys(p Policy) (Policy, error) {
	added := c.sourcePolicy
	if c.Report.NewKeys {
		recipients, err1 := KeyIDs(c.options.Recipients)
		ofNodes, err2 := KeyIDs(c.options.NodeRecipients)
		given, err3 := ParseKeyIDs(KeyFileRecipients(c.from.keys.Identities))
		if err := errors.Join(err1, err2, err3); err != nil {
			return p, err
		}
		old := sortedSet(given, added.Recipients, added.NodeRecipients, added.Dropped)
		added = Policy{Recipients: recipients, NodeRecipients: ofNodes}
		if !p.Exists() {
			added.Dropped = except(old, slices.Concat(recipients, ofNodes))
		}
		if c.keys.Writer != "" {
			added.Signers, p.signed = []string{c.keys.Writer}, true
		}
	}
	p.Dropped, p.Signers = sortedSet(p.Dropped, added.Dropped), sortedSet(p.Signers, added.Signers)
	p.Recipients = except(sortedSet(p.Recipients, added.Recipients), p.Dropped)
	p.NodeRecipients = except(sortedSet(p.NodeRecipients, added.NodeRecipients), p.Dropped)
	return p, nil
}

// checkNewKeyFits refuses a run in which no private key opens the copy, and one of them opens nothing in the source either. That
// one was meant for the copy, so the recipient is a mistake.
func (c *Copy) checkNewKeyFits(ctx context.Context, source holdings) error {
	fresh, err := c.newIdentities()
	if err != nil || len(fresh) > 0 {
		return err
	}
	unused := c.from.keys.Identities
	used := func(head []byte) { unused = except(unused, identitiesOf(head, unused)) }
	for _, o := range source.nodes {
		if body, err := (NodeFolder{c.from}).body(ctx, o); err == nil && len(unused) > 0 {
			used(body)
		}
	}
	for _, timeline := range source.timelines {
		for _, b := range timeline.Bases {
			if len(unused) == 0 || !b.Sealed {
				continue
			}
			head, err := c.from.bucket.readStart(ctx, c.from.key(timeline.Timeline.ID, c.from.baseObject(b.Mark, true)), ageHeaderSize)
			if err != nil && !unusable(err) {
				return err
			}
			used(head)
		}
	}
	if slices.ContainsFunc(unused, c.isStrangeKey) {
		return &copyKeysError{copyForOtherKey}
	}
	return nil
}

// isStrangeKey reports whether a private key is none that the source's record knows. A key file may also have one whose backups
// are all pruned, or that opens only the node files of the copy.
func (c *Copy) isStrangeKey(key age.Identity) bool {
	ids, err := ParseKeyIDs(KeyFileRecipients([]age.Identity{key}))
	ofNodes, _ := KeyIDs(c.options.NodeRecipients) // admitNewKeys has checked them
	p := c.sourcePolicy
	return err != nil || len(ids) == 0 || len(except(ids, slices.Concat(p.Recipients, p.NodeRecipients, p.Dropped, ofNodes))) > 0
}
