package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verify"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const verifyExample = `  # Read, decrypt and check the whole archive of the agent
  kubectl etcd verify --identity archive-key.txt

  # Restore it as well, compare it with the cluster's hashes, and see whether it can rebuild the cluster
  kubectl etcd verify --archive archive --identity archive-key.txt --deep

  # Check as much as possible without the private key
  kubectl etcd verify --archive archive`

const verifyLong = `Checks that an archive can be restored: reads everything back, and looks for damage and gaps.
It also fails if there is no full backup to check, or if an index is damaged or hides changes.

` + lateHelp + `
A snapshot file is never late, nor is a --timeline.

Without --identity only the encrypted files are checked, not their contents.

--deep also restores the archive in --scratch-dir, and compares the result with every hash that the
members of the cluster reported. It then says whether the backup can rebuild a control plane whose
machines are gone: whether the stored node files fit the newest data, and decrypt every object that
is encrypted at rest. If they have a key of their own, add a second --identity.

--node-files checks a tar file of a node's /etc/kubernetes in their place. That works for a snapshot
too.

` + cli.FindsArchive

// verifyOptions are the options of "kubectl etcd verify".
type verifyOptions struct {
	*cli.Session
	cli.ArchiveFlags
	etcd      string
	file      string
	nodeFiles string
	deep      bool
	scratch   string
	lateFlag
	now    func() time.Time
	record record
}

// verification is the result for a timeline.
type verification struct {
	*source.Verification
	outcome // the archive's, so the same for all timelines
	// Rebuild is about the whole archive, and the same for all timelines. An etcd for events has none.
	Rebuild *verify.Rebuild `json:"rebuild,omitempty"`
}

// NewVerifyCommand builds "kubectl etcd verify".
func NewVerifyCommand(s *cli.Session) *cobra.Command {
	o := &verifyOptions{Session: s}
	c := &cobra.Command{
		Use: "verify [SNAPSHOT | LOCATION]", Short: "Check that a backup can be restored",
		Long: verifyLong, Example: verifyExample, Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(args); err != nil {
				return err
			}
			o.now = deadline.ClockOf(c.Context())
			o.record = record{Time: o.now(), Version: o.Version, Location: shownLocation(cmp.Or(o.file, o.Location))}
			return o.recordFailure(c.Context(), o.run(c.Context()))
		},
	}
	o.AddReader(c.Flags())
	cli.AddArchiveEtcd(c.Flags(), &o.etcd)
	cli.AddYesToFetch(c.Flags())
	c.Flags().BoolVar(&o.deep, "deep", false, "restore in --scratch-dir, too, compare with the cluster's hashes, and check that a rebuild is possible")
	c.Flags().StringVar(&o.nodeFiles, "node-files", "", "tar `FILE` with a control plane node's files, to check in place of the archive's; implies --deep")
	c.Flags().StringVar(&o.scratch, "scratch-dir", ".", "with --deep: `DIR` for the temporary database")
	o.addLate(c.Flags())
	declareVerify(s, c)
	return c
}

func (o *verifyOptions) complete(args []string) error {
	if err := o.parseLate(); err != nil {
		return err
	}
	o.deep = o.deep || o.nodeFiles != ""
	if len(args) == 0 {
		return nil
	}
	switch {
	case o.Location != "":
		return cli.AgainWithout(cli.Usagef("both %s and --archive are given: leave out one", input.HideSecrets(args[0])), input.WithoutLogin(args[0]))
	case isArchive(args[0]):
		o.Location = args[0]
		o.nameArchiveInHints()
	default:
		o.file = args[0]
	}
	return nil
}

func (o *verifyOptions) run(ctx context.Context) error {
	given, err := o.givenFiles()
	if err != nil {
		return err
	}
	options := verify.Options{
		Deep: o.deep, ScratchDir: o.scratch, NodeFiles: given,
		Now: o.now, Log: o.Log, Warn: o.Warn,
		Step: func(text string) { o.Stepf("%s", text) },
	}
	if o.file != "" {
		return o.runSnapshot(ctx, options)
	}
	err = o.runArchive(ctx, options)
	if source.IsSingleObject(err) && !o.Line().Has("archive archive-name etcd late-after timeline trusted-writer") && len(o.Line().Args) > 0 {
		o.file, o.Location = o.Location, "" // its name has not shown that
		return o.runSnapshot(ctx, options)
	}
	return err
}

// nameArchiveInHints makes the hints name an argument that they have not taken for an archive, such as a damaged one.
func (o *verifyOptions) nameArchiveInHints() {
	switch flags, at := o.HintFlags.Archive, slices.Index(o.HintFlags.Archive, "--archive"); {
	case at < 0:
		o.HintFlags.Archive = append(flags, "--archive", input.WithoutLogin(o.Location))
	case flags[at+1] == rerun.Location.String():
		flags[at+1] = input.WithoutLogin(o.Location)
	}
}

func (o *verifyOptions) runArchive(ctx context.Context, options verify.Options) error {
	spec := o.SourceSpec(o.ArchiveFlags, o.etcd)
	if err := o.FindArchive(ctx, &spec); err != nil {
		return err
	}
	o.record.Location = shownLocation(spec.Archive.Location)
	a, err := source.OpenArchive(ctx, spec)
	if err != nil {
		return err
	}
	o.record.Location = shownLocation(a.Location())
	c, err := o.checkArchive(ctx, a, spec, options)
	if err := errors.Join(err, a.Close()); err != nil {
		return err
	}
	o.record.Compared = compared{Compared: c.Compared(a.Origin()), Age: c.whole.Freshness.State != "", Timeline: spec.Archive.Timeline}
	problem := c.unlisted
	switch {
	case c.whole.Verdict == verdict.Lost:
		problem = nil
	case problem != nil, c.whole.Verdict != verdict.Failed:
	case c.HasBase:
		problem = fmt.Errorf("read the newest data: %w", c.Rebuild.Unread)
	default:
		err := fmt.Errorf("nothing was verified, because no full backup was found in %s: %w", path.Join(a.ID().String(), o.Timeline), store.ErrNoBase)
		problem = command.WithHint(err, "see what the archive contains: %s", hint.SeeBackups)
	}
	end := o.conclude(ctx, c.whole.Verdict, problem)
	c.whole.Verdict, o.record.Findings = o.record.Verdict, c.whole.Findings
	return cmp.Or(o.printArchive(c, spec.Archive), end)
}

// checkArchive reads an archive, and judges its age and its contents.
func (o *verifyOptions) checkArchive(ctx context.Context, a *source.Opened, spec source.Spec, options verify.Options) (checked, error) {
	c := checked{
		location: a.Location(), timeline: string(spec.Archive.Timeline), whole: outcome{Verdict: verdict.OK}, flags: o.HintFlags, ofAgent: spec.Archive.Found(),
	}
	survey, err := a.Survey(ctx)
	if err != nil {
		return c, err
	}
	all := survey.Timelines
	if only := spec.Archive.Timeline; only != "" {
		all = slices.DeleteFunc(slices.Clone(all), func(c *store.Contents) bool { return c.Timeline.ID != only })
		if len(all) == 0 {
			return c, &source.NoTimelineError{Location: a.Location(), ID: only}
		}
	}
	c.unlisted, o.record.EtcdVersion = survey.Unlisted, newestEtcdVersion(all)
	_, pace, err := verdict.Pace(ctx, a.Archive, all)
	if err != nil {
		return c, err
	}
	var facts verdict.Facts
	if c.timeline == "" { // an old timeline has ended, and is not late
		facts.Freshness = o.freshnessIn(a.Archive, pace, o.now()) // now, because the reading may take hours
	}
	c.Result, err = verify.Archive(ctx, a, spec, all, options)
	if errors.As(err, new(verify.SealedError)) {
		return c, cli.RunThis(cli.Usagef("--deep needs the private key: add --identity FILE"), rerun.Set("--identity", rerun.File))
	}
	if err != nil {
		return c, err
	}
	for _, t := range c.Timelines {
		survey.Verified[t.Timeline] = t.Record
	}
	o.FindVersions(ctx, survey)
	listing := verdict.ListingOf(a.Archive, survey)
	if c.timeline != "" { // the rest is about the newest timeline
		listing = verdict.Listing{Lost: listing.Lost}
	}
	facts.Listing, facts.Reading = &listing, &c.Reading
	c.whole = judge(facts)
	return c, nil
}

func (o *verifyOptions) printArchive(c checked, archive source.Archive) error {
	var items []verification
	for _, t := range c.Timelines {
		items = append(items, verification{t.Verification, c.whole, c.Rebuild})
	}
	result := cli.ListOf("ArchiveVerification", items, func(v verification) string { return string(v.Timeline) })
	result.Top = render.Object{Kind: "ArchiveVerificationList", Value: o.record}
	err := o.Print(result, c.view)
	if slices.ContainsFunc(c.Timelines, verify.Timeline.NeedsIndex) {
		reindex := slices.Concat([]string{"index", "--repair"}, archive.Args(), etcdArgs(o.etcd))
		o.Noticef("%s", command.Textf("hint: add correct indexes, which replaces and deletes nothing: %s",
			command.New(command.Nothing, reindex...)).With(o.HintFlags))
	}
	return err
}

func etcdArgs(name string) []string {
	if name == "" {
		return nil
	}
	return []string{"--etcd", name}
}
