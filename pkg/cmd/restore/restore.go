package restore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const restoreExample = `  # List the snapshots in this folder
  kubectl etcd restore

  # Create one data directory per member
  kubectl etcd restore snapshot.db --out-dir restored

  # Restore an archive to its newest state, or to 15 minutes ago; show the plan first
  kubectl etcd restore --archive archive --identity archive-key.txt --latest --out-dir restored --dry-run
  kubectl etcd restore --archive archive --identity archive-key.txt --at 15m --out-dir restored

  # Create the data directory of one member only
  kubectl etcd restore snapshot.db --data-dir /var/lib/etcd-new --member node0

  # Restore for a cluster with other members; show the plan only
  kubectl etcd restore snapshot.db --out-dir restored --dry-run \
    --initial-cluster a=https://10.0.0.1:2380,b=https://10.0.0.2:2380,c=https://10.0.0.3:2380

  # Restore for the members of the running cluster
  kubectl etcd restore snapshot.db --out-dir restored --live

  # Restore from the disk of one surviving member
  kubectl etcd restore --from-data-dir /mnt/node1/var/lib/etcd --out-dir restored

  # Restore an earlier revision that the snapshot still contains
  kubectl etcd restore snapshot.db --to-revision 12345 --out-dir restored

  # On a control plane node, as root, when the API server is down
  kubectl etcd restore snapshot.db --out-dir restored --live --on-node`

const restoreLong = `Makes etcd data directories from a snapshot or an archive, and says how to put them in place.
It changes no cluster. To restore a whole cluster with one command, see kubectl etcd recover.

No existing file is overwritten. Snapshots are verified first, and a state from an archive is compared
with the newest hash that the members reported, if there is one.

A snapshot may be compressed or packed (gzip, zstd, xz, bzip2, zip, tar), or come from a pipe.
With a moment and no backup, it reads the agent's archive, or the one that the file of --identity names.

To bring back a single object or namespace, use kubectl etcd undelete.

Kubernetes' clients cache objects by revision. The restored revisions are therefore raised by
1,000,000,000 or more, so that no client trusts an old cache; --bump-revision 0 turns that off.
Free pages, history that can't be read afterwards, and the old cluster's alarms are left out.`

// restoreOptions are the options of "kubectl etcd restore".
type restoreOptions struct {
	cli.Target
	cli.ArchiveFlags
	momentFlags
	fromFile       string
	fromDataDir    string
	fromLogDir     string
	skipHashCheck  bool
	wrongChecksum  bool
	damagedData    bool
	dataDir        string
	member         string
	outDir         string
	initialCluster string
	token          string
	bump           int64
	bumpGiven      bool
	clearAlarms    bool
	targetVersion  string
	dryRun         bool
	live           bool

	spec       source.Spec
	moment     source.Moment
	members    []restore.Target   // of --initial-cluster
	targetFlag string             // a given flag that chooses a cluster
	gaps       []recover.AgentGap // what the backup lacks of the backup agents
	now        func() time.Time
}

// NewRestoreCommand builds "kubectl etcd restore".
func NewRestoreCommand(s *cli.Session) *cobra.Command {
	o := &restoreOptions{Target: cli.NewTarget(s), now: time.Now}
	c := &cobra.Command{
		Use:     "restore [FILE | URL]",
		Short:   "Make etcd data directories from a backup",
		Long:    restoreLong,
		Example: restoreExample,
		Args:    oneBackup,
		RunE: func(c *cobra.Command, args []string) error {
			if err := refuseObjects(c, args); err != nil {
				return err
			}
			if err := o.RefuseNamespace("restore", o.ReadAgain()); err != nil {
				return err
			}
			o.bumpGiven = c.Flags().Changed("bump-revision")
			o.targetFlag = changedTarget(c.Flags())
			if err := o.complete(args); err != nil {
				return err
			}
			return o.run(c.Context())
		},
	}
	flags := c.Flags()
	o.addSource(flags)
	flags.StringVar(&o.dataDir, "data-dir", "", "with --member: data `DIR` to create for one member only")
	flags.StringVar(&o.member, "member", "", "`NAME` of the member that --data-dir is for")
	flags.StringVar(&o.outDir, "out-dir", "", "`DIR` to create one data directory per member in (default restored)")
	flags.StringVar(&o.initialCluster, "initial-cluster", "", "members of the new cluster: `NAME=PEER-URL,…` (default from the snapshot)")
	flags.StringVar(&o.token, "initial-cluster-token", "", "`TOKEN` that the first member was created with, if you create members one by one")
	flags.Int64Var(&o.bump, "bump-revision", 0, "`NUMBER` to raise revisions by (default at least 1000000000 for Kubernetes, otherwise 0)")
	flags.BoolVar(&o.clearAlarms, "clear-alarms", true, "remove the alarms that the snapshot contains")
	flags.StringVar(&o.targetVersion, "target-version", "", "etcd `VERSION` that will run the data: 3.4 to 3.7 (default from the snapshot)")
	flags.BoolVar(&o.live, "live", false, "read the members and the highest revision from the running cluster")
	flags.BoolVar(&o.dryRun, "dry-run", false, "verify the backup and show the plan, but write nothing")
	o.AddFlags(flags)
	declareRestore(s, c)
	return c
}

