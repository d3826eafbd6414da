package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const pruneExample = `  # Show what would be deleted
  kubectl etcd prune --archive archive --keep-within 48h --keep-daily 14 --dry-run

  # Delete it
  kubectl etcd prune --archive archive --keep-within 48h --keep-daily 14 --yes`

const pruneLong = `Deletes old backups from an archive: everything that no --keep rule covers.

--keep-within and --keep-last keep every change; the other rules keep one full backup of each period.
The rules count over all timelines. The newest full backup and everything younger than a day always
stay. Before anything is deleted, the full backup that replaces it is read and checked.

Suspicious backups are reported, and neither deleted nor counted, for example one with a time in the
future. If your backups are signed with several keys, name yours with --trusted-writer.`

// pruneOptions are the options of "kubectl etcd prune".
type pruneOptions struct {
	*cli.Session
	cli.ArchiveFlags
	keep   keepFlags
	etcd   string
	dryRun bool
	yes    bool
	now    func() time.Time
}

// NewPruneCommand builds "kubectl etcd prune".
func NewPruneCommand(s *cli.Session) *cobra.Command {
	o := &pruneOptions{Session: s, now: time.Now}
	c := &cobra.Command{
		Use: "prune", Short: "Delete old backups from an archive",
		Long: pruneLong, Example: pruneExample,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.keep.complete(); err != nil {
				return err
			}
			if o.keep.Rules.IsZero() {
				return cli.Usagef("a rule for what to keep is missing").Hint("run this: %s", rerun.Set("--keep-within", rerun.Retention).Set("--keep-daily", rerun.Number))
			}
			return o.run(c.Context())
		},
	}
	o.AddPlace(c.Flags())
	c.Flags().StringArrayVar(&o.Trusted, "trusted-writer", nil, "public `KEY` that your backups are signed with, or file of keys; repeat it for several (or "+cli.TrustedEnv+")")
	o.keep.add(c.Flags())
	cli.TakeArchive(c)
	cli.AddArchiveEtcd(c.Flags(), &o.etcd)
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would be deleted, and delete nothing")
	cli.AddYes(c.Flags(), &o.yes)
	s.Declare(c, "archive archive-name store-ca dry-run etcd trusted-writer "+RuleFlags)
	return c
}

func (o *pruneOptions) run(ctx context.Context) (err error) {
	spec := o.SourceSpec(o.ArchiveFlags, o.etcd)
	spec.Archive.Identities, spec.Archive.Use = nil, source.Pruning
	opened, err := source.OpenArchive(ctx, spec)
	if errors.Is(err, source.ErrNoLocation) { // the current context must not decide whose backups are deleted
		return command.WithHints(err, command.Textf("prune deletes only from an archive that you name: %s", rerun.Set("--archive", rerun.Location)),
			command.Textf("an agent prunes by itself; change its rules with the --keep flags of agent install"))
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, opened.Close()) }()
	a := opened.Archive
	plan, err := o.keep.pruner.Plan(ctx, a, o.keep.Rules, o.now())
	if err != nil {
		return withSignedHint(err)
	}
	defer func() { err = errors.Join(err, withDamageHint(plan.Damage)) }()
	result := cli.ListOf("ArchivePruning", plan.Timelines, func(p *store.Pruning) string { return string(p.Timeline) })
	if err := o.Print(result, func(s *render.Screen) { viewPruning(s, plan) }); err != nil || o.dryRun || !plan.Deletes() {
		return err
	}
	if err := o.Agreed(ctx, fmt.Sprintf("delete these old backups from %s?", command.Quote(a.Location())), o.yes); err != nil {
		return err
	}
	err = o.keep.pruner.Apply(ctx, a, plan, func(p *store.Pruning) {
		if !p.Empty() {
			o.Noticef("deleted %s, %s", etcd.Count(len(p.Names), "object"), render.Bytes(p.Bytes))
		}
	})
	return withDamageHint(err)
}

// withDamageHint replaces the hint for damage, which is about restoring.
func withDamageHint(err error) error {
	if !errors.Is(err, store.ErrDamaged) {
		return err
	}
	return command.WithHint(err, "see what is damaged: %s", hint.SeeDamage)
}

func viewPruning(s *render.Screen, plan store.PruningPlan) {
	switch {
	case plan.Deletes():
	case plan.Damage != nil:
		s.Say(2, s.State("damaged", render.Bad), render.Cell{Text: ": nothing to prune in the timelines that can be read", Tone: render.Strong})
	default:
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: ": nothing to prune", Tone: render.Strong})
	}
	for _, p := range plan.Timelines {
		if !p.Empty() {
			s.Say(2, render.Cell{Text: fmt.Sprintf("timeline %s: %s, %s and %s go, %s", p.Timeline, etcd.Count(len(p.Bases), "base"),
				etcd.Count(len(p.Segments), "segment"), etcd.Count(len(p.Idle)+len(p.Data), "other object"), render.Bytes(p.Bytes)), Tone: render.Strong})
		}
		if p.Whole {
			cli.ViewFact(s, "goes", "the whole timeline")
		}
		cli.ViewWarnings(s, p.Warnings)
		for _, line := range p.LeftAlone() {
			s.Say(2, s.State("left alone", render.Warn), render.Cell{Text: ": " + line})
		}
		for _, b := range p.Kept {
			cli.ViewFact(s, "kept", "base of %s, revision %d", render.Time(b.Time), b.Info.Last)
		}
		for _, b := range p.Bases {
			cli.ViewFact(s, "goes", "base of %s, revision %d, %s", render.Time(b.Time), b.Info.Last, render.Bytes(b.Info.StoredSize))
		}
	}
}
