package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This part of the package reads a running member through a snapshot, where that is less work for it.

// spareRoom stays free on the disk, which etcd may be using too.
const spareRoom = 512 << 20

// Download says how to take a snapshot of a member that is only needed for a moment.
type Download struct {
	Client   *etcd.Client
	Silence  time.Duration // the longest wait for the member
	Progress func(bytes int64)
}

// Open is [OpenStream] for the member, whose database has size bytes.
func (d Download) Open(ctx context.Context, size int64, dir string) (*snapshot.Database, *durable.Scratch, error) {
	if err := restore.CheckFree("the snapshot", size+spareRoom, dir); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(d.Silence, func() { cancel(fmt.Errorf("the member has sent nothing for %s", d.Silence)) })
	defer silence.Stop()
	stream, err := d.Client.Snapshot(ctx)
	if err != nil {
		return nil, nil, errors.Join(context.Cause(ctx), err)
	}
	defer stream.Close() //nolint:errcheck // reading it to its end has checked it
	db, scratch, err := OpenStream(ctx, &progressReader{Reader: stream, report: func(bytes int64) {
		silence.Reset(d.Silence)
		d.Progress(bytes)
	}}, dir)
	if err != nil {
		return nil, nil, errors.Join(context.Cause(ctx), err)
	}
	return db, scratch, nil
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

// likeWatching returns the size of a snapshot that costs a member as much CPU as a watch of a number of revisions.
func likeWatching(revisions int64) (bytes int64) { return revisions * revisions / 4 }

// Spared is a running member that is spared the watches of a [past.LongHistory]. Their changes come from one snapshot.
type Spared struct {
	past.Live
	spec     Spec
	download Download

	mu      sync.Mutex
	failed  bool
	file    *durable.Scratch // nil until there is a snapshot
	history struct{ floor, head int64 }
}

// Spare returns a member as a source. The caller closes it.
func (s Spec) Spare(d Download) *Spared {
	return &Spared{Live: past.Live{Client: d.Client}, spec: s, download: d}
}

// Close deletes the snapshot. s may be nil.
func (s *Spared) Close(ctx context.Context) error {
	if s == nil || s.file == nil {
		return nil
	}
	return s.file.CloseGently(ctx)
}

// Changes implements [past.Source]. A single key is always watched, because its changes seldom fill more than one answer.
func (s *Spared) Changes(ctx context.Context, key string, from, to int64) iter.Seq2[past.Change, error] {
	return func(yield func(past.Change, error) bool) {
		if !strings.HasSuffix(key, "/") || !s.keeps(ctx, from, to) {
			s.Live.Changes(ctx, key, from, to)(yield)
			return
		}
		last := min(to, s.history.head)
		switch err := s.readKept(ctx, key, from, last, yield); {
		case err == nil:
			s.Live.Changes(ctx, key, last+1, to)(yield)
		case !errors.Is(err, errEnoughChanges):
			yield(past.Change{}, fmt.Errorf("read etcd's snapshot: %w", err))
		}
	}
}

// keeps reports whether a snapshot has the first of some revisions. It takes one if that is worth it.
func (s *Spared) keeps(ctx context.Context, from, to int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil && !s.failed && to-from >= past.LongHistory {
		if err := s.take(ctx, to-from); err != nil && ctx.Err() == nil {
			s.failed = true
			s.spec.warn(warning.Note(warning.Detour, "etcd's long history is watched, which slows the member down, because a snapshot has failed: %s",
				etcd.Shorten(err)))
		}
	}
	return s.file != nil && s.history.floor < from && from <= s.history.head
}

// take takes a snapshot, unless it is less work to watch a number of revisions.
func (s *Spared) take(ctx context.Context, revisions int64) error {
	bounded, cancel := context.WithTimeout(ctx, s.download.Silence)
	defer cancel()
	status, err := s.download.Client.Status(bounded)
	if err != nil || status.DBSize > likeWatching(revisions) {
		return err
	}
	dir, err := ScratchDir(s.spec.Scratch)
	if err != nil {
		return err
	}
	s.spec.step("taking a snapshot of etcd's long history")
	defer s.spec.step("reading the history")
	db, file, err := s.download.Open(ctx, status.DBSize, dir)
	if err != nil {
		return err
	}
	s.file, s.history.floor, s.history.head = file, db.CompactRevision, db.Revision
	return nil
}

var errEnoughChanges = errors.New("no more changes are wanted")

// readKept yields the snapshot's changes of the keys that begin with prefix.
func (s *Spared) readKept(ctx context.Context, prefix string, from, to int64, yield func(past.Change, error) bool) error {
	db, err := snapshot.OpenDatabase(ctx, s.file, s.file.Size()) // each serves one reader at a time
	if err != nil {
		return err
	}
	return db.Records(ctx, from, to, func(r snapshot.Record, _ []byte) error {
		if !bytes.HasPrefix(r.Key, []byte(prefix)) {
			return nil
		}
		kv := past.KeyValue{Key: string(r.Key), Value: bytes.Clone(r.Value), CreateRevision: r.Created, ModRevision: r.Revision, Lease: r.Lease}
		if !yield(past.Change{KeyValue: kv, Deleted: r.Tombstone}, nil) {
			return errEnoughChanges
		}
		return nil
	})
}
