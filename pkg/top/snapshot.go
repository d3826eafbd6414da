package top

import (
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

const (
	// smallDatabase is how many bytes of keys are read in about a second.
	smallDatabase = 16 << 20
	// keysPerSnapshot is how many times as long a byte takes if it is read as a key, and not in a snapshot.
	keysPerSnapshot = 8
)

// WorthSnapshot reports whether [Snapshot] is clearly faster than [Live]. A snapshot also has the free pages, but a large
// member gives only a few keys at a time.
func WorthSnapshot(s etcd.Status) bool {
	return s.DBSizeInUse > etcd.Budget || s.DBSizeInUse > smallDatabase && s.DBSize < keysPerSnapshot*s.DBSizeInUse
}

// Snapshot is [Live] by way of a snapshot, which it keeps in an encrypted temporary file in dir. For the member, that is
// the work of a backup. It doesn't use the Reader, and counts all of the history.
func Snapshot(ctx context.Context, client *etcd.Client, m Member, dir string, o Options) (*Report, error) {
	db, scratch, err := backup.Download{Client: client, Silence: m.Timeout, Progress: m.Progress}.Open(ctx, m.Status.DBSize, dir)
	if err != nil {
		return nil, err
	}
	report, err := reportOn(ctx, db, o, m)
	return report, errors.Join(err, scratch.CloseGently(ctx))
}
