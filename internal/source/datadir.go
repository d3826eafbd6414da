package source

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tmpfile"
)

// dataDir is the data directory of a member as a source.
type dataDir struct {
	Spec
	path string
}

// open reads only the database, without the write-ahead log, so it needs no copy.
func (d dataDir) open(ctx context.Context, m Moment) (*State, error) {
	return file(d).open(ctx, m)
}

// snapshot applies the log to a copy of the database. That file has a name while etcd's own code writes it.
func (d dataDir) snapshot(ctx context.Context, m Moment, dir string, r *Restorable) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	copied := filepath.Join(dir, ".kubectl-etcd-"+rand.Text()+".part")
	if r.Revision, err = d.restorePoint(ctx, m, copied); err != nil {
		return err
	}
	if r.Salvaged, err = restore.Salvage(ctx, d.path, r.Revision, copied); err != nil {
		return err
	}
	if r.scratch, err = tmpfile.Unlink(copied); err != nil {
		return err
	}
	return r.openScratch(ctx, d.path, r.Salvaged.Revision)
}

// restorePoint returns the revision that a restore goes back to, or 0 for the end of the log. A time may be in the log,
// so it is looked for in a temporary file that has all of it.
func (d dataDir) restorePoint(ctx context.Context, m Moment, copied string) (int64, error) {
	if err := m.CheckPast(); err != nil || !m.hasTime() {
		return m.revision, err
	}
	if _, err := restore.Salvage(ctx, d.path, 0, copied); err != nil {
		return 0, err
	}
	revision, err := file{d.Spec, copied}.restorePoint(ctx, m, d.path)
	return revision, errors.Join(err, os.Remove(copied))
}