var minorVersion = regexp.MustCompile(`^3\.\d+$`)

func (o *restoreOptions) complete(args []string) (err error) {
	if err := o.completeSource(args); err != nil {
		return err
	}
	if !o.hasSource() {
		if len(o.Identities) > 0 {
			return noMoment()
		}
		if o.dataDir != "" || o.outDir != "" || o.member != "" || o.dryRun {
			return cli.RunThis(cli.Usagef("the backup to restore is missing: name a snapshot file, or add --archive LOCATION"),
				rerun.Set("--from-file", rerun.File))
		}
		return nil
	}
	if o.dataDir == "" && o.outDir == "" {
		o.outDir = "restored"
	}
	switch {
	case o.dataDir != "" && o.outDir != "":
		return cli.AgainWithout(cli.Usagef("--data-dir and --out-dir can't be combined: use --data-dir for one member, --out-dir for all"), "--data-dir")
	case o.dataDir != "" && o.member == "":
		return cli.RunThis(cli.Usagef("--data-dir is for one member: add its name with --member NAME"), rerun.Set("--member", rerun.Member))
	case o.bumpGiven && o.bump < 0:
		return cli.AgainWithout(cli.Usagef("--bump-revision can't be negative: a revision never goes back"), "--bump-revision")
	case o.targetVersion != "" && !minorVersion.MatchString(o.targetVersion):
		return cli.RunThis(cli.Usagef("--target-version %q is not a minor version such as 3.6", o.targetVersion), rerun.Set("--target-version", rerun.Version))
	}
	if o.targetFlag != "" && !o.live && !o.spec.Fetches() && (o.targetFlag != "etcd" || o.fromFile+o.fromDataDir != "") {
		return cli.AgainWithout(cli.Usagef("leave out --%s: restore contacts no running cluster without --live", o.targetFlag), "--"+o.targetFlag)
	}
	if o.live {
		if err := o.Complete(nil); err != nil {
			return err
		}
	}
	if o.members, err = parseInitialCluster(o.initialCluster); err != nil {
		return cli.RunThis(cli.Usagef("--initial-cluster: %w", err), rerun.Set("--initial-cluster", rerun.Members))
	}
	return nil
}

// changedTarget returns the first given flag that says where etcd is, or "".
func changedTarget(flags *pflag.FlagSet) (name string) {
	flags.Visit(func(f *pflag.Flag) {
		if _, about := f.Annotations[cli.TargetGroup]; about && name == "" {
			name = f.Name
		}
	})
	return name
}

// parseInitialCluster reads etcd's format: name=url,…. A name that is repeated has several URLs.
func parseInitialCluster(text string) ([]restore.Target, error) {
	if text == "" {
		return nil, nil
	}
	var members []restore.Target
	byName := map[string]int{}
	for _, pair := range strings.Split(text, ",") {
		name, peer, ok := strings.Cut(strings.TrimSpace(pair), "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("%q is not NAME=PEER-URL", pair)
		}
		u, err := url.Parse(peer)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Port() == "" {
			return nil, fmt.Errorf("%q is not a peer URL such as https://10.0.0.1:2380", peer)
		}
		i, known := byName[name]
		if !known {
			i = len(members)
			byName[name] = i
			members = append(members, restore.Target{Name: name})
		}
		members[i].PeerURLs = append(members[i].PeerURLs, peer)
	}
	return members, nil
}

