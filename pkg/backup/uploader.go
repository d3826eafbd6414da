package backup

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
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
	spool    *spool         // has counted the inherited files

	mu        sync.Mutex
	timeline  store.TimelineID // empty until decide is called
	before    segment.Digest   // digest of the last segment's envelope
	last      segment.Progress // the end of the last segment that was uploaded
	inherited []*waitingFile   // of earlier writers; they go first, into their own timelines
	queue     []sealedBody
	changed   chan struct{} // signals a change of queue or timeline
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
	u.keep(b)
	u.mu.Unlock()
	u.wake()
}

// decide sets the timeline that the bodies belong to.
func (u *uploader) decide(t store.TimelineID, before segment.Digest) {
	u.mu.Lock()
	u.timeline, u.before = t, before
	for _, b := range u.queue {
		u.keep(b)
	}
	u.mu.Unlock()
	u.wake()
}

// keep makes a body outlive the process, once its timeline is known. The caller has the lock.
func (u *uploader) keep(b sealedBody) {
	if u.timeline != "" {
		b.file.keep(u.envelope(b, u.timeline))
	}
}

func (u *uploader) envelope(b sealedBody, t store.TimelineID) *segment.Envelope {
	return &segment.Envelope{Identity: u.identity, Timeline: string(t), Sparse: t.IsRecording(), Writer: u.writer, Summary: b.summary, Body: b.file.body()}
}

// inherit queues the files of earlier writers. They count towards the spool's limit, so restarts can't fill the disk.
func (u *uploader) inherit(files []*waitingFile, s *spool) {
	u.inherited, u.spool = files, s
	for _, file := range files {
		s.used += file.Envelope.Body.Size
	}
}

// drainInherited uploads the files of earlier writers. Only the goroutine that drains changes their list.
func (u *uploader) drainInherited(ctx context.Context) error {
	for len(u.inherited) > 0 {
		file := u.inherited[0]
		if err := retry(ctx, u.failed, func(ctx context.Context) error { return putInherited(ctx, u.archive, file) }); err != nil {
			return err
		}
		u.mu.Lock()
		u.inherited = u.inherited[1:]
		u.mu.Unlock()
		u.spool.release(file.Envelope.Body.Size)
		file.Remove()
		u.notify(inheritedNotice(file, u.waiting()))
	}
	return nil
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
	return len(u.inherited) + len(u.queue)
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
	if err := u.drainInherited(ctx); err != nil {
		return err
	}
	for {
		body, timeline, before, ok := u.next()
		if !ok {
			return nil
		}
		e := u.envelope(body, timeline)
		e.Before = before
		if err := u.put(ctx, timeline, e, body); err != nil {
			return err
		}
		u.mu.Lock()
		u.queue, u.before, u.last = u.queue[1:], e.Digest(), segment.Progress{Revision: e.Summary.Last, Time: e.Summary.LastTime}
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
			u.mu.Lock()
			u.writer = segment.WriterID(rand.Uint32())
			u.mu.Unlock()
			e.Writer = u.writer
		}
		return err
	})
}

// failed reports that the next segment could not be uploaded. The files may now wait for long, so it syncs them.
func (u *uploader) failed(err error) {
	u.mu.Lock()
	n := Notice{Err: err, Waiting: len(u.inherited) + len(u.queue)}
	if len(u.queue) > 0 {
		n.Captured = u.queue[len(u.queue)-1].summary.Last
	} else {
		n.Captured = u.inherited[len(u.inherited)-1].Envelope.Summary.Last
	}
	var kept []sealedBody
	if u.timeline != "" { // otherwise decide may still change them
		kept = u.queue
	}
	u.mu.Unlock()
	for _, b := range kept {
		b.file.sync()
	}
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
		if err := deadline.Sleep(ctx, pause); err != nil {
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

func (u *uploader) lastPut() segment.Revision { return u.lastStored().Revision }

func (u *uploader) lastStored() segment.Progress {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.last
}

// keepsAll reports whether everything that waits will outlive the process.
func (u *uploader) keepsAll() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !slices.ContainsFunc(u.queue, func(b sealedBody) bool { return !b.file.kept() })
}

// leave closes what was not uploaded.
func (u *uploader) leave() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, file := range u.inherited {
		file.Leave()
	}
	for _, b := range u.queue {
		b.file.leave()
	}
	u.inherited, u.queue = nil, nil
}
