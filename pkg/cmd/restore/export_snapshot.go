package restore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// exportedSnapshot is the result of export --from-file.
type exportedSnapshot struct {
	From      string            `json:"from"`
	Revision  int64             `json:"revision"`
	RaisedTo  int64             `json:"raisedTo,omitempty"`
	Encrypted bool              `json:"encrypted,omitempty"`
	Warnings  []warning.Warning `json:"warnings,omitempty"`
}

// exportSnapshot writes a state of another snapshot, which may be packed, or be one that k3s or RKE2 has.
func (o *exportOptions) exportSnapshot(ctx context.Context, moment source.Moment) (err error) {
	if o.Location != "" {
		return cli.AgainWithout(cli.Usagef("--from-file and --archive can't be combined: keep only one of them"), "--archive")
	}
	if _, err := os.Lstat(o.file); err == nil {
		return fmt.Errorf("%s: %w", o.file, os.ErrExist)
	}
	spec, err := o.FileSpec(o.ArchiveFlags, "", o.fromFile, "")
	if err != nil {
		return err
	}
	spec.WrongChecksum, spec.DamagedData = o.wrongChecksum, o.damagedData
	dir, err := o.plainDir()
	if err != nil {
		return err
	}
	o.Stepf("reading and checking %s", o.fromFile)
	from, err := source.Snapshot(ctx, spec, moment, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	o.Stepf("writing %s", o.file)
	result := exportedSnapshot{From: o.fromFile, Revision: from.File.Contents.Revision, Encrypted: o.encrypts(), Warnings: from.File.Warnings}
	err = o.writeSnapshot(ctx, func(database *os.File) (err error) {
		result.RaisedTo, err = from.Write(ctx, database, o.bump)
		return err
	})
	if err != nil {
		return err
	}
	if result.RaisedTo != 0 && result.RaisedTo < restore.SafeBump(o.now().Add(-time.Hour)) { // a printed step is run some time later
		o.Warn(warning.Note(warning.Next, "revision %d must be above the cluster's, which each restore since this snapshot has raised by %d or more; "+
			"if there was one, give --bump-revision %d", result.RaisedTo, restore.DefaultBump, restore.SafeBump(o.now())))
	}
	system, steps := exportedSteps(ctx, o.file, result.RaisedTo != 0, []string{"--from-file", o.file}, o.now())
	return o.Print(render.Object{Kind: "SnapshotExport", Name: filepath.Base(o.file), Value: result}, func(s *render.Screen) {
		s.Header(result.From)
		cli.ViewWarnings(s, result.Warnings)
		state := "its last state"
		if s.Wide || !moment.Time().IsZero() || moment.Revision() > 0 {
			state = timeOrRevision(s, moment.Time(), result.Revision)
		}
		o.viewWritten(s, state, result.RaisedTo)
		viewExportedSteps(s, system, steps)
	})
}
