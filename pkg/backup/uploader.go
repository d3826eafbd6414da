package backup

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/wait"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const (
	// putTimeout limits one attempt to upload; it is then retried.
	putTimeout = time.Minute
	// minRetry and maxRetry limit the pause between attempts.
	minRetry, maxRetry = 200 * time.Millisecond, 10 * time.Second
)

// uploader writes bodies to the archive in order, and retries each until it succeeds.
type uploader struct {
	archive  *store.Archive
	identity segment.Identity
	writer   segment.WriterID
	notify   func(Notice)
	indexer  *store.Indexer // nil before the first upload

	mu       sync.Mutex
	timeline store.TimelineID // empty until decide is called
	before   segment.Digest   // digest of the last segment's envelope
	last     segment.Revision // last revision that was uploaded
	queue    []sealedBody
	changed  chan struct{} // signals a change of queue or timeline
}

func newUploader() *uploader { return &uploader{changed: make(chan struct{}, 1)} }

func (u *uploader) wake() {
	select {
	case u.changed <- struct{}{}:
	default:
	}
}

// add queues a body.
func (u *uploader) add(b sealedBody) {
	u.mu.Lock()
	u.queue = append(u.queue, b)
	u.mu.Unlock()
	u.wake()
}

// decide sets the timeline that the bodies belong to.
func (u *uploader) decide(t store.TimelineID, before segment.Digest) {
	u.mu.Lock()
	u.timeline, u.before = t, before
	u.mu.Unlock()
	u.wake()
}

// next returns the next body to upload.
func (u *uploader) next() (b sealedBody, t store.TimelineID, before segment.Digest, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.timeline == "" || len(u.queue) == 0 {
		return b, "", before, false
	}
	return u.queue[0], u.timeline, u.before, true
}

func (u *uploader) waiting() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.queue)
}

// run uploads bodies as they are added, until ctx ends.
func (u *uploader) run(ctx context.Context) error {
	for {
		if err := u.drain(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-u.changed:
		}
	}
}

// drain uploads everything in the queue.
func (u *uploader) drain(ctx context.Context) error {
	for {
		body, timeline, before, ok := u.next()
		if !ok {
			return nil
		}
		e := &segment.Envelope{
			Identity: u.identity, Timeline: string(timeline), Writer: u.writer,
			Summary: body.summary, Body: body.file.body(), Before: before,
		}
		if err := u.put(ctx, timeline, e, body); err != nil {
			return err
		}
		u.mu.Lock()
		u.queue, u.before, u.last = u.queue[1:], e.Digest(), e.Summary.Last
		u.mu.Unlock()
		size := body.file.size
		body.file.close()
		u.notify(Notice{Segment: &SegmentNotice{Summary: e.Summary, Writer: e.Writer, Bytes: size, Waiting: u.waiting()}})
		body.keys.Writer = e.Writer
		u.index(ctx, timeline, body.keys)
	}
}

// put retries until the store has the body or ctx ends.
func (u *uploader) put(ctx context.Context, timeline store.TimelineID, e *segment.Envelope, body sealedBody) error {
	return retry(ctx, u.failed, func(ctx context.Context) error {
		err := u.archive.PutSegment(ctx, timeline, e, body.file.reader())
		if errors.Is(err, store.ErrExists) {
			// The object is planted, or it is ours and can't be read now. Go on as another writer: readers compare
			// neighbors only if they have the same one, so they may then use either copy.
			u.writer = segment.WriterID(rand.Uint32())
			e.Writer = u.writer
		}
		return err
	})
}

// failed reports that the first body in the queue could not be uploaded.
func (u *uploader) failed(err error) {
	u.mu.Lock()
	n := Notice{Err: err, Waiting: len(u.queue), Captured: u.queue[len(u.queue)-1].summary.Last}
	u.mu.Unlock()
	u.notify(n)
}

// retry calls try until it succeeds, each time within putTimeout, and reports every error to
// failed.
func retry(ctx context.Context, failed func(error), try func(context.Context) error) error {
	for pause := minRetry; ; pause = min(2*pause, maxRetry) {
		one, cancel := context.WithTimeout(ctx, putTimeout)
		err := try(one)
		if errors.Is(one.Err(), context.DeadlineExceeded) {
			err = fmt.Errorf("the store did not answer in %s: %w", putTimeout, err)
		}
		cancel()
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		}
		failed(err)
		if err := wait.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// busy reports whether anything waits to be uploaded.
func (u *uploader) busy() bool { return u.waiting() > 0 || u.decided() == "" }

func (u *uploader) decided() store.TimelineID {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.timeline
}

func (u *uploader) lastPut() segment.Revision {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.last
}

// discard drops what was not uploaded.
func (u *uploader) discard() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, b := range u.queue {
		b.file.close()
	}
	u.queue = nil
}
