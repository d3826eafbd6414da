package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const backupExample = `  # Write a snapshot into this folder, named etcd-<cluster>-<UTC time>.db
  kubectl etcd backup

  # Write it to a file of your choice, with the client certificate of a node
  kubectl etcd backup -f snapshot.db --helper

  # Keep only the last 7 snapshots in this folder that a --keep rule has written
  kubectl etcd backup --keep-last 7

  # Encrypt it; --identity reads it, and so does age -d
  kubectl etcd backup -f snapshot.db.age --recipient age1…

  # Back up every change into an archive, until stopped
  kubectl etcd backup --follow --archive archive --recipient age1… --keep-within 48h --keep-daily 14

  # Add one full backup to an archive
  kubectl etcd backup --archive archive --recipient age1…

  # Record every change where etcd is hidden, as on EKS, GKE and AKS
  kubectl etcd backup --through-api --follow --archive recording --recipient age1… --keep-within 7d

  # On a control plane node, as root, when the API server is down
  kubectl etcd backup --on-node -f snapshot.db

  # Write to standard output, without Kubernetes
  kubectl etcd backup -f - --endpoints https://10.0.0.1:2379 --cacert ca.crt --cert client.crt --key client.key | gzip > snapshot.db.gz`

const backupLong = `Writes an etcd snapshot to a file, or backs up into an archive. Where etcd is hidden, --through-api
records the API server's objects instead, for undo.

The snapshot comes from the least busy follower that the others confirm. Without a quorum it is saved
too, but the exit code is 1, because the latest writes may be missing. The file appears only when it
is complete and verified. etcdutl can restore it as well. With --recipient it is encrypted while it
arrives, so that no plain text reaches the disk. A plain file needs --no-encryption if its name ends
in .age, or if it takes the place of an encrypted one.

Without a client certificate at a terminal, the command offers to use a node's. In scripts choose
--relay (the key stays on the node) or --helper (the key is read into memory).

An archive (--archive) holds compressed and encrypted full backups. With --follow it also gets every
change in between, so that you can restore to any revision. The writer needs only the public key.
If the archive is damaged or has lost backups, a new one is still stored, but the exit code is 1.

The --keep rules and --max-size delete old backups once the new one is verified. Without an archive,
they delete only the snapshots in this folder that backup has named for the same cluster, with a rule.
An archive keeps its earlier rules and keys, until --drop-rule or --drop-recipient ends them.

A backup has only etcd's data. To rebuild lost machines, you also need a node's keys and
manifests. The agent stores them, and -o wide shows how to save them.`

// Options are the options of "kubectl etcd backup".
type Options struct {
	cli.Target
	file         string
	from         string
	AbortAtQuota string
	overwrite    bool
	Heartbeat    Heartbeat
	archiving
	RecordingFlags

	QuotaShare float64
	Now        func() time.Time
}

// NewBackupCommand builds "kubectl etcd backup".
func NewBackupCommand(s *cli.Session) *cobra.Command {
	o := &Options{Target: cli.NewTarget(s), Now: time.Now, archiving: archiving{writes: true}}
	c := &cobra.Command{
		Use:     "backup [CLUSTER] [FILE | URL]",
		Short:   "Back up etcd to a file or an archive",
		Long:    backupLong,
		Example: backupExample,
		Args:    cobra.MaximumNArgs(2),
		RunE: cli.Run(o.Complete, func(ctx context.Context) error {
			o.Now = deadline.ClockOf(ctx)
			return o.run(ctx)
		}),
	}
	c.Flags().StringVarP(&o.file, "file", "f", "", "snapshot `FILE` to write, or - for standard output (default etcd-<cluster>-<UTC time>.db)")
	c.Flags().StringVar(&o.from, "from", "", "read only from this `MEMBER`: its name, pod or node")
	c.Flags().StringVar(&o.AbortAtQuota, "abort-at-quota", "90%", "stop if the database grows to this `SHARE` of its quota meanwhile")
	c.Flags().BoolVar(&o.overwrite, "overwrite", false, "replace an existing file, once the new one is complete")
	o.AddArchiveFlags(c.Flags())
	o.AddRecording(c.Flags())
	c.Flags().StringVar(&o.SignKey, "sign-key", "", "sign backups with this private key `FILE`, made by keygen --signing (or "+cli.SignKeyEnv+")")
	o.AddKeysCheck(c.Flags())
	cli.AddYesToAccess(c.Flags())
	o.AddFlags(c.Flags())
	declareBackup(s, c)
	c.Annotations = map[string]string{cli.DashIsStdout: "true"}
	return c
}

