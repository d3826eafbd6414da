package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// MinEvery is the shortest time between full backups, because each of them reads the whole database.
const MinEvery = 5 * time.Minute

// archiving holds the flags for a backup into an archive.
type archiving struct {
	cli.ArchiveFlags
	Follow      bool
	writes      bool // this process takes the backups, and doesn't make a manifest for another one
	InPod       bool // it is an agent
	DryRun      bool
	Every       time.Duration
	Flush       time.Duration
	SpoolMax    string
	Rate        string
	Metrics     string
	uid         string
	archiveEtcd string
	Keep        keepFlags
	recordFlags

	SpoolBytes, RateBytes int64
	Writer                store.Keys
	Record                store.Settings // zero for tail, which has no rules
}

// toArchive reports whether the backup goes into an archive.
func (o *Options) toArchive() bool { return o.file == "" && o.Location != "" }

// completeArchive checks the flags for an archive.
func (o *Options) completeArchive() (err error) {
	given := o.Location != ""
	if o.file == "" && (given || o.Getenv(cli.ArchiveEnv) != "") {
		o.Take(o.Getenv)
	}
	switch {
	case given && o.file != "":
		return cli.AgainWithout(cli.Usagef("-f and --archive can't be combined: use -f for a single snapshot, --archive for an archive"), "--file", o.file)
	case o.Given("cluster-uid") && o.uid == "" && !o.InPod:
		return cli.Usagef("--cluster-uid is empty, so any cluster would be accepted").Hint(
			"pass the UID of the namespace kube-system; or back up any cluster: %s", rerun.Without("--cluster-uid"))
	}
	if err := o.checkRecording(); err != nil {
		return err
	}
	if !o.toArchive() {
		return o.completeFile()
	}
	if _, err := store.ParseWritable(o.Location); err != nil {
		return err
	}
	if o.Follow {
		if err := o.LinesOnly("--follow"); err != nil {
			return err
		}
	}
	if err := o.CompleteSchedule(); err != nil {
		return err
	}
	if o.Follow && o.Keep.Rules.IsZero() && !o.Keep.All {
		return cli.Usagef("--follow adds a full backup every %s, so it needs a retention rule", o.Every).Hint(
			"run this, or use --keep-all to delete nothing: %s", rerun.Set("--keep-within", rerun.Retention).Set("--keep-daily", rerun.Number))
	}
	o.Writer, err = o.WriterKeys(o.ArchiveFlags, o.AskPassphrase)
	if err == nil {
		o.Record, err = o.Settings(o.Writer)
	}
	return err
}

// CompleteSchedule checks how often and how fast backups are taken, and which are kept.
func (o *Options) CompleteSchedule() (err error) {
	switch {
	case o.Every < MinEvery:
		return cli.RunThis(cli.Usagef("--every %s is too short, because a full backup reads the whole database; use at least %s", o.Every, MinEvery), rerun.Set("--every", rerun.Duration))
	case o.Flush < time.Second:
		return cli.RunThis(cli.Usagef("--flush %s is too short: use at least 1s", o.Flush), rerun.Set("--flush", rerun.Duration))
	}
	if o.SpoolBytes, err = input.ParseBytes(o.SpoolMax); err != nil {
		return cli.RunThis(cli.Usagef("--spool-max: %w", err), rerun.Set("--spool-max", rerun.Size))
	}
	if err := o.completeRate(); err != nil {
		return err
	}
	if o.writes {
		return o.Keep.completeRunning(o.Session)
	}
	return o.Keep.complete()
}

func (o *Options) completeRate() (err error) {
	o.RateBytes, err = input.ParseSpeed(o.Rate)
	if err != nil {
		return cli.RunThis(cli.Usagef("--rate: %w", err), rerun.Set("--rate", rerun.Size))
	}
	return nil
}

// runArchive takes one full backup, or follows all changes.
func (o *Options) runArchive(ctx context.Context, c *connect.Cluster, sources []etcd.Source) (err error) {
	if o.DryRun {
		if err := o.rehearse(ctx, c, sources); err != nil {
			return err
		}
		return o.outlook(ctx, c, sources)
	}
	options, bucket, err := o.CreateArchive(ctx, c.Name, c.Kubernetes)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, bucket.Close()) }()
	options.Sources, options.Snapshot = sources, o.snapshotOptions(c)
	if o.Follow {
		return o.followInto(ctx, c, options, nil)
	}
	return o.addBase(ctx, c, options, bucket)
}

