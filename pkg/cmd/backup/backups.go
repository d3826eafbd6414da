package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const backupsExample = `  # Which times can be restored from the agent's archive?
  kubectl etcd backups

  # List every full backup of another archive
  kubectl etcd backups --archive archive -o wide`

const backupsLong = `Shows which times can be restored from an archive, and where there are gaps. If agents
store their nodes' files, it says so. -o wide lists each full backup, with the revision that restores it.

It also lists a folder of snapshot files. ` + lateHelp + `

It compares names, sizes and records, and doesn't read the backups as verify does.
No private key is needed, because file names and metadata are not encrypted.

` + cli.FindsArchive + `
If there is none, it lists the snapshots that k3s or RKE2 has taken.`

// backupsOptions are the options of "kubectl etcd backups".
type backupsOptions struct {
	*cli.Session
	cli.ArchiveFlags
	etcd, nodeRoot string
	onNode         bool
	lateFlag
	now func() time.Time
}

// NewBackupsCommand builds "kubectl etcd backups".
func NewBackupsCommand(s *cli.Session) *cobra.Command {
	o := &backupsOptions{Session: s}
	c := &cobra.Command{
		Use: "backups", Short: "Show which times can be restored from an archive",
		Long: backupsLong, Example: backupsExample,
		RunE: func(c *cobra.Command, _ []string) error {
			o.now = deadline.ClockOf(c.Context())
			if err := o.parseLate(); err != nil {
				return err
			}
			if o.onNode || o.Given("node-root") {
				return o.runOnNode()
			}
			return o.run(c.Context())
		},
	}
	o.AddPlace(c.Flags())
	c.Flags().StringArrayVar(&o.Identities, "identity", nil, "key `FILE` that names the archive, if no agent does (or "+cli.IdentityEnv+")")
	cli.TakeArchive(c)
	cli.AddArchiveEtcd(c.Flags(), &o.etcd)
	c.Flags().BoolVar(&o.onNode, "on-node", false, "list the snapshots of k3s or RKE2 on this server; run it as root")
	c.Flags().StringVar(&o.nodeRoot, "node-root", "/", "with --on-node: `DIR` where the node's disk is mounted")
	o.addLate(c.Flags())
	declareBackups(s, c)
	return c
}

// history is one timeline of the archive, for -o json and for the view.
type history struct {
	store.Timeline
	outcome                      // the archive's, so the same for each timeline
	Copy         bool            `json:"copy,omitempty"` // its etcd ran beside the original
	Spans        []store.Span    `json:"restorable"`
	Gaps         []gap           `json:"gaps,omitempty"`
	Bases        []baseRow       `json:"bases"`
	Segments     int             `json:"segments"`
	Bytes        int64           `json:"bytes"`
	Last         int64           `json:"lastRevision"`
	LastTime     time.Time       `json:"lastTime,omitzero"`
	Verified     *store.Verified `json:"verified,omitempty"`
	Damaged      []string        `json:"damaged,omitempty"`
	Uncommitted  []string        `json:"uncommitted,omitempty"`
	Unrecognized []string        `json:"strange,omitempty"`
	NodeFiles    []nodeRow       `json:"nodeFiles,omitempty"` // the archive's, so the same for each timeline
	Record       store.Policy    `json:"record,omitzero"`     // the archive's too

	live bool // the backup goes on in this timeline
}

// gap is a range of revisions that can't be restored.
type gap struct {
	First  segment.Revision `json:"first"`
	Last   segment.Revision `json:"last"`
	Pruned bool             `json:"pruned"`
}

type baseRow struct {
	Revision   int64     `json:"revision"`
	Floor      int64     `json:"floor"`
	Time       time.Time `json:"time"`
	Keys       int       `json:"keys"`
	Size       int64     `json:"size"`
	StoredSize int64     `json:"storedSize"`
	Member     string    `json:"member"`
	Version    string    `json:"serverVersion"`
	Sealed     bool      `json:"encrypted"`
	// Recorded is nil unless the archive is a recording.
	Recorded *store.Recorded `json:"recorded,omitempty"`
}

