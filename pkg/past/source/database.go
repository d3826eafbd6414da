package source

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ReadDatabase calls read with the database of the snapshot file or the data directory that s names. Unlike [Open], it
// keeps no keys in memory. Of a data directory, it leaves out the write-ahead log.
func ReadDatabase(ctx context.Context, s Spec, read func(*snapshot.Database) error) error {
	if d, ok := s.backup().(dataDir); ok {
		return d.readDatabase(ctx, read)
	}
	f := s.file()
	u, err := f.unpack(ctx, "")
	if err != nil {
		return err
	}
	if u.Bare {
		f.warn(f.bareWarning(u))
	}
	db, err := snapshot.OpenDatabase(ctx, u, u.Size())
	if err == nil {
		err = read(db)
	}
	if err != nil {
		err = f.failed(err)
	}
	return errors.Join(err, u.close())
}

func (d dataDir) readDatabase(ctx context.Context, read func(*snapshot.Database) error) error {
	if err := d.checkKind(ctx); err != nil {
		return err
	}
	f := file{d.Spec, filepath.Join(snapshot.MemberDir(d.path), "snap", "db")}
	opened, err := os.Open(f.path)
	if err != nil {
		return f.failed(err)
	}
	defer opened.Close() //nolint:errcheck // only read
	info, err := opened.Stat()
	if err != nil {
		return f.failed(err)
	}
	d.warn(warning.Advisory(warning.Chosen, "only the database in %s is read: it has no checksum, and the newest writes may be only in its write-ahead log",
		d.path))
	db, err := snapshot.OpenDatabase(ctx, opened, info.Size())
	if err == nil {
		err = read(db)
	}
	if err != nil {
		return f.failed(err)
	}
	return nil
}
