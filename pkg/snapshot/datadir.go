package snapshot

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// DataDir describes a member's data directory.
type DataDir struct {
	Database string        // the path of its database
	Members  []etcd.Member // the last member list that this member knew
	Revision int64         // of the last record in the database; the write-ahead log may have later ones
	Applied  uint64        // the index of the last entry of that log that the database has
	Version  string        // of the cluster, such as "3.6.0"; an older etcd can't start on this data
}

// MemberDir returns the folder member of a data directory. That folder is also accepted itself, under any name.
func MemberDir(dataDir string) string {
	member := filepath.Join(dataDir, "member")
	if _, err := os.Stat(member); err != nil {
		if _, err := os.Stat(filepath.Join(dataDir, "snap")); err == nil {
			return dataDir
		}
	}
	return member
}

// triesWhileWritten is how many times a database is read again because a running etcd has changed it.
const triesWhileWritten = 20

// ReadDataDir reads the database of a member's data directory (member/snap/db). It works while etcd
// is running, because it locks, maps and writes nothing. etcd commits about ten times a second and
// overwrites pages of older states, so a read counts only if there was no commit during it. The
// records are not checked.
func ReadDataDir(ctx context.Context, path string) (*DataDir, error) {
	file, _, err := openRegular(path)
	if err != nil {
		return nil, fmt.Errorf("read database %s: %w", path, err)
	}
	defer file.Close() //nolint:errcheck // only read
	found := &DataDir{Database: path}
	for range triesWhileWritten {
		switch whole, err := found.readOnce(ctx, file, func() (int64, error) { return fileSize(file) }); {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case whole && err != nil:
			return nil, fmt.Errorf("read database %s: %w", path, err)
		case whole:
			return found, nil
		}
	}
	return nil, fmt.Errorf("read database %s: it is changed faster than it can be read", path)
}

// readOnce reads the state of the last commit. whole is true if there was no other commit meanwhile, and the file
// hasn't grown for a commit that came before the first read.
func (d *DataDir) readOnce(ctx context.Context, r io.ReaderAt, sizeNow func() (int64, error)) (whole bool, err error) {
	size, err := sizeNow()
	if err != nil {
		return true, err
	}
	before, err := findMeta(r, size)
	if err != nil {
		return true, err // one of the two meta pages is always valid
	}
	err = d.readState(ctx, r, size)
	after, again := findMeta(r, size)
	later, failed := sizeNow()
	return again == nil && after.txid == before.txid && failed == nil && later == size, err
}

func (d *DataDir) readState(ctx context.Context, r io.ReaderAt, size int64) error {
	db, err := OpenDatabase(ctx, r, size)
	if err != nil {
		return err
	}
	d.Revision = db.Revision
	cluster, err := db.small(ctx, clusterBucket)
	if err != nil {
		return err
	}
	d.Version = string(cluster[clusterVersionKey])
	meta, err := db.small(ctx, metaBucket)
	if err != nil {
		return err
	}
	if index := meta["consistent_index"]; len(index) == 8 {
		d.Applied = binary.BigEndian.Uint64(index)
	}
	d.Members, err = db.members(ctx)
	return err
}
