package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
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
	now func() time.Time
}

// verification is the result for a timeline.
type verification struct {
	*source.Verification
	outcome // the archive's, so the same for all timelines
	// Rebuild is about the whole archive, and the same for all timelines. An etcd for events has none.
	Rebuild *rebuildCheck `json:"rebuild,omitempty"`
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
			return o.run(c.Context())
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
		return cli.AgainWithout(cli.Usagef("both %s and --archive are given: leave out one", args[0]), args[0])
	case isArchive(args[0]):
		o.Location = args[0]
		o.HintFlags.Archive = append(o.HintFlags.Archive, "--archive", args[0])
	default:
		o.file = args[0]
	}
	return nil
}

func (o *verifyOptions) run(ctx context.Context) error {
	given, err := o.givenFiles()
	switch {
	case err != nil:
		return err
	case o.file != "":
		return o.runSnapshot(ctx, given)
	}
	return o.runArchive(ctx, given)
}

func (o *verifyOptions) runArchive(ctx context.Context, given []rebuild.Candidate) (err error) {
	spec := o.SourceSpec(o.ArchiveFlags, o.etcd)
	if err := o.FindArchive(ctx, &spec); err != nil {
		return err
	}
	a, err := source.OpenArchive(ctx, spec)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	timelines, damage, err := a.List(ctx, spec.Archive.Timeline)
	if err != nil {
		return err
	}
	all, err := readContents(ctx, a.Archive, timelines)
	if err != nil {
		return err
	}
	_, pace, err := collect.Pace(ctx, a.Archive, all)
	if err != nil {
		return err
	}
	whole := outcome{Verdict: verdictOK}
	if spec.Archive.Timeline == "" { // an old timeline has ended, and is not late
		whole = o.outcomeOf(pace, o.now()) // now, because the reading may take hours
	}
	var list []*source.Verification
	for _, c := range all {
		v, err := o.verify(ctx, a.Archive, c, len(spec.Archive.Identities) > 0)
		if err != nil {
			return err
		}
		list = append(list, v)
	}
	hasBase := slices.ContainsFunc(list, func(v *source.Verification) bool { return v.Bases > 0 })
	var rebuild *rebuildCheck
	if hasBase {
		if rebuild, err = o.checkArchive(ctx, a, spec, given); err != nil {
			return err
		}
	}
	if rebuild != nil && rebuild.Possible && slices.ContainsFunc(list, func(v *source.Verification) bool { return len(v.Faults) > 0 }) {
		rebuild.Fit.Caveats = append(rebuild.Fit.Caveats, "the archive is damaged, or a key for it is missing; the files fit the newest data that could be read, which may not be restorable")
	}
	switch {
	case damage != nil || slices.ContainsFunc(list, isFaulty):
		whole.Verdict = verdictDamaged
	case !hasBase:
		whole.Verdict = verdictFailed
	case rebuild.verdict() != verdictOK:
		whole.Verdict = rebuild.verdict()
	}
	var items []verification
	for _, v := range list {
		items = append(items, verification{v, whole, rebuild})
	}
	result := cli.ListOf("ArchiveVerification", items, func(v verification) string { return string(v.Timeline) })
	err = o.Print(result, func(s *render.Screen) {
		cli.ViewEach(s, items, nil, viewVerification)
		o.viewRebuild(s, rebuild)
		if hasBase {
			viewFreshness(s, whole, o.HintFlags, spec.Archive.Found())
		}
	})
	if slices.ContainsFunc(list, func(v *source.Verification) bool { return badIndexes(v) > 0 }) {
		reindex := slices.Concat([]string{"index", "--repair"}, cli.ArchiveArgs(spec.Archive), etcdArgs(o.etcd))
		o.Noticef("%s", command.Textf("hint: add correct indexes, which replaces and deletes nothing: %s", command.New(command.Nothing, reindex...)).With(o.HintFlags))
	}
	if err := errors.Join(err, damage); err != nil {
		return err
	}
	if whole.Verdict == verdictFailed && !hasBase {
		return cli.WithHint(fmt.Errorf("nothing was verified, because no full backup was found in %s: %w", path.Join(a.ID().String(), o.Timeline), store.ErrNoBase),
			"see what the archive contains: %s", cli.SeeBackups)
	}
	if whole.Verdict == verdictFailed {
		return fmt.Errorf("read the newest data: %w", rebuild.unread)
	}
	return whole.Verdict.exit()
}

func (o *verifyOptions) verify(ctx context.Context, a *store.Archive, c *store.Contents, hasKey bool) (*source.Verification, error) {
	t, sealed := c.Timeline, !hasKey && encrypted(c)
	if sealed && o.deep {
		return nil, cli.RunThis(cli.Usagef("--deep needs the private key: add --identity FILE"), rerun.Set("--identity", rerun.File))
	}
	v, err := source.Verify(ctx, a, c, restore.VerifyOptions{
		Sealed: sealed, Deep: o.deep, ScratchDir: o.scratch, OnStep: func(step string) { o.Log.Info(step) },
	})
	if err != nil {
		return nil, err
	}
	for _, name := range c.Uncommitted {
		o.Warn(warning.Advisory("%s in timeline %s can't be restored: it is being written, was interrupted, or has lost its .info; see what can be restored: %s",
			name, t.ID, cli.SeeBackups))
	}
	if v.Bases == 0 && len(v.Faults) == 0 || lacksKey(v) {
		return v, nil // a record would make it look verified, or damaged
	}
	last, _ := c.Latest()
	note := store.Verified{At: o.now().UTC(), Opened: v.Opened, Deep: isCompared(v), Last: last, Faults: len(v.Faults)}
	if err := a.NoteVerified(ctx, t.ID, note); err != nil {
		o.Noticef("note: the result could not be recorded in the archive; nothing to do: %v", err)
	}
	return v, nil
}