// addBase takes one full backup. c is nil for a recording.
func (o *Options) addBase(ctx context.Context, c *connect.Cluster, options backup.ArchiveOptions, bucket *store.Bucket) error {
	o.Detailf("backing up to archive %s in %s", options.Archive.ID(), command.Quote(bucket.String()))
	if c == nil {
		o.Stepf("listing all objects")
	} else {
		o.Stepf("choosing a member for the snapshot")
	}
	defer o.EndStep()
	progress := o.snapshotProgress("storing and checking the backup")
	var review backup.Review
	options.OnNotice = func(n backup.Notice) {
		switch {
		case n.Review != nil:
			review = *n.Review
		case n.Progress != nil:
			progress(*n.Progress)
		case n.Inherited != nil:
			o.Noticef("%s", inheritedText(n.Inherited))
		case n.Timeline != nil && isBreak(n.Timeline):
			o.Noticef("%s", timelineText(n.Timeline))
		case n.Timeline != nil:
			o.Detailf("%s", timelineText(n.Timeline))
		case !n.Warning.IsZero():
			o.Heed(n.Warning)
			o.Noticef("%s", warning.AdvisoryLine(warning.Relayed, "%s", n.Warning))
		}
	}
	notice, deleted, err := backup.TakeBaseAndPrune(ctx, options, o.Keep.Rules)
	if err != nil {
		return explainBackup(ctx, c, err)
	}
	o.EndStep()
	warnings, err := o.finishPruning(deleted)
	notice.Warnings = slices.Concat(notice.Warnings, warnings, o.warnOfArchive(review))
	result := savedBase{BaseNotice: notice, Pruned: deleted, Lacks: o.filesNotIn(ctx, c, options.Archive, notice.Info.Member), plain: !o.Writer.Encrypts()}
	object := render.Object{Kind: "ArchiveBase", Name: notice.Mark.Revision.String(), Value: result}
	err = errors.Join(o.Print(object, func(s *render.Screen) { viewBase(s, options.Archive.Location(), result) }), err)
	return o.callAfter(ctx, notice.Doubtful, err)
}

// warnOfArchive returns the findings about the archive as warnings of a backup. It prints them too, because a job's standard output
// is often discarded. A doubtful backup has its own warning.
func (o *Options) warnOfArchive(review backup.Review) (warnings []warning.Warning) {
	review.Listing.Doubtful = false
	for _, f := range review.Verdict().Findings {
		text := command.Textf("%s", f.Text)
		if len(warnings) == 0 && !f.Fix.IsZero() {
			text = command.Textf("%s; %s", f.Text, f.Fix)
		}
		if f.Minor {
			o.Warn(warning.Advisory(warning.State, "%s", text))
			warnings = append(warnings, warning.Advisory(warning.State, "%s", f.Text))
			continue
		}
		o.Warn(warning.Shortfall("%s", text))
		warnings = append(warnings, warning.Shortfall("the backup is stored, but its archive is not in order (%s)", cli.VerdictWord(f.Code)))
	}
	return warnings
}

// savedBase is the result of one backup into an archive.
type savedBase struct {
	*backup.BaseNotice
	Pruned *backup.Pruned `json:"pruned,omitempty"`
	Lacks  *filesToSave   `json:"lacksNodeFiles,omitempty"`

	plain bool // it is not encrypted
}

// CreateArchive opens the archive to write to, and returns the options for the backup, without the members. The caller
// closes the bucket.
func (o *Options) CreateArchive(ctx context.Context, etcdName string, k *connect.Kubernetes) (backup.ArchiveOptions, *store.Bucket, error) {
	id, uid, err := o.ArchiveIdentity(ctx, etcdName, k)
	if err != nil {
		return backup.ArchiveOptions{}, nil, err
	}
	return o.createArchive(ctx, id, uid)
}

func (o *Options) createArchive(ctx context.Context, id store.ArchiveID, uid string) (backup.ArchiveOptions, *store.Bucket, error) {
	dir, err := o.checkPlaces(id)
	if err != nil {
		return backup.ArchiveOptions{}, nil, err
	}
	bucket, err := source.CreateBucket(ctx, o.SourceSpec(o.ArchiveFlags, ""))
	if err != nil {
		return backup.ArchiveOptions{}, nil, err
	}
	archive, err := store.NewArchive(bucket, id, o.Writer)
	if err != nil {
		return backup.ArchiveOptions{}, nil, errors.Join(cli.BadArchiveName(err), bucket.Close())
	}
	if folder, isFolder := o.localFolder(id, dir); isFolder {
		_ = folder.Remember() // the backup reports a folder that it can't write to
	}
	return backup.ArchiveOptions{
		Archive: archive, Settings: o.Record, KubeSystemUID: uid, Every: o.Every, Flush: o.Flush,
		ScratchDir: dir, MemoryDir: o.memoryDir(dir), SpoolMax: o.SpoolBytes, Rate: o.RateBytes,
		Snapshot: backup.Options{AbortAtQuota: o.QuotaShare, Timeout: o.Timeout},
		Now:      o.Now, Random: rand.Uint32,
	}, bucket, nil
}

