package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const pruneExample = `  # Show what would be deleted
  kubectl etcd prune --archive archive --keep-within 48h --keep-daily 14 --dry-run

  # Delete it
  kubectl etcd prune --archive archive --keep-within 48h --keep-daily 14 --yes

  # Stop reporting the backups that are lost or damaged
  kubectl etcd prune --archive archive --accept-loss --yes`

const pruneLong = `Deletes old backups from an archive: everything that no --keep rule covers.

--keep-within and --keep-last keep every change; the other rules keep one full backup of each period.
The rules count over all timelines. The newest full backup and everything younger than a day always
stay. Before anything is deleted, the full backup that replaces it is read and checked.

The archive records its retention rules. prune refuses rules that keep less than those, unless
--drop-rule names each rule that should change. In a signed archive, that lasts only with --sign-key.

--accept-loss gives up the backups that were deleted other than by pruning, and deletes the damaged
ones. Until then, every command reports them, and no heartbeat is called. --successor says that a
restored copy, which has run beside its original, is the cluster from now on.

Suspicious backups are reported, and neither deleted nor counted, for example one with a time in the
future. If your backups are signed with several keys, name yours with --trusted-writer.`

// pruneOptions are the options of "kubectl etcd prune".
type pruneOptions struct {
	*cli.Session
	cli.ArchiveFlags
	keep       keepFlags
	etcd       string
	dryRun     bool
	yes        bool
	acceptLoss bool
	successor  string
	now        func() time.Time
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
			o.now = deadline.ClockOf(c.Context())
			if o.keep.Rules.IsZero() && !o.settles() {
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
	c.Flags().BoolVar(&o.acceptLoss, "accept-loss", false, "give up the backups that are lost or damaged, so that they are no longer reported")
	c.Flags().StringVar(&o.successor, "successor", "", "let the restored etcd of this `TIMELINE` take the place of its original")
	c.Flags().StringVar(&o.SignKey, "sign-key", "", "sign the archive's new rules with this private key `FILE`")
	cli.AddYes(c.Flags(), &o.yes)
	s.Declare(c, "archive archive-name store-ca dry-run etcd trusted-writer",
		cli.Mode{Name: "without --accept-loss and --successor", On: cli.Without("accept-loss successor"), Owns: "drop-rule sign-key " + RuleFlags},
		cli.Mode{Name: "without --successor", On: cli.Without("successor"), Owns: "accept-loss"},
		cli.Mode{On: cli.With("successor"), Uses: "successor"},
		cli.Finding(cli.With("accept-loss successor")))
	return c
}

// settles reports whether the command answers a finding, and applies no rules.
func (o *pruneOptions) settles() bool { return o.acceptLoss || o.successor != "" }

func (o *pruneOptions) run(ctx context.Context) (err error) {
	spec := o.SourceSpec(o.ArchiveFlags, o.etcd)
	spec.Archive.Identities, spec.Archive.Use = nil, source.Pruning
	if o.settles() {
		if err := o.FindArchive(ctx, &spec); err != nil {
			return err
		}
	}
	opened, err := source.OpenArchive(ctx, spec)
	if errors.Is(err, source.ErrNoLocation) { // the current context must not decide whose backups are deleted
		return command.WithHints(err, command.Textf("prune deletes only from an archive that you name: %s", rerun.Set("--archive", rerun.Location)),
			command.Textf("an agent prunes by itself; change its rules with the --keep flags of agent install"))
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, opened.Close()) }()
	switch {
	case o.acceptLoss:
		return o.accept(ctx, opened.Archive)
	case o.successor != "":
		return o.nameSuccessor(ctx, opened.Archive)
	case o.SignKey == "":
		return o.prune(ctx, opened.Archive)
	}
	signer, err := store.ReadSigner(o.SignKey, o.AskPassphrase)
	if err != nil {
		return err
	}
	return o.prune(ctx, opened.SignedBy(signer))
}

// plan returns what the rules delete. It refuses if the archive's own rules keep more.
func (o *pruneOptions) plan(ctx context.Context, a *store.Archive) (store.PruningPlan, error) {
	o.Stepf("looking for old backups")
	o.keep.pruner.Decided, o.keep.pruner.Drop = true, o.keep.Drop
	plan, err := o.keep.pruner.Plan(ctx, a, o.keep.Rules, o.now())
	if len(plan.Beyond) == 0 {
		return plan, withSignedHint(err)
	}
	drop := store.JoinRules(slices.Concat(o.keep.Drop, plan.Beyond))
	refusal := cli.Usagef("nothing is deleted, because the archive's own rules keep more: %s", plan.Rules.Describe(plan.Beyond))
	dropping := rerun.Set("--drop-rule", rerun.From(&drop)).Without("--yes")
	if slices.Contains(plan.Beyond, store.KeepAll) {
		return plan, refusal.Hint("prune all the same, also if the writer goes on keeping everything: %s", dropping)
	}
	return plan, refusal.Hints(command.Textf("prune with the archive's rules, which are %s", plan.Rules), command.Textf("or change them for good: %s", dropping))
}