// AddArchiveFlags adds the flags for a backup into an archive.
func (o *Options) AddArchiveFlags(flags *pflag.FlagSet) {
	o.AddWriter(flags)
	flags.BoolVar(&o.Follow, "follow", false, "keep running, and store every change too")
	flags.DurationVar(&o.Every, "every", 30*time.Minute, "with --follow: `TIME` between full backups")
	flags.DurationVar(&o.Flush, "flush", 10*time.Second, "with --follow: `TIME` between uploads")
	flags.BoolVar(&o.DryRun, "dry-run", false, "only estimate the size and load of a continuous backup")
	o.AddScratch(flags)
	flags.StringVar(&o.SpoolMax, "spool-max", "1GiB", "maximum `SIZE` of changes not yet stored")
	flags.StringVar(&o.Rate, "rate", "0", "maximum `SPEED` of a full backup per second, such as 20MB; 0 for no limit")
	flags.StringVar(&o.Metrics, "metrics", "", "`ADDRESS` for Prometheus metrics, such as 127.0.0.1:9979")
	flags.StringVar(&o.Heartbeat.flag, cli.HeartbeatFlag, "", "call this `URL` while backups succeed; off for none (or "+cli.HeartbeatEnv+")")
	o.Keep.add(flags)
	o.addRecord(flags)
	flags.StringVar(&o.uid, "cluster-uid", "", "refuse an etcd unless its kube-system has this `UID`")
	flags.StringVar(&o.archiveEtcd, "archive-etcd", "", "`NAME` of the etcd in the archive (default main, events, …)")
	flags.Lookup("archive-etcd").Hidden = true // the agents' pods have it; people use --etcd
	flags.BoolVar(&o.Keep.All, "keep-all", false, "keep all backups forever; --follow needs this or a rule")
}

// Complete checks the arguments and parses the flags.
func (o *Options) Complete(args []string) (err error) {
	if args, err = cli.TakePlace(args, &o.file, &o.Location); err != nil {
		return err
	}
	if len(o.Endpoints) > 0 && o.archiveEtcd == "" && o.file == "" && (o.Location != "" || o.Getenv(cli.ArchiveEnv) != "") {
		o.archiveEtcd, o.Name = o.Name, "" // the addresses choose the etcd, so --etcd only names it in the archive
		if at := slices.Index(o.HintFlags.Cluster, "--etcd"); at >= 0 {
			o.HintFlags.Cluster = slices.Delete(o.HintFlags.Cluster, at, at+2)
		}
	}
	if err := o.Target.Complete(args); err != nil {
		return err
	}
	if o.QuotaShare, err = input.ParseShare(o.AbortAtQuota); err != nil {
		return cli.RunThis(cli.Usagef("--abort-at-quota %w", err), rerun.Set("--abort-at-quota", rerun.Percent))
	}
	if err := o.Heartbeat.Complete(o.Getenv); err != nil {
		return err
	}
	if err := o.completeArchive(); err != nil {
		return err
	}
	if o.toStdout() && o.Format.Structured() {
		return cli.RunThis(cli.Usagef("-f - and -o %s both write to standard output: write the snapshot to a file", o.Output), rerun.Set("--file", rerun.File))
	}
	if o.toStdout() && !o.Heartbeat.Address.IsZero() {
		return o.Heartbeat.refuseForPipe()
	}
	if o.toStdout() && render.Detect(o.Out, o.Getenv, o.Colors).TTY {
		return cli.RunThis(cli.Usagef("-f - would write the database to this terminal: write it to a file"), rerun.Set("--file", rerun.File))
	}
	return nil
}

func (o *Options) toStdout() bool { return o.file == "-" }

