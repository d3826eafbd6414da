package source

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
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

// OpenStream copies a snapshot into an encrypted temporary file in dir, and opens its database. The caller closes the
// file, unless there is an error.
func OpenStream(ctx context.Context, stream io.Reader, dir string) (db *snapshot.Database, _ *durable.Scratch, err error) {
	scratch, err := durable.NewScratch(dir)
	if err != nil {
		return nil, nil, err
	}
	if err = parallel.Copy(ctx, stream, scratch); err == nil {
		db, err = snapshot.OpenDatabase(ctx, scratch, scratch.Size())
	}
	if err != nil {
		return nil, nil, errors.Join(err, scratch.Close())
	}
	return db, scratch, nil
}