func (o *pruneOptions) prune(ctx context.Context, a *store.Archive) (err error) {
	plan, err := o.plan(ctx, a)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, withDamageHint(plan.Damage)) }()
	result := cli.ListOf("ArchivePruning", plan.Timelines, func(p *store.Pruning) string { return string(p.Timeline) })
	if err := o.Print(result, func(s *render.Screen) { viewPruning(s, a.Location(), plan) }); err != nil || o.dryRun {
		return err
	}
	if !plan.Deletes() {
		return o.recordRules(ctx, a)
	}
	if err := o.Agreed(ctx, fmt.Sprintf("delete these old backups from %s?", command.Quote(a.Location())), o.yes); err != nil {
		return err
	}
	return errors.Join(withDamageHint(o.apply(ctx, a, plan)), o.recordRules(ctx, a)) // afterwards, because the store may be full
}

// recordRules makes the rules the archive's.
func (o *pruneOptions) recordRules(ctx context.Context, a *store.Archive) error {
	lasts, err := a.RecordRules(ctx, o.keep.settings())
	if err != nil {
		return fmt.Errorf("record the rules in the archive: %w", err)
	}
	if !lasts {
		o.Warn(warning.Advisory(warning.Next,
			"the archive's record is signed, so it keeps its rules; to change them, add --sign-key, or give its writer this --drop-rule"))
	}
	return nil
}

// apply deletes, and says how much, also after an error.
func (o *pruneOptions) apply(ctx context.Context, a *store.Archive, plan store.PruningPlan) error {
	o.Stepf("checking what stays, and deleting the rest")
	objects, bytes := 0, int64(0)
	err := o.keep.pruner.Apply(ctx, a, plan, func(p *store.Pruning) { objects, bytes = objects+len(p.Names), bytes+p.Bytes })
	text := "deleted " + etcd.Count(objects, "object") + ", " + render.Bytes(bytes)
	failed := err != nil || plan.Damage != nil
	if failed || o.Format.Structured() {
		if objects > 0 {
			o.Noticef("%s", text)
		}
		return err
	}
	screen := o.Screen()
	screen.Result(render.Good, "ok", text)
	return screen.Flush()
}

// withDamageHint replaces the hint for damage, which is about restoring.
func withDamageHint(err error) error {
	if !errors.Is(err, store.ErrDamaged) {
		return err
	}
	return command.WithHint(err, "see what is damaged: %s", hint.SeeDamage)
}

func viewPruning(s *render.Screen, location string, plan store.PruningPlan) {
	s.Header(location)
	var goes, kept []store.Base
	var changes []store.Segment
	var objects, bytes int64
	for _, p := range plan.Timelines {
		goes, kept, changes = append(goes, p.Bases...), append(kept, p.Kept...), append(changes, p.Segments...)
		objects, bytes = objects+int64(len(p.Names)), bytes+p.Bytes
		if s.Wide {
			viewPrunedTimeline(s, p)
		}
	}
	if s.Wide {
		s.Gap()
	}
	if len(goes) > 0 {
		s.Fact("goes", basesText(s, goes))
	}
	if len(changes) > 0 {
		last := slices.MaxFunc(changes, func(a, b store.Segment) int { return a.Time.Compare(b.Time) })
		s.Fact("goes", s.Count(int64(len(changes)), "file")+" of changes, up to "+s.When(last.Time))
	}
	if len(kept) > 0 {
		s.Fact("kept", basesText(s, kept))
	}
	for _, p := range plan.Timelines {
		cli.ViewWarnings(s, p.Warnings)
		if p.Note != "" {
			cli.ViewNotes(s, warning.State, []string{p.Note})
		}
		for _, line := range p.LeftAlone() {
			s.Finding(render.Warn, "left alone", line)
		}
	}
	switch {
	case plan.Deletes():
		s.Result(render.Plain, "plan", "delete "+s.Count(objects, "object")+", "+render.Bytes(bytes))
	case plan.Damage != nil:
		s.Result(render.Bad, "damaged", "nothing to prune in the timelines that can be read")
	default:
		s.Result(render.Good, "ok", "nothing to prune")
	}
}

// basesText says how many full backups there are, and from when. There must be one.
func basesText(s *render.Screen, bases []store.Base) string {
	byTime := func(a, b store.Base) int { return a.Time.Compare(b.Time) }
	text := s.Count(int64(len(bases)), "full backup") + ", " + s.When(slices.MinFunc(bases, byTime).Time)
	if len(bases) > 1 {
		text += " to " + s.When(slices.MaxFunc(bases, byTime).Time)
	}
	return text
}

// viewPrunedTimeline lists for -o wide what happens to each full backup.
func viewPrunedTimeline(s *render.Screen, p *store.Pruning) {
	s.Title("timeline " + string(p.Timeline))
	if p.Whole {
		s.Fact("goes", "the whole timeline")
	}
	if !p.Empty() {
		s.Fact("goes", fmt.Sprintf("%s, %s and %s, %s", etcd.Count(len(p.Bases), "base"),
			etcd.Count(len(p.Segments), "segment"), etcd.Count(len(p.Idle)+len(p.Data), "other object"), render.Bytes(p.Bytes)))
	}
	for _, b := range p.Kept {
		s.Fact("kept", fmt.Sprintf("base of %s, revision %d", render.Time(b.Time), b.Info.Last))
	}
	for _, b := range p.Bases {
		s.Fact("goes", fmt.Sprintf("base of %s, revision %d, %s", render.Time(b.Time), b.Info.Last, render.Bytes(b.Info.StoredSize)))
	}
}