func (o *restoreOptions) run(ctx context.Context) (err error) {
	if !o.hasSource() {
		return o.list(ctx)
	}
	if err := o.findSource(ctx); err != nil {
		return err
	}
	began := time.Now()
	from, err := o.open(ctx)
	if errors.Is(err, restore.ErrNoScratchSpace) { // the files are on the target's disk
		return command.WithHint(err, "nothing was written; choose a folder on a disk with more space: %s", rerun.Set("--out-dir", rerun.Dir).Without("--data-dir"))
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	var found running
	if o.live {
		if found, err = o.askRunning(ctx); err != nil {
			return err
		}
	}
	stored := restore.StoredPods(from.File)
	found.recognise(ctx, from.File, stored)
	request := restore.Request{Options: o.planOptions(), Running: found.Running, Stored: stored, Now: o.now()}
	request.HighestKnown, request.Consume = from.Highest(), from.Temporary()
	plan, err := restore.PlanDirectories(from.File, request)
	if err != nil {
		return explainPlan(err)
	}
	if plan.MayRepeat {
		o.Warn(warning.Note(warning.Next, "if the cluster was restored since this backup, its revision may be above the new one: "+
			"give --bump-revision %d, the same for all members", restore.SafeBump(o.now())))
	}
	if o.live {
		o.gaps = recover.GapsTo(ctx, from, found.agents)
	} else {
		o.gaps = recover.GapsToArchive(ctx, from, o.spec, func(text string) { o.Stepf("%s", text) })
	}
	name := cmp.Or(from.Label, plan.Snapshot.Path)
	sum, err := o.shownSHA256(ctx, from)
	if err != nil {
		return err
	}
	if o.dryRun && from.Plan != nil {
		return o.Print(archivePlanOf(from), func(s *render.Screen) { viewArchivePlan(s, from, plan, o.gaps, o.KubeFlags()) })
	}
	if o.dryRun {
		plan.Snapshot.Path, plan.Snapshot.SHA256 = name, sum
		return o.Print(render.Object{Kind: "RestorePlan", Name: plan.Token, Value: plan}, func(s *render.Screen) {
			viewPlan(s, nameAt(s, from, o.moment.Time()), plan, o.gaps, o.KubeFlags())
		})
	}
	report, err := restore.Run(ctx, plan, func(step string) { o.Stepf("%s", step) })
	if err != nil {
		return err
	}
	report.Plan.Snapshot.Path, report.Duration = name, time.Since(began) // reading the backup is most of the work
	report.Plan.Snapshot.SHA256 = sum
	return o.printReport(ctx, report, found, from)
}

// shownSHA256 returns the snapshot's hash for the output. After changes were applied, no such file exists, and only a
// program's output is worth the time to calculate it.
func (o *restoreOptions) shownSHA256(ctx context.Context, from *source.Restorable) (string, error) {
	if from.File.SHA256 != "" || !o.Format.Structured() {
		return from.File.SHA256, nil
	}
	hash := sha256.New()
	err := from.File.Copy(ctx, hash)
	return hex.EncodeToString(hash.Sum(nil)), err
}

func (o *restoreOptions) planOptions() restore.Options {
	options := restore.Options{
		Members: o.members, Only: o.member, DataDir: o.dataDir, OutDir: o.outDir, Bump: -1,
		TargetVersion: o.targetVersion, ClearAlarms: o.clearAlarms, Token: o.token,
	}
	if o.bumpGiven {
		options.Bump = o.bump
	}
	return options
}

func (o *restoreOptions) printReport(ctx context.Context, report *restore.Report, found running, from *source.Restorable) error {
	done := restored{
		Report: *report, Made: from.Made, Undone: from.Loss, Salvaged: from.Salvaged,
		Others: o.others(&report.Plan, o.sourceArgsElsewhere(from)), Next: o.steps(ctx, &report.Plan, found),
		OwnersWay: found.cluster.Owner.Restore, Agents: o.gaps, way: o.KubeFlags(), backup: from.Name, at: o.moment.Time(),
	}
	if from.Plan != nil {
		done.Newest, done.at = int64(from.Plan.Newest), timeOf(from.Plan)
	}
	if len(done.Next) > 0 && len(o.members) == 0 && !report.Plan.Snapshot.Contents.Partial {
		done.InPlace = o.inPlace(from)
		done.ByHand = rerun.Set("--out-dir", rerun.Dir).Wide().Without("--data-dir", "--member").With(o.HintFlags)
	}
	if found.origin.Known() {
		o.takeOwnersWay(&done, found, from)
	}
	if found.unrecognised {
		done.UnknownDistro = true
		done.export, _ = o.raisedExport(from, &done.Plan, found.Highest)
	}
	return o.Print(render.Object{Kind: "Restore", Name: report.Plan.Token, Value: done}, func(s *render.Screen) { viewRestore(s, done) })
}

// steps returns the commands that replace the running cluster's data. Only the running cluster knows where an
// additional etcd keeps its data: kubeadm's paths are those of the main etcd.
func (o *restoreOptions) steps(ctx context.Context, plan *restore.Plan, found running) []command.Step {
	contents, layout := plan.Snapshot.Contents, collect.Layout(found.cluster)
	switch owned := found.cluster.Owner.Managed && found.cluster.Distro != "kubeadm"; {
	case owned, found.origin.Known(), found.unrecognised, !contents.Kubernetes, contents.Partial && layout == nil:
		return nil
	case collect.LogsApart(found.cluster) && (layout == nil || layout.LogDir == ""):
		o.Warn(warning.Advisory(warning.Next,
			"no steps are shown, because it is not clear where the nodes keep etcd's --wal-dir; replace the log there with member/wal, too"))
		return nil
	case layout == nil:
		layout = &restore.StepOptions{}
	}
	o.completeLayout(layout, plan)
	return restore.NextSteps(plan, *layout, o.joinedSince(ctx, plan, layout)...)
}

// completeLayout adds the commands that run on this machine, and the quota. status gets some more flags.
func (o *restoreOptions) completeLayout(layout *restore.StepOptions, plan *restore.Plan, more ...string) {
	way := o.KubeFlags()
	layout.Kubectl = command.Join(append([]string{"kubectl"}, way...))
	if o.Name != "" {
		way = append(way, "--etcd", o.Name)
	}
	layout.Status = command.New(command.Cluster, "status").With(command.Flags{Cluster: append(way, more...)})
	if plan.Room.Quota.From != "" { // a quota that is not known may be larger
		layout.Quota = plan.Room.Needed
	}
	layout.Here = memberHere(plan.Build, ownAddresses())
}

// inPlace returns the command that restores the same state on the control plane nodes, without data
// directories and steps.
func (o *restoreOptions) inPlace(from *source.Restorable) command.Command {
	archive := o.spec.Archive.AsGiven()
	if from.Plan != nil && len(from.Plan.Later) == 0 { // with --timeline, recover would not say that it undoes the later ones
		archive = from.Plan.Pinned(archive)
	}
	way, args := o.KubeFlags(), o.sourceArgs(from, archive, func(path string) string { return path })
	if o.fromFile != "" {
		args = args[1:] // the file is recover's argument
		if info, err := os.Stat(o.fromFile); o.fromFile == "-" || err == nil && info.Mode().Type() == os.ModeNamedPipe {
			args[0] = "FILE" // a pipe can't be read again
		}
	}
	if o.spec.NamesDataDir() {
		way = append(way, "--on-node")
	}
	inPlace := slices.Concat([]string{"recover"}, way, args)
	return command.New(command.Nothing, inPlace...)
}

// restored is the result of a restore, and the next steps.
type restored struct {
	restore.Report
	Made     *source.Made        `json:"made,omitempty"`           // if it was built from an archive or an earlier revision
	Newest   int64               `json:"newestRevision,omitempty"` // of the archive's timeline
	Salvaged *restore.Salvaged   `json:"salvaged,omitempty"`       // of a data directory
	Undone   *restore.LossReport `json:"undone,omitempty"`         // the changes after the restore point
	Others   []other             `json:"otherMembers,omitempty"`   // to be built by other commands
	Next     []command.Step      `json:"nextSteps,omitempty"`      // empty until all members are built
	Agents   []recover.AgentGap  `json:"agents,omitempty"`         // what the state lacks of the backup agents

	InPlace   command.Command `json:"-"`                   // does the same as the steps; empty without steps
	ByHand    string          `json:"-"`                   // the command that prints the steps
	OwnersWay string          `json:"ownersWay,omitempty"` // how the tool that manages this etcd restores it

	// UnknownDistro means that it is the main etcd of a cluster whose distribution is not known. There are no steps then.
	UnknownDistro bool `json:"unknownDistribution,omitempty"`

	backup string    // its name, without a revision; empty for a whole snapshot
	export string    // writes a snapshot for the tool of an unknown distribution
	at     time.Time // of the state; may be zero
	system distro.System
	way    []string // the flags that choose the cluster
}