func etcdArgs(name string) []string {
	if name == "" {
		return nil
	}
	return []string{"--etcd", name}
}

// badIndexes counts the indexes that need a repair. With the wrong key, that is not known.
func badIndexes(v *source.Verification) (n int) {
	for _, p := range v.BadIndexes {
		if !p.Harmless && !lacksKey(v) {
			n++
		}
	}
	return n
}

// lacksKey reports whether another private key may be all that is missing.
func lacksKey(v *source.Verification) bool { return v.OtherKey > 0 && v.OtherKey == len(v.Faults) }

// encrypted reports whether any object is encrypted.
func encrypted(c *store.Contents) bool {
	return slices.ContainsFunc(c.Bases, func(b store.Base) bool { return b.Sealed }) ||
		slices.ContainsFunc(c.Segments, func(s store.Segment) bool { return s.Sealed })
}

// isFaulty reports whether anything in a timeline is damaged.
func isFaulty(v *source.Verification) bool { return len(v.Faults)+badIndexes(v) > 0 }

// isCompared reports whether a timeline was restored, and a hash of the members confirms the result.
func isCompared(v *source.Verification) bool {
	return v.Deep && slices.ContainsFunc(v.Proofs, func(p restore.Proof) bool { return p.Proven })
}

func viewVerification(s *render.Screen, item verification) {
	v, how, good := item.Verification, "decrypted and read", "ok"
	if item.Freshness.isFinding() {
		good = "intact"
	}
	if !v.Opened {
		how = "read as stored, not decrypted"
	}
	faults := v.Faults
	switch {
	case lacksKey(v):
		faults = faults[:min(len(faults), 3)]
		s.Say(2, s.State("not verified", render.Bad), render.Cell{Tone: render.Strong,
			Text: fmt.Sprintf(": your keys don't open %s in timeline %s", etcd.Count(v.OtherKey, "object"), v.Timeline)})
	case len(v.Faults) > 0:
		s.Say(2, s.State("damaged", render.Bad), render.Cell{Text: fmt.Sprintf(": %s in timeline %s", etcd.Count(len(v.Faults), "fault"), v.Timeline), Tone: render.Strong})
	case badIndexes(v) > 0:
		s.Say(2, s.State("damaged", render.Bad), render.Cell{Tone: render.Strong,
			Text: fmt.Sprintf(": the index of timeline %s; its backups are complete, %s", v.Timeline, how)})
	case v.Bases == 0:
		s.Say(2, s.State("empty", render.Warn), render.Cell{Text: fmt.Sprintf(": timeline %s has no full backup", v.Timeline), Tone: render.Strong})
	case v.Deep && !isCompared(v):
		s.Say(2, s.State("not compared", render.Warn), render.Cell{Tone: render.Strong,
			Text: fmt.Sprintf(": timeline %s is complete, %s, but no hash of the members confirms it", v.Timeline, how)})
	default:
		s.Say(2, s.State(good, render.Good), render.Cell{Text: fmt.Sprintf(": timeline %s is complete, %s", v.Timeline, how), Tone: render.Strong})
	}
	for _, f := range faults {
		s.Item(f.Object+": "+f.Error, render.Bad)
	}
	for _, p := range v.BadIndexes {
		switch {
		case lacksKey(v):
		case p.Harmless:
			s.Item(p.Object+" is not needed, and is ignored: "+p.Error, render.Dim)
		default:
			s.Item(p.Object+": "+p.Error, render.Bad)
		}
	}
	if v.OtherKey > 0 {
		cli.ViewFact(s, "key", "repeat --identity for each key that the archive has had; what none of them opens is damaged")
	}
	cli.ViewFact(s, "read", "%s, %s, %s", etcd.Count(v.Bases, "base"), etcd.Count(v.Segments, "segment"), render.Bytes(v.Bytes))
	if v.Indexes > 0 {
		cli.ViewFact(s, "index", "%s", etcd.Count(v.Indexes, "file"))
	}
	if v.Opened {
		cli.ViewFact(s, "revisions", "%d in segments, each one above the one before", v.Changes)
	}
	if len(v.Faults) == 0 {
		cli.ViewOrigin(s, v.Origin)
	}
	for _, span := range v.Spans {
		cli.ViewFact(s, "restores", "%d to %d", span.First, span.Last)
	}
	if len(v.Spans) == 0 && !lacksKey(v) {
		cli.ViewFact(s, "restores", "nothing: there is no complete full backup")
	}
	if v.Deep {
		for _, p := range v.Proofs {
			cli.ViewProof(s, &p, p.Revision)
		}
		if len(v.Proofs) == 0 {
			cli.ViewFact(s, "hashes", "none to compare with: the writer has not stored any before the last change")
		}
	}
}