func (o *Options) run(ctx context.Context) (err error) {
	if o.ThroughAPI {
		return o.RunRecording(ctx, func(*daemon.Single, string) {})
	}
	c, err := o.ConnectOne(ctx)
	if o.WhyNoEtcd(err, false) != "" {
		return cli.WithLastHint(err, command.Textf("record its objects instead, for undo: %s",
			rerun.Set("--archive", rerun.Location).Set("--recipient", rerun.Key).Add("--through-api").Without("--file", o.file, "--no-encryption")))
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	for _, note := range c.Notes {
		o.Warn(warning.Note(warning.State, "%s", note))
	}
	sources, err := backupSources(c)
	if err != nil {
		return err
	}
	if o.from, err = resolveFrom(ctx, c, o.from, o.Timeout); err != nil {
		return err
	}
	if err := o.checkClusterUID(ctx, c, sources); err != nil {
		return err
	}
	if o.toArchive() {
		return o.runArchive(ctx, c, sources)
	}
	return o.runFile(ctx, c, sources)
}

// explainBackup returns the missing permission if that is why no member provided a snapshot. A full disk is
// still reported as the cause, even if an earlier request was refused.
func explainBackup(ctx context.Context, c *connect.Cluster, err error) error {
	if errors.Is(err, etcd.ErrApart) && c.Node != nil && !c.Node.Remote {
		return command.WithHint(err, "back up only the data of this node: %s", rerun.Set("--from", rerun.From(&c.Members[0].Name)))
	}
	if !errors.Is(err, backup.ErrNoMember) {
		return err
	}
	if c.Node != nil {
		hints := cli.HintsOfMembers(err)
		if hints == nil && c.Distro != "kubeadm" {
			hints = hint.Texts("find out why etcd does not run: %s", hint.SeeStatus)
		} else if hints == nil {
			hints = hint.Texts("find out why etcd does not run: crictl logs $(crictl ps -a --name etcd -q | head -1)")
		}
		err = command.WithHints(err, hints...)
	}
	return cmp.Or(c.Refused(ctx), damagedSource(err))
}

// damagedSource adds a hint to the error for a snapshot that is complete but damaged. The hints for restore
// would be about an existing file.
func damagedSource(err error) error {
	if !errors.Is(err, snapshot.ErrDamaged) && !errors.Is(err, snapshot.ErrNotSnapshot) {
		return err
	}
	return command.WithHint(err, "nothing was saved, because this member's database is damaged. Back up another member: %s; their names: %s", hint.FromMember,
		hint.SeeMembers)
}

// backupSources returns the members that could be opened, or an error if there are none.
func backupSources(c *connect.Cluster) (sources []etcd.Source, err error) {
	for _, m := range c.Members {
		if m.Err == nil {
			sources = append(sources, m.Source)
		}
	}
	if len(sources) > 0 {
		return sources, nil
	}
	var errs []error
	for _, failure := range unreached(c) {
		errs = append(errs, failure)
	}
	return nil, fmt.Errorf("no member can be reached: %w", errors.Join(errs...))
}

// unreached returns the members that could not be opened.
func unreached(c *connect.Cluster) (failures []backup.Failure) {
	for _, m := range c.Members {
		if m.Err != nil {
			failures = append(failures, backup.Failure{Member: m.Name, Err: m.Err})
		}
	}
	return failures
}

// snapshotOptions returns the options for reading a snapshot, whatever it is written to.
func (o *Options) snapshotOptions(c *connect.Cluster) backup.Options {
	return backup.Options{From: o.from, Unreached: unreached(c), AbortAtQuota: o.QuotaShare, Timeout: o.Timeout}
}

// snapshotProgress returns the func that shows the events of a snapshot. then is the step after its last byte.
func (o *Options) snapshotProgress(then string) func(backup.Event) {
	current := ""
	begin := func(step string) {
		if step != current {
			o.Stepf("%s", step)
		}
		current = step
	}
	return func(e backup.Event) {
		switch {
		case e.Retry != nil:
			o.Noticef("%s: %v; trying another member from the start", e.Source, e.Retry)
		case e.Note != "":
			o.Noticef("%s", e.Note)
		case e.Total > 0 && e.Bytes >= e.Total:
			begin(then)
		default:
			begin("reading from " + e.Source)
			o.Transferred(e.Bytes, e.Total)
		}
	}
}

// saved is the result of a backup into a file.
type saved struct {
	*backup.Report
	Encrypted bool           `json:"encrypted,omitempty"`
	Pruned    *backup.Pruned `json:"pruned,omitempty"`
	Lacks     *filesToSave   `json:"lacksNodeFiles,omitempty"`
}

// print shows the report, on stderr if the snapshot goes to stdout.
func (o *Options) print(report saved, next command.Command) error {
	s := *o.Session
	if o.toStdout() {
		s.Out = o.ErrOut
	}
	return s.Print(render.Object{Kind: "Backup", Name: filepath.Base(report.Path), Value: report}, func(s *render.Screen) { viewBackup(s, report, next) })
}
