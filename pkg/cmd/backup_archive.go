package cmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// minEvery is the shortest time between full backups, because each of them reads the whole database.
const minEvery = 5 * time.Minute

// archiving holds the flags for a backup into an archive.
type archiving struct {
	archiveFlags
	follow      bool
	writes      bool // this process takes the backups, and doesn't make a manifest for another one
	dryRun      bool
	every       time.Duration
	flush       time.Duration
	spoolMax    string
	rate        string
	metrics     string
	uid         string
	archiveEtcd string
	keep        keepFlags

	spoolBytes, rateBytes int64
	writer                store.Keys
}

// toArchive reports whether the backup goes into an archive.
func (o *backupOptions) toArchive() bool { return o.file == "" && o.location != "" }

// completeArchive checks the flags for an archive.
func (o *backupOptions) completeArchive() (err error) {
	given, signs := o.location != "", o.signKey != ""
	if o.file == "" {
		o.take(o.getenv)
	}
	switch {
	case given && o.file != "":
		return againWithout(usagef("-f and --archive can't be combined: use -f for a single snapshot, --archive for an archive"), "--file", o.file)
	case o.dryRun && o.location == "":
		return againWithout(usagef("--dry-run works only with --archive: leave out --dry-run"), "--dry-run")
	case o.follow && o.location == "":
		return o.intoArchive(usagef("--follow works only with an archive: add --archive LOCATION"))
	case signs && !o.toArchive():
		return o.intoArchive(usagef("--sign-key works only with an archive: add --archive LOCATION"))
	case !o.toArchive():
		return nil
	}
	if o.follow {
		if err := o.linesOnly("--follow"); err != nil {
			return err
		}
	}
	if err := o.completeSchedule(); err != nil {
		return err
	}
	if o.dryRun {
		return nil
	}
	if o.follow && o.keep.rules.IsZero() && !o.keep.all {
		return usagef("--follow adds a full backup every %s, so it needs a retention rule", o.every).hint(
			"run this, or use --keep-all to delete nothing: %s", rerun.Set("--keep-within", rerun.Retention).Set("--keep-daily", rerun.Number))
	}
	o.writer, err = o.writerKeys(o.archiveFlags)
	return err
}

// completeSchedule checks how often and how fast backups are taken, and which are kept.
func (o *backupOptions) completeSchedule() (err error) {
	switch {
	case o.every < minEvery:
		return runThis(usagef("--every %s is too short, because a full backup reads the whole database; use at least %s", o.every, minEvery), rerun.Set("--every", rerun.Duration))
	case o.flush < time.Second:
		return runThis(usagef("--flush %s is too short: use at least 1s", o.flush), rerun.Set("--flush", rerun.Duration))
	}
	if o.spoolBytes, err = parseBytes(o.spoolMax); err != nil {
		return runThis(usagef("--spool-max: %w", err), rerun.Set("--spool-max", rerun.Size))
	}
	if o.rateBytes, err = parseBytes(o.rate); err != nil {
		return runThis(usagef("--rate: %w", err), rerun.Set("--rate", rerun.Size))
	}
	if o.writes {
		return o.keep.completeRunning(o.session)
	}
	return o.keep.complete()
}

// intoArchive adds to err the command line that backs up into an archive.
func (o *backupOptions) intoArchive(m mistake) error {
	return m.hint("run this: %s", rerun.Set("--archive", rerun.Location).Without("--file", o.file))
}

// parseBytes reads "1GiB", "500MB", "4096".
func parseBytes(text string) (int64, error) {
	number := strings.TrimRight(strings.TrimSuffix(strings.TrimSpace(text), "B"), "KMGTikmgt")
	unit := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(text), number))
	factor, ok := map[string]float64{
		"": 1, "B": 1, "K": 1e3, "KB": 1e3, "M": 1e6, "MB": 1e6, "G": 1e9, "GB": 1e9, "T": 1e12, "TB": 1e12,
		"Ki": 1 << 10, "KiB": 1 << 10, "Mi": 1 << 20, "MiB": 1 << 20, "Gi": 1 << 30, "GiB": 1 << 30, "Ti": 1 << 40, "TiB": 1 << 40,
	}[unit]
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || !ok || !(value >= 0 && value*factor < math.MaxInt64) {
		return 0, fmt.Errorf("%q is not a size such as 1GiB", text)
	}
	return int64(value * factor), nil
}

// runArchive takes one full backup, or follows all changes.
func (o *backupOptions) runArchive(ctx context.Context, c *connect.Cluster, sources []etcd.Source) (err error) {
	if o.dryRun {
		return o.outlook(ctx, c, sources)
	}
	options, closeArchive, err := o.archiveOptions(ctx, c, sources)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeArchive()) }()
	if o.follow {
		return o.followInto(ctx, options)
	}
	progress := render.NewProgress(o.ErrOut, render.Detect(o.ErrOut, o.getenv, o.colors), "base")
	defer progress.Done()
	options.OnNotice = func(n backup.Notice) {
		switch {
		case n.Progress != nil:
			showBackupEvent(progress, *n.Progress)
		case n.Timeline != nil:
			progress.Say(timelineText(n.Timeline))
		case n.Warning != "":
			progress.Say("warning: " + n.Warning)
		}
	}
	notice, err := backup.TakeBase(ctx, options)
	if err != nil {
		return explainBackup(ctx, c, err)
	}
	progress.Done()
	return o.printBase(options.Archive, notice)
}

