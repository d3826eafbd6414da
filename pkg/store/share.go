package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gocloud.dev/blob"
)

const (
	// shareLimit is how long a folder may make no progress. The kernel repeats requests to a share by itself, and with
	// a hard mount it does so forever.
	shareLimit = 3 * stallLimit
	// maxStuck limits the calls that wait for a silent share, because each of them keeps a thread, and a listing a few.
	maxStuck = 64
)

// share limits the time that the file system may take. A system call can't be cancelled, so one that takes too long is
// left behind. A nil share, which is an object store's, has no limit.
type share struct {
	dir   string
	limit time.Duration
	stuck atomic.Int32 // calls that were left behind, and still wait
	seen  sync.Map     // the paths of the archives that were in the folder
}

// checkArchive returns ErrNoBucket if the archive that a key belongs to was there before, and is gone. A share that is
// unmounted leaves an empty folder behind, in which the next upload would begin a new archive.
func (s *share) checkArchive(key string) error {
	parts := strings.SplitN(key, "/", 3)
	if s == nil || len(parts) < 3 {
		return nil
	}
	dir := filepath.Join(s.dir, parts[0], parts[1])
	_, err := os.Stat(dir)
	if err == nil {
		s.seen.Store(dir, true)
	}
	if _, seen := s.seen.Load(dir); seen && errors.Is(err, fs.ErrNotExist) {
		return disappeared(dir)
	}
	return nil
}

func disappeared(dir string) error {
	return &failure{ErrNoBucket, fmt.Errorf("the folder %s has disappeared: mount its share again", dir)}
}

// create calls open after checkArchive. open makes the folders of a key, so if the share is unmounted in between, it begins a new archive
// after all. create then calls cancel, and takes that back.
func (s *share) create(key string, cancel func(), open func() (*blob.Writer, error)) (*blob.Writer, error) {
	parts := strings.SplitN(key, "/", 3)
	if s == nil || len(parts) < 3 {
		return open()
	}
	dir := filepath.Join(s.dir, parts[0], parts[1])
	before, missing := os.Stat(dir)
	if err := s.checkArchive(key); err != nil {
		return nil, err
	}
	w, err := open()
	if after, gone := os.Stat(dir); cmp.Or(missing, gone) != nil || os.SameFile(before, after) {
		return w, err
	}
	cancel()
	if err == nil {
		_ = w.Close() // that deletes its file
	}
	for folder := path.Dir(key); folder != "."; folder = path.Dir(folder) {
		_ = os.Remove(filepath.Join(s.dir, filepath.FromSlash(folder))) // only if it is empty
	}
	return nil, disappeared(dir)
}

// await returns the result of call, or ErrUnreachable if call neither returns nor reports progress within the limit
// plus extra. After ctx has ended, it waits only for a moment.
func await[T any](ctx context.Context, s *share, extra time.Duration, call func(progress func()) (T, error)) (none T, _ error) {
	if s == nil {
		return call(func() {})
	}
	if s.stuck.Load() >= maxStuck {
		return none, s.silent()
	}
	var (
		value T
		err   error
		done  = make(chan struct{})
		timer = time.NewTimer(s.limit + extra)
	)
	defer timer.Stop()
	go func() {
		defer close(done)
		value, err = call(func() { timer.Reset(s.limit + extra) })
	}()
	select {
	case <-done:
		return value, err
	case <-timer.C:
	case <-ctx.Done():
		select {
		case <-done:
			return value, err
		case <-time.After(s.limit / 20):
		}
	}
	s.stuck.Add(1)
	go func() {
		<-done
		s.stuck.Add(-1)
	}()
	if ctx.Err() != nil {
		return none, ended(ctx)
	}
	return none, s.silent()
}

// do is await for a call without a result.
func (s *share) do(ctx context.Context, extra time.Duration, call func() error) error {
	_, err := await(ctx, s, extra, func(func()) (struct{}, error) { return struct{}{}, call() })
	return err
}

// waits reports whether a call that was left behind still waits.
func (s *share) waits() bool { return s != nil && s.stuck.Load() > 0 }

// flushTime is the extra time for writing bytes from the kernel's cache to the disk: a second for each megabyte.
func (s *share) flushTime(bytes int64) time.Duration {
	if s == nil {
		return 0
	}
	return time.Duration(bytes>>20) * s.limit / 60
}

func (s *share) silent() error {
	return &failure{ErrUnreachable, fmt.Errorf("folder %s: no answer for %s", s.dir, s.limit)}
}

// shareReader reads a file in a folder.
type shareReader struct {
	ctx       context.Context // open's
	share     *share
	file      io.ReadCloser
	buffer    []byte // a call that is left behind must not write to the caller's
	err       error
	abandoned bool
}

func (r *shareReader) Read(p []byte) (n int, _ error) {
	if r.err == nil && r.ctx.Err() != nil { // await would return what a working disk delivers
		r.err = ended(r.ctx)
	}
	if r.err != nil {
		return 0, r.err
	}
	buffer := r.buffer[:min(len(p), len(r.buffer))]
	n, r.err = await(r.ctx, r.share, 0, func(func()) (int, error) { return r.file.Read(buffer) })
	r.abandoned = r.err != nil && r.share.waits()
	return copy(p, buffer[:n]), r.err
}

func (r *shareReader) Close() error {
	if r.abandoned {
		return nil // the call still uses the file
	}
	return r.share.do(r.ctx, 0, r.file.Close)
}