func (o *backupsOptions) run(ctx context.Context) (err error) {
	spec := o.SourceSpec(o.ArchiveFlags, o.etcd)
	spec.Archive.Trusted, spec.Archive.Use = nil, source.Listing // it lists everything
	// It needs no key, so the variable's file must not get in the way.
	if !o.Given("identity") && (spec.Archive.Location != "" || !readable(spec.Archive.Identities)) {
		spec.Archive.Identities = nil
	}
	if err := o.FindArchive(ctx, &spec); err != nil {
		return o.snapshotsInstead(ctx, spec.Agent, err)
	}
	a, err := source.OpenArchive(ctx, spec)
	if folder, ok := errors.AsType[*source.SnapshotsError](err); ok {
		return o.printFiles(folder)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	survey, err := a.Survey(ctx)
	if err != nil {
		return err
	}
	o.FindVersions(ctx, survey)
	in, err := verdict.Inspect(ctx, a.Archive, survey)
	if err != nil {
		return err
	}
	nodes, err := readNodes(ctx, a.Archive)
	if err != nil {
		in.Unread = "the node files can't be listed: " + err.Error()
	}
	whole := judge(verdict.Facts{Freshness: o.freshnessIn(a.Archive, in.Pace, o.now()), Listing: &in.Listing})
	list, live, damage := historiesOf(survey), in.Live, survey.Unlisted
	for i := range list {
		list[i].Record = survey.Policy
		list[i].NodeFiles, list[i].outcome, list[i].live = nodes, whole, live != nil && live.Timeline.ID == list[i].ID
	}
	if len(list) == 0 && whole.Verdict == verdict.Lost {
		return lostError(whole.Findings[0])
	}
	if len(list) == 0 && damage == nil {
		empty := fmt.Errorf("archive %s is empty: %w", command.Quote(a.Location()), store.ErrNotFound)
		if len(nodes) > 0 {
			empty = fmt.Errorf("archive %s has the files of %s, but no backup of etcd: %w", command.Quote(a.Location()), etcd.Count(len(nodes), "node"), store.ErrNotFound)
		}
		if spec.Archive.Found() {
			return command.WithHints(empty, source.NoBackupYet...)
		}
		return command.WithHint(empty, "take a first backup: %s", hint.TakeBase)
	}
	result := cli.ListOf("ArchiveTimeline", list, func(h history) string { return string(h.ID) })
	shown := listing{location: a.Location(), timelines: list, nodes: nodes, whole: whole, flags: o.HintFlags, ofAgent: spec.Archive.Found(), cold: in.Cold}
	err = o.Print(result, shown.view)
	return cmp.Or(errors.Join(err, damage), exitFor(whole.Verdict))
}

// lostError is the verdict on an archive that has lost everything, and so has no listing.
func lostError(lost verdict.Finding) error {
	return command.WithHints(fmt.Errorf("%w: %s", store.ErrDamaged, lost.Text), lost.Fix)
}

// readable reports whether key files can be read without a passphrase.
func readable(files []string) bool {
	_, err := store.ReadIdentities(files, nil)
	return err == nil
}

func historiesOf(survey *store.Survey) (list []history) {
	copies := store.Copies(survey.Timelines)
	for _, c := range survey.Timelines {
		h := historyOf(c)
		h.Copy, h.Verified = copies[h.ID], survey.Verified[h.ID]
		for _, err := range survey.Damage[h.ID] {
			h.Damaged = append(h.Damaged, err.Error())
		}
		list = append(list, h)
	}
	return list
}

func historyOf(c *store.Contents) history {
	h := history{
		Timeline: c.Timeline, Spans: c.Spans(), Segments: len(c.Segments), Bytes: c.Bytes,
		Uncommitted: c.Uncommitted, Unrecognized: c.Unrecognized, Bases: []baseRow{},
	}
	h.Gaps = gapsOf(h.Spans, c.Pruned)
	last, at := c.Latest()
	h.Last, h.LastTime = int64(last), at
	for _, b := range c.Bases {
		h.Bases = append(h.Bases, baseRow{
			int64(b.Info.Last), int64(b.Info.Floor), b.Time, b.Info.Keys, b.Info.Size, b.Info.StoredSize, b.Info.Member, b.Info.ServerVersion, b.Sealed,
			b.Info.Recorded,
		})
	}
	return h
}

func gapsOf(spans []store.Span, pruned []store.Hole) (gaps []gap) {
	for i := 1; i < len(spans); i++ {
		g := gap{First: spans[i-1].Last + 1, Last: spans[i].First - 1}
		g.Pruned = slices.ContainsFunc(pruned, func(hole store.Hole) bool { return hole.First <= g.First && g.Last <= hole.Last })
		gaps = append(gaps, g)
	}
	return gaps
}
