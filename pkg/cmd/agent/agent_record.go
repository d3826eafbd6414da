package agent

import (
	"context"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// recordArgs returns the agents' arguments that change the keys in the archive's record.
func (o *agentOptions) recordArgs() (args []string) {
	dropped, _ := store.ParseKeyIDs(o.DropRecipients) // keepRecipients has checked them
	for _, id := range dropped {
		args = append(args, "--drop-recipient", string(id))
	}
	if o.AdmitKeys {
		args = append(args, "--overrule", string(rerun.ArchiveKeys))
	}
	return args
}

// checkRecord compares the agents of a request with the archive's record. They would do that too, but here a person can still add
// a key. It takes nothing from the record: the agents encrypt only for the keys that the user has given.
func (o *installOptions) checkRecord(ctx context.Context, r *agent.Request) error {
	if r.Archive == nil {
		return nil
	}
	p, err := r.Archive.Policy(ctx)
	if err != nil {
		return fmt.Errorf("read the archive's record (--skip-store-check leaves that to the agents): %w", err)
	}
	recipients, err := store.ParseRecipients(o.Recipients)
	if err != nil {
		return err
	}
	s, err := o.Settings(store.Keys{Recipients: recipients})
	if err != nil {
		return err
	}
	own, _ := store.KeyIDs(recipients)                          // Settings has checked them
	s.NodeRecipients, _ = store.ParseKeyIDs(o.files.recipients) // and completeFiles these
	if err := p.CheckKeys(own, s); err != nil {
		return fmt.Errorf("%s: %w", r.Archive.Location(), err)
	}
	if lacking := p.LackingNodeKeys(s); len(lacking) > 0 && o.files.on() {
		return unnamedNodeKeys(lacking)
	}
	if key := o.signing.key; key != nil && p.LacksSigner(store.PublicSigningKey(key)) && !o.AdmitKeys { // chooseSigning has asked for consent
		r.Options.Args = append(r.Options.Args, "--overrule", string(rerun.ArchiveKeys))
	}
	return o.warnOfRules(ctx, r, p, s)
}

// warnOfRules adds to the plan what the agents will keep beyond their own rules.
func (o *installOptions) warnOfRules(ctx context.Context, r *agent.Request, p store.Policy, s store.Settings) error {
	p, err := r.Archive.RulesAfter(ctx, p, s, o.Now())
	if err != nil {
		return err
	}
	if !p.KeepUntil.IsZero() && !s.Rules.All {
		r.Store.Warnings = append(r.Store.Warnings, warning.Advisory(warning.Cost, "the agents won't delete the backups that were %s", store.BeforeRecord))
	}
	if beyond := p.Rules.Beyond(s.Rules); len(beyond) > 0 {
		r.Store.Warnings = append(r.Store.Warnings, warning.Advisory(warning.Cost, "%s", p.Rules.NoteOnBeyond(beyond)))
	}
	return nil
}
