package source

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// dataDir is the data directory of a member as a source.
type dataDir struct {
	Spec
	path string
}

// checkKind returns a [*SnapshotsError] for a folder that has several snapshots, and no member's data.
func (d dataDir) checkKind(ctx context.Context) error {
	if KindOf(d.path) != KindFolder {
		return nil
	}
	folder, err := ReadFolder(ctx, d.path, d.Identities)
	if err != nil {
		return err
	}
	return snapshotsIn(absolute(d.path), folder)
}

// open reads only the database, without the write-ahead log, so it needs no copy.
func (d dataDir) open(ctx context.Context, m Moment) (*State, error) {
	if err := d.checkKind(ctx); err != nil {
		return nil, err
	}
	records, err := past.OpenSnapshot(ctx, d.path)
	if err != nil {
		return nil, err
	}
	d.warn(warning.Advisory(warning.Chosen, "only the database in %s is read: it has no checksum, and the newest writes may be only in its write-ahead log",
		d.path))
	return d.stateOf(ctx, records, records.Close, m)
}

// snapshot applies the log to a copy of the database. That file has a name while etcd's own code writes it.
func (d dataDir) snapshot(ctx context.Context, m Moment, dir string, r *Restorable) error {
	if err := d.checkKind(ctx); err != nil {
		return err
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	name := filepath.Join(dir, "database")
	durable.SweepPartial(name)
	work, unlock, err := durable.MkdirPartial(name)
	if err != nil {
		return err
	}
	defer unlock()
	defer os.RemoveAll(work) //nolint:errcheck // the next Sweep tries again
	copied := filepath.Join(work, "db")
	if r.Revision, err = d.restorePoint(ctx, m, copied); err != nil {
		return err
	}
	if r.Salvaged, err = restore.SalvageWithLog(ctx, d.path, d.LogDir, r.Revision, copied); err != nil {
		return err
	}
	moved := durable.PartialName(filepath.Join(dir, rand.Text())) // later steps put their files into its folder
	if err := os.Rename(copied, moved); err != nil {
		return err
	}
	r.scratch, err = durable.UnlinkTemp(moved)
	if err != nil {
		return err
	}
	if r.File, err = snapshot.OpenFile(ctx, r.scratch, ""); err != nil {
		return err
	}
	r.label(d.path, r.Salvaged.Revision, r.Salvaged.Warnings())
	return nil
}

// restorePoint returns the revision that a restore goes back to, or 0 for the end of the log. A time may be in the log,
// so it is looked for in a temporary file that has all of it.
func (d dataDir) restorePoint(ctx context.Context, m Moment, copied string) (int64, error) {
	if err := m.CheckPast(); err != nil || !m.hasTime() {
		return m.revision, err
	}
	if _, err := restore.SalvageWithLog(ctx, d.path, d.LogDir, 0, copied); err != nil {
		return 0, err
	}
	records, err := past.OpenSnapshot(ctx, copied)
	if err != nil {
		return 0, errors.Join(err, os.Remove(copied))
	}
	revision, err := d.revisionIn(ctx, records, m, d.path)
	return revision, errors.Join(err, records.Close(), os.Remove(copied))
}
