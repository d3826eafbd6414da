package snapshot

import (
	"bytes"
	"context"
	"io"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/warning"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Check checks every page and record of a database that has no sha256. If it passes, bbolt may open it. The warnings
// are about damage that is likely, but can't be proven.
func Check(ctx context.Context, r io.ReaderAt, size int64) (warnings []warning.Warning, err error) {
	d, err := OpenDatabase(ctx, r, size)
	if err != nil {
		return nil, err
	}
	if _, err := d.verify(ctx); err != nil {
		return nil, err
	}
	return d.doubts(ctx)
}

// CheckDataDir is [Check] for the database of a data directory. It finds no damage in one that etcd writes meanwhile.
func CheckDataDir(ctx context.Context, path string) error {
	file, size, err := openRegular(path)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // only read
	before, err := findMeta(file, size)
	if err != nil {
		return err
	}
	_, err = Check(ctx, file, size)
	now, _ := fileSize(file) // without it, there is no meta page
	if after, failed := findMeta(file, now); failed != nil || after.txid != before.txid || now != size {
		return nil //nolint:nilerr // it was written
	}
	return err
}

// doubts warns of values with a whole page of zeros. A large value goes on in pages without a header, so nothing else
// shows that a disk has lost one.
func (d *Database) doubts(ctx context.Context) (warnings []warning.Warning, err error) {
	zeros, count, first := make([]byte, min(d.file.pageSize, 4096)), 0, ""
	err = d.Records(ctx, 0, d.Revision, func(r Record, value []byte) error {
		if bytes.Contains(value, zeros) {
			if count++; count == 1 {
				first = string(r.Key)
			}
		}
		return nil
	})
	if count > 0 {
		warnings = append(warnings, warning.Advisory("the disk may have lost a part of %s, such as %s: it has a whole page of zeros",
			etcd.Count(count, "value"), first))
	}
	return warnings, err
}