// memoryDir returns the folder for the copy of the archive's inventory. In an agent's pod, only the folder of the waiting changes is
// on the node, and outlasts the pod.
func (o *Options) memoryDir(scratch string) string {
	onNode := filepath.Join(scratch, backup.WaitingDir)
	if _, err := os.Stat(onNode); o.InPod && err == nil {
		return onNode
	}
	return scratch
}

// checkArchive checks what can be checked without a write to the archive. It returns the results of ArchiveIdentity, and the
// folder for temporary files.
func (o *Options) checkArchive(ctx context.Context, etcdName string, k *connect.Kubernetes) (id store.ArchiveID, uid, scratch string, err error) {
	id, uid, err = o.ArchiveIdentity(ctx, etcdName, k)
	if err != nil {
		return id, "", "", err
	}
	scratch, err = o.checkPlaces(id)
	return id, uid, scratch, err
}

// checkPlaces checks the archive's name and the local folders, and returns the one for temporary files.
func (o *Options) checkPlaces(id store.ArchiveID) (scratch string, err error) {
	scratch, err = source.ScratchDir(o.ScratchDir)
	if err != nil {
		return "", err
	}
	if _, err := source.ReadCA(o.CAFile); err != nil {
		return "", err
	}
	if err := id.Validate(); err != nil {
		return "", cli.BadArchiveName(err)
	}
	if folder, isFolder := o.localFolder(id, scratch); isFolder {
		if err := cli.CheckMounted(folder); err != nil {
			return "", err
		}
	}
	return scratch, nil
}

// localFolder returns where the archive is on this machine, if it is in a folder.
func (o *Options) localFolder(id store.ArchiveID, scratch string) (backup.CheckMounted, bool) {
	place, err := store.ParseLocation(o.Location)
	if err != nil || place.Folder() == "" {
		return backup.CheckMounted{}, false
	}
	dir, err := filepath.Abs(filepath.Join(place.Folder(), id.Name, id.Etcd))
	return backup.CheckMounted{Archive: dir, Scratch: scratch, InPod: o.InPod, Root: os.DirFS("/")}, err == nil
}

// ArchiveIdentity returns the archive's name, and the UID that identifies the Kubernetes cluster.
func (o *Options) ArchiveIdentity(ctx context.Context, etcdName string, k *connect.Kubernetes) (store.ArchiveID, string, error) {
	id := store.ArchiveID{Name: o.ArchiveName, Etcd: etcdName}
	if len(o.URLs) > 0 {
		id.Etcd = "main"
	}
	if o.archiveEtcd != "" {
		id.Etcd = o.archiveEtcd
	}
	if len(o.URLs) > 0 || o.OnNode {
		if id.Name == "" {
			return id, "", cli.RunThis(cli.Usagef("--archive-name is missing: without Kubernetes, the cluster's name is unknown"), rerun.Set("--archive-name", rerun.ArchiveName))
		}
		return id, o.uid, nil
	}
	uid, err := k.UID(ctx)
	switch {
	case err != nil && id.Name == "":
		return id, "", command.WithHint(fmt.Errorf("read the namespace kube-system, whose UID tells clusters apart: %w", err),
			"choose a name for the archive: %s", rerun.Set("--archive-name", rerun.ArchiveName))
	case err != nil:
		o.Warn(warning.Note(warning.Detour, "the namespace kube-system can't be read, so only etcd's own IDs identify this cluster; nothing to do"))
		return id, o.uid, nil
	case id.Name == "":
		id.Name = archiveFolder(kubeClusterName(o.Session), uid)
	}
	return id, uid, nil
}

// kubeClusterName returns the cluster's name in the kubeconfig.
func kubeClusterName(s *cli.Session) string {
	if name := *s.Kube.ClusterName; name != "" {
		return name
	}
	raw, err := s.Kube.ToRawKubeConfigLoader().RawConfig()
	if err != nil {
		return "cluster"
	}
	if context := raw.Contexts[s.ContextName()]; context != nil {
		return context.Cluster
	}
	return "cluster"
}

func archiveFolder(cluster, uid string) string {
	safe := cmp.Or(strings.Trim(backup.SafeName(cluster), "-._"), "cluster")
	return safe[:min(len(safe), 100)] + "-" + uid[:min(len(uid), 8)]
}