// archiveOptions opens the archive and returns the options for the backup.
func (o *backupOptions) archiveOptions(ctx context.Context, c *connect.Cluster, sources []etcd.Source) (backup.ArchiveOptions, func() error, error) {
	id, uid, err := o.archiveIdentity(ctx, c.Name, c.Kubernetes)
	if err != nil {
		return backup.ArchiveOptions{}, nil, err
	}
	bucket, err := source.CreateBucket(ctx, o.sourceSpec(o.archiveFlags, ""))
	if err != nil {
		return backup.ArchiveOptions{}, nil, err
	}
	archive, err := store.NewArchive(bucket, id, o.writer)
	if err != nil {
		return backup.ArchiveOptions{}, nil, errors.Join(badArchiveName(err), bucket.Close())
	}
	dir, err := source.ScratchDir(o.scratchDir)
	if err != nil {
		return backup.ArchiveOptions{}, nil, errors.Join(err, bucket.Close())
	}
	o.notice("backing up to archive %s in %s", id, bucket)
	return backup.ArchiveOptions{
		Archive: archive, Sources: sources, KubeSystemUID: uid, Every: o.every, Flush: o.flush,
		ScratchDir: dir, SpoolMax: o.spoolBytes, Rate: o.rateBytes,
		Snapshot: o.snapshotOptions(c),
		Now:      o.now, Random: rand.Uint32,
	}, bucket.Close, nil
}

// archiveIdentity returns the archive's name, and the UID that identifies the Kubernetes cluster.
func (o *backupOptions) archiveIdentity(ctx context.Context, etcdName string, k *connect.Kubernetes) (store.ArchiveID, string, error) {
	id := store.ArchiveID{Name: o.archiveName, Etcd: etcdName}
	if len(o.urls) > 0 {
		id.Etcd = "main"
	}
	if o.archiveEtcd != "" {
		id.Etcd = o.archiveEtcd
	}
	if len(o.urls) > 0 || o.onNode {
		if id.Name == "" {
			return id, "", runThis(usagef("--archive-name is missing: without Kubernetes, the cluster's name is unknown"), rerun.Set("--archive-name", rerun.ArchiveName))
		}
		return id, o.uid, nil
	}
	uid, err := k.UID(ctx)
	switch {
	case err != nil && id.Name == "":
		return id, "", withHint(fmt.Errorf("read the namespace kube-system, whose UID tells clusters apart: %w", err), "choose a name for the archive: %s", rerun.Set("--archive-name", rerun.ArchiveName))
	case err != nil:
		o.notice("note: the namespace kube-system can't be read, so only etcd's own IDs identify this cluster; nothing to do")
		return id, "", nil
	case id.Name == "":
		id.Name = archiveFolder(kubeClusterName(o.session), uid)
	}
	return id, uid, nil
}

// kubeClusterName returns the cluster's name in the kubeconfig.
func kubeClusterName(s *session) string {
	if name := *s.kube.ClusterName; name != "" {
		return name
	}
	raw, err := s.kube.ToRawKubeConfigLoader().RawConfig()
	if err != nil {
		return "cluster"
	}
	name := *s.kube.Context
	if name == "" {
		name = raw.CurrentContext
	}
	if context := raw.Contexts[name]; context != nil {
		return context.Cluster
	}
	return "cluster"
}

func archiveFolder(cluster, uid string) string {
	safe := strings.Trim(safeName(cluster), "-._")
	if safe == "" {
		safe = "cluster"
	}
	return safe[:min(len(safe), 100)] + "-" + uid[:min(len(uid), 8)]
}

func (o *backupOptions) printBase(a *store.Archive, b *backup.BaseNotice) error {
	if o.format.Structured() {
		return o.format.Print(o.Out, render.Object{Kind: "ArchiveBase", Name: b.Mark.Revision.String(), Value: b})
	}
	s := o.screen()
	verdict := s.State("ok", render.Good)
	if len(b.Warnings) > 0 {
		verdict = s.State("warning", render.Warn)
	}
	s.Say(2, verdict, render.Cell{Text: ": base in " + a.Location(), Tone: render.Strong})
	for _, warning := range b.Warnings {
		fact(s, "warning", "%s", warning)
	}
	fact(s, "revision", "%d; every one from %d on can be restored", b.Info.Last, max(b.Info.Floor, 1))
	fact(s, "keys", "%d, %d leases", b.Info.Keys, b.Info.Leases)
	fact(s, "size", "%s, stored as %s", render.Bytes(b.Info.Size), render.Bytes(b.Info.StoredSize))
	fact(s, "member", "%s, etcd %s", b.Info.Member, dash(b.Info.ServerVersion))
	fact(s, "timeline", "%s", b.Timeline)
	fact(s, "took", "%s", render.Duration(b.Info.Finished.Sub(b.Info.Started)))
	s.Line()
	s.Line(render.Cell{Text: "next: "}, render.Cell{Text: seeBackups.With(o.hintFlags), Tone: render.Strong})
	return s.Flush()
}
