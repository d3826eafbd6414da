package top

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

const (
	// smallDatabase is how many bytes of keys are read in about a second.
	smallDatabase = 16 << 20
	// keysPerSnapshot is how many times as long a byte takes if it is read as a key, and not in a snapshot.
	keysPerSnapshot = 8
	// spareRoom stays free on the disk, which etcd may be using too.
	spareRoom = 512 << 20
)

// WorthSnapshot reports whether [Snapshot] is clearly faster than [Live]. A snapshot also has the free pages.
func WorthSnapshot(s etcd.Status) bool {
	return s.DBSizeInUse > smallDatabase && s.DBSize < keysPerSnapshot*s.DBSizeInUse
}

// Snapshot is [Live] by way of a snapshot, which it keeps in an encrypted temporary file in dir. For the member, that is
// the work of a backup. It doesn't use the Reader, and counts all of the history.
func Snapshot(ctx context.Context, client *etcd.Client, m Member, dir string, o Options) (*Report, error) {
	if err := restore.CheckFree("the snapshot", m.Status.DBSize+spareRoom, dir); err != nil {
		return nil, err
	}
	reading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(m.Timeout, func() { cancel(ErrSlow) })
	defer silence.Stop()
	stream, err := client.Snapshot(reading)
	if err != nil {
		return nil, errors.Join(context.Cause(reading), err)
	}
	defer stream.Close() //nolint:errcheck // reading it to its end has checked it
	db, scratch, err := source.OpenStream(reading, &progressReader{Reader: stream, report: func(bytes int64) {
		silence.Reset(m.Timeout)
		m.Progress(bytes)
	}}, dir)
	if err != nil {
		return nil, errors.Join(context.Cause(reading), err)
	}
	report, err := reportOn(ctx, db, o, m)
	return report, errors.Join(err, scratch.Close())
}

// progressReader reports how many bytes were read so far.
type progressReader struct {
	io.Reader
	report func(bytes int64)
	bytes  int64
}

func (r *progressReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.bytes += int64(n)
	r.report(r.bytes)
	return n, err
}
