package cmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tmpfile"
)

// restoreSource is what is restored: a snapshot file, or a snapshot that was built from an archive or from an
// earlier revision.
type restoreSource struct {
	snapshot *snapshot.File // nil for a dry run of an archive
	label    string         // shown instead of the path of a temporary file
	scratch  *os.File       // unnamed temporary file, or nil
	archive  *archiveSource
	made     *made
	salvaged *restore.Salvaged
	loss     *restore.LossReport
}

// addSource adds the flags that choose what is restored.
func (o *restoreOptions) addSource(flags *pflag.FlagSet) {
	flags.StringVarP(&o.fromFile, "from-file", "f", "", "snapshot `FILE` to restore from")
	flags.StringVar(&o.fromDataDir, "from-data-dir", "", "data `DIR` of a stopped member to restore from")
	o.addReader(flags)
	o.addMoment(flags)
}

func (o *restoreOptions) hasSource() bool {
	return o.fromFile != "" || o.location != "" || o.fromDataDir != ""
}

// completeSource checks the flags and the argument that choose the source.
func (o *restoreOptions) completeSource(args []string) error {
	if len(args) > 0 && !isLocation(args[0]) && !isFile(args[0]) {
		args[0] = "./" + args[0] // the argument can only be a file
	}
	if _, err := takePlace(args, &o.fromFile, &o.location); err != nil {
		return err
	}
	given := o.location != ""
	if len(o.trusted) > 0 && (o.fromFile != "" || o.fromDataDir != "") {
		return againWithout(usagef("leave out --trusted-writer: only archives are signed, not snapshot files and data directories"), "--trusted-writer")
	}
	if o.fromFile == "" {
		if o.given() > 0 || given {
			o.take(o.getenv)
		}
	}
	switch {
	case o.fromDataDir != "" && (o.fromFile != "" || given):
		return againWithout(usagef("--from-data-dir, --from-file and --archive can't be combined: keep only one of them"), "--from-data-dir")
	case o.fromDataDir != "" && (o.latest || o.toTime != ""):
		return usagef("--latest and --to-time work only with --archive; for a data directory, use --to-revision").hint("run this: %s", toRevision)
	case o.fromDataDir != "":
		o.location = ""
		return nil
	case o.fromFile != "" && given:
		return againWithout(usagef("--from-file and --archive can't be combined: keep only one of them"), "--from-file", o.fromFile)
	case o.fromFile != "" && (o.latest || o.toTime != ""):
		return usagef("--latest and --to-time work only with --archive; for a snapshot file, use --to-revision").hint("run this: %s", toRevision)
	case o.fromFile == "" && o.location == "" && o.given() > 0:
		return again(usagef("the backup to restore is missing: add --archive LOCATION, or --from-file FILE with --to-revision"), "--archive", "s3://BUCKET/PREFIX")
	case o.location != "" && o.fromFile == "":
		return o.completeMoment(o.now())
	}
	return nil
}

// open builds the snapshot to restore. With --dry-run, an archive is only planned.
func (o *restoreOptions) open(ctx context.Context) (_ *restoreSource, err error) {
	s := &restoreSource{}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.done())
		}
	}()
	if o.fromFile != "" && o.toRevision == 0 {
		s.snapshot, err = snapshot.Open(ctx, o.fromFile)
		return s, err
	}
	target := o.outDir + o.dataDir // one of them is empty
	if o.fromFile != "" {
		return s, o.rewind(ctx, s, target)
	}
	if o.fromDataDir != "" {
		return s, o.salvage(ctx, s, target)
	}
	etcdName := o.name
	if s.archive, err = o.openSource(ctx, o.session, etcdName, o.when); err != nil {
		return s, err
	}
	if s.loss, err = s.archive.loss(ctx); err != nil {
		if ctx.Err() != nil {
			return s, err
		}
		// Damage after the restore point does not prevent the restore.
		o.notice("warning: can't list the changes that the restore undoes: %v; the restore itself goes on", err)
		err = nil
	}
	if o.dryRun {
		return s, nil
	}
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return s, fmt.Errorf("make the target's folder: %w", err)
	}
	if err := s.makeScratch(target); err != nil {
		return s, err
	}
	if s.made, err = s.archive.write(ctx, s.scratch, func(step string) { o.notice("%s", step) }); err != nil {
		return s, err
	}
	s.label = fmt.Sprintf("%s, revision %d", s.archive.archive.Location(), s.made.Moment.Revision)
	s.snapshot, err = snapshot.OpenFile(ctx, s.scratch, "")
	return s, err
}

