package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// spareRoom stays free on the disk, which etcd may be using too.
const spareRoom = 512 << 20

// Download says how to take a snapshot of a member that is only needed for a moment.
type Download struct {
	Client   *etcd.Client
	Silence  time.Duration     // the longest wait for the member
	Progress func(bytes int64) // it may be nil
}

// Open is [OpenStream] for the member, whose database has size bytes.
func (d Download) Open(ctx context.Context, size int64, dir string) (*snapshot.Database, *durable.Scratch, error) {
	if err := restore.CheckFree("the snapshot", size+spareRoom, dir); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	silence := time.AfterFunc(d.Silence, func() { cancel(fmt.Errorf("the member has sent nothing for %s", d.Silence)) })
	defer silence.Stop()
	var guarding sync.WaitGroup
	guarding.Go(func() { cancel(d.guardQuota(ctx)) })
	defer guarding.Wait()
	defer cancel(nil)
	stream, err := d.Client.Snapshot(ctx)
	if err != nil {
		return nil, nil, errors.Join(context.Cause(ctx), err)
	}
	defer stream.Close() //nolint:errcheck // reading it to its end has checked it
	db, scratch, err := OpenStream(ctx, &progressReader{Reader: stream, report: func(bytes int64) {
		silence.Reset(d.Silence)
		if d.Progress != nil {
			d.Progress(bytes)
		}
	}}, dir)
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, ErrQuota) { // err only says that the stream was cancelled
		return nil, nil, cause
	}
	if err != nil {
		return nil, nil, errors.Join(context.Cause(ctx), err)
	}
	return db, scratch, nil
}

// guardQuota returns ErrQuota if the member's database nears its quota while the snapshot is open, and nil once ctx ends.
func (d Download) guardQuota(ctx context.Context) error {
	a := &attempt{candidate: candidate{Source: etcd.Source{Client: d.Client}}, options: Options{}.withDefaults()}
	select {
	case <-ctx.Done(): // a short snapshot needs no further request
		return nil
	case <-time.After(a.options.PollEvery):
		return a.newGuard(ctx, &meter{attempt: a}).watch(ctx)
	}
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
