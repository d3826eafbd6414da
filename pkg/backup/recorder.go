package backup

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// maxSegment is the size in bytes at which a segment is completed early.
const maxSegment = 16 << 20

// sealedBody is the complete body of a segment.
type sealedBody struct {
	file    *spoolFile
	summary segment.Summary
	keys    segment.IndexPart
}

// recorder writes records into the bodies of segments.
type recorder struct {
	flush time.Duration
	spool *spool
	seal  func(io.Writer) (io.WriteCloser, error) // encrypts
	now   func() time.Time
	done  func(sealedBody) // receives every body, in order

	mu      sync.Mutex
	open    *openBody
	notes   []segment.Record // records waiting for the first change of a segment
	last    segment.Hash     // the last hash of a member
	quiet   segment.Progress // the last progress
	changed segment.Revision // the revision of the last change
	sealed  bool             // whether it has completed a segment
}

// openBody is a body that is being written.
type openBody struct {
	file    *spoolFile
	sealed  io.WriteCloser
	encoder *segment.Encoder
	since   time.Time
	keys    segment.IndexPart
}

// take writes the next record. The errors segment.ErrTooLarge and ErrSpoolFull are final.
func (r *recorder) take(record segment.Record) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch v := record.(type) {
	case segment.Change:
		return r.change(v)
	case segment.Progress:
		r.quiet = v
		if r.open == nil {
			return nil // noteIdle records it
		}
	case segment.Hash:
		r.last = v
	}
	if r.open == nil {
		r.notes = append(r.notes, record)
		return nil
	}
	err := r.open.encoder.Encode(record)
	if errors.Is(err, segment.ErrTimeBack) { // only a Progress record causes this error here, and noteIdle records it too
		return r.finish()
	}
	return err
}

func (r *recorder) change(c segment.Change) error {
	if r.open == nil {
		if err := r.begin(); err != nil {
			return err
		}
	}
	err := r.open.encoder.Encode(c)
	if errors.Is(err, segment.ErrTimeBack) {
		if err = r.finish(); err == nil {
			return r.change(c)
		}
	}
	if err != nil {
		return err
	}
	r.changed = c.Revision
	r.open.keys.Add(c)
	if r.open.encoder.Size() >= maxSegment {
		return r.finish()
	}
	return nil
}

func (r *recorder) begin() error {
	file, err := r.spool.create()
	if err != nil {
		return err
	}
	sealed, err := r.seal(file)
	if err != nil {
		file.close()
		return fmt.Errorf("encrypt: %w", err)
	}
	r.open = &openBody{file: file, sealed: sealed, encoder: segment.NewEncoder(sealed), since: r.now()}
	for _, note := range r.notes {
		if err := r.open.encoder.Encode(note); err != nil {
			return err
		}
	}
	r.notes = nil
	return nil
}

func (r *recorder) finish() error {
	open := r.open
	r.open, r.sealed = nil, true
	summary, err := open.encoder.Close()
	if err == nil {
		err = open.sealed.Close()
	}
	if err != nil {
		open.file.close()
		return fmt.Errorf("seal a segment: %w", err)
	}
	if summary.Attestation.IsZero() {
		summary.Attestation = r.last
	}
	r.done(sealedBody{open.file, summary, open.keys})
	return nil
}

// keepOpen returns how long a segment collects changes. The rest of flush is for the upload. The first segment has the
// changes that have waited for this capture to start, so it ends early.
func (r *recorder) keepOpen() time.Duration {
	if !r.sealed {
		return r.flush / 10
	}
	return r.flush - r.flush/5
}

// due completes the open segment if its time is over, or if all is set.
func (r *recorder) due(all bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		return nil
	}
	if age := r.now().Sub(r.open.since); !all && 0 <= age && age < r.keepOpen() {
		return nil
	}
	return r.finish()
}

// idle returns the last progress. It returns false if a change came later or waits in an open segment.
func (r *recorder) idle() (segment.Progress, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.quiet, r.open == nil && r.quiet.Revision > 0 && r.quiet.Revision >= r.changed
}