// makeScratch creates an unnamed file on the target's disk.
func (s *restoreSource) makeScratch(target string) (err error) {
	if s.scratch, err = tmpfile.Create(filepath.Dir(target)); err != nil {
		return fmt.Errorf("make a scratch file: %w", err)
	}
	return nil
}

// rewind builds an earlier revision from a snapshot file.
func (o *restoreOptions) rewind(ctx context.Context, s *restoreSource, target string) error {
	whole, err := snapshot.Open(ctx, o.fromFile)
	if err != nil {
		return err
	}
	if o.toRevision > whole.Contents.Revision {
		return fmt.Errorf("%w: %s ends at revision %d", restore.ErrNotCaptured, o.fromFile, whole.Contents.Revision)
	}
	if err := s.makeScratch(target); err != nil {
		return err
	}
	moment, err := restore.SnapshotAt(ctx, whole, o.toRevision, nothingMore, s.scratch)
	if err != nil {
		return err
	}
	s.made = &made{Moment: moment, Proof: &restore.Proof{Reason: "a snapshot file contains none"}}
	s.label = fmt.Sprintf("%s, revision %d", o.fromFile, o.toRevision)
	s.snapshot, err = snapshot.OpenFile(ctx, s.scratch, "")
	return err
}

// salvage builds a snapshot from a surviving data directory. Its file has a name while etcd's own code writes it.
func (o *restoreOptions) salvage(ctx context.Context, s *restoreSource, target string) error {
	path, err := scratchBeside(target)
	if err != nil {
		return err
	}
	if s.salvaged, err = restore.Salvage(ctx, o.fromDataDir, o.toRevision, path); err != nil {
		return err
	}
	if s.scratch, err = tmpfile.Unlink(path); err != nil {
		return err
	}
	s.label = fmt.Sprintf("%s, revision %d", o.fromDataDir, s.salvaged.Revision)
	s.snapshot, err = snapshot.OpenFile(ctx, s.scratch, "")
	return err
}

// highest returns the highest revision of all timelines in the archive.
func (s *restoreSource) highest() int64 {
	if s.archive == nil {
		return 0
	}
	return s.archive.highest
}

// newest returns the last revision of the archive's timeline, or 0 without an archive.
func (s *restoreSource) newest() int64 {
	if s.archive == nil {
		return 0
	}
	return int64(s.archive.plan.Newest)
}

// done removes the temporary files.
func (s *restoreSource) done() (err error) {
	if s.scratch != nil {
		err = tmpfile.Close(s.scratch)
	}
	if s.archive != nil {
		err = errors.Join(err, s.archive.close())
	}
	return err
}

// archivePlan is the output of --dry-run for an archive.
type archivePlan struct {
	Archive  string    `json:"archive"`
	Timeline string    `json:"timeline"`
	Revision int64     `json:"revision"`
	Base     int64     `json:"base"`
	Segments int       `json:"segments"`
	Bytes    int64     `json:"bytes"`
	Newest   int64     `json:"newestRevision"`
	Until    time.Time `json:"newestTime"`

	Undone *restore.LossReport `json:"undone"`
}

func (o *restoreOptions) printArchivePlan(s *restoreSource) error {
	p := s.archive.plan
	if o.format.Structured() {
		return o.format.Print(o.Out, render.Object{Kind: "ArchiveRestorePlan", Name: string(p.Timeline.ID), Value: archivePlan{
			s.archive.archive.Location(), string(p.Timeline.ID), int64(p.Revision), int64(p.Chain.Base.Info.Last), len(p.Chain.Segments),
			p.Bytes, int64(p.Newest), p.NewestTime, s.loss,
		}})
	}
	screen := o.screen()
	screen.Line(render.Cell{Text: fmt.Sprintf("plan: restore revision %d", p.Revision), Tone: render.Strong})
	viewMoment(screen, s.archive, o.now())
	viewLoss(screen, s.loss, p.Revision, p.Newest)
	screen.Line(render.Cell{Text: "nothing was written; run the command again without --dry-run to do it", Tone: render.Dim})
	return screen.Flush()
}

// nothingMore returns no changes: a snapshot file has nothing after its own revision.
func nothingMore() (segment.Record, error) { return nil, io.EOF }
