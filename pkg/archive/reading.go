package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Reading reads the records of several segments in order.
type Reading struct {
	ctx      context.Context
	archive  *store.Archive
	timeline store.TimelineID
	segments []store.Segment // the segments still to read
	open     func() (*store.SegmentReader, error, bool)
	stop     func() // stops opening segments

	redundant []store.Segment // compared only by their envelopes, ascending by last revision

	current *store.SegmentReader
	before  *segment.Envelope // of the previous segment
	last    segment.Revision  // last revision that Next has returned
	overlap Overlap           // changes that the next segment has too
}

// ReadSegments returns a Reading of segments in order. They may overlap: if they differ there, Next
// returns ErrFork. The caller must close the Reading.
func ReadSegments(ctx context.Context, a *store.Archive, timeline store.TimelineID, segments []store.Segment) *Reading {
	r := &Reading{ctx: ctx, archive: a, timeline: timeline, segments: segments, overlap: Overlap{}}
	open := func(ctx context.Context, s store.Segment) (*store.SegmentReader, error) {
		return a.OpenSegment(ctx, timeline, s)
	}
	r.open, r.stop = iter.Pull2(store.ReadAhead(ctx, segments, open, func(s *store.SegmentReader) { _ = s.Close() }))
	return r
}

// ReadChain is ReadSegments for the segments of a chain. It also compares the segments that the
// chain doesn't need, but only by their envelopes: by the last revision, without values. Verify
// compares everything.
func ReadChain(ctx context.Context, a *store.Archive, timeline store.TimelineID, chain store.Chain) *Reading {
	r := ReadSegments(ctx, a, timeline, chain.Segments)
	r.redundant = chain.Redundant
	return r
}

// Next returns the next record, or io.EOF. It can be used as Changes.
func (r *Reading) Next() (segment.Record, error) {
	for {
		if r.current == nil {
			if len(r.segments) == 0 {
				return nil, io.EOF
			}
			if err := r.next(); err != nil {
				return nil, err
			}
		}
		record, err := r.current.Next()
		if errors.Is(err, io.EOF) {
			if err := r.end(); err != nil {
				return nil, err
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		again, err := r.returned(record)
		if err != nil || !again {
			return record, err
		}
	}
}

// next advances to the next segment.
func (r *Reading) next() error {
	if err := r.ctx.Err(); err != nil {
		return err
	}
	name := r.segments[0].String()
	r.overlap.Forget(r.segments[0].First)
	r.segments = r.segments[1:]
	current, err, _ := r.open()
	if err != nil {
		return err
	}
	r.current = current
	if err := CheckPredecessor(r.before, current.Envelope); err != nil {
		return fmt.Errorf("read %s: %w", name, errors.Join(err, r.end()))
	}
	r.before = current.Envelope
	return nil
}

// end ends the current segment.
func (r *Reading) end() error {
	if r.current == nil {
		return nil
	}
	err := r.current.Close()
	r.current = nil
	return err
}

// CheckPredecessor returns an error if two successive segments of one writer don't belong together:
// the later one names the envelope of the earlier.
func CheckPredecessor(before, e *segment.Envelope) error {
	successive := before != nil && before.Writer == e.Writer && before.Summary.Last+1 == e.Summary.First
	if !successive || e.Before.IsZero() {
		return nil
	}
	if before.Digest() != e.Before {
		return fmt.Errorf("%w: its writer had another segment before it", store.ErrDamaged)
	}
	return nil
}

// returned reports whether Next has already returned a record, from an earlier segment.
func (r *Reading) returned(record segment.Record) (again bool, err error) {
	switch v := record.(type) {
	case segment.Change:
		if v.Revision <= r.last {
			return true, r.overlap.Compare(v)
		}
		r.last = v.Revision
		if len(r.segments) > 0 && v.Revision >= r.segments[0].First {
			r.overlap.Keep(v)
		}
		return false, r.compareRedundant(v)
	case segment.Progress:
		return v.Revision < r.last, nil
	}
	return false, nil
}

// compareRedundant compares a change with the redundant segments that end with it. A segment that
// can't be read or is not from a trusted writer is ignored: it isn't needed, and must not be able
// to prevent a restore.
func (r *Reading) compareRedundant(c segment.Change) error {
	for ; len(r.redundant) > 0 && r.redundant[0].Last <= c.Revision; r.redundant = r.redundant[1:] {
		if r.redundant[0].Last < c.Revision {
			continue
		}
		e, err := r.archive.Envelope(r.ctx, r.timeline, r.redundant[0])
		switch {
		case errors.Is(err, store.ErrDamaged), errors.Is(err, store.ErrNotFound), errors.Is(err, segment.ErrVersion), errors.Is(err, store.ErrOrigin):
		case err != nil:
			return err
		case e.Summary.LastChange != c.DigestWithoutValues():
			return fmt.Errorf("read %s: %w", r.redundant[0], ForkAt(c.Revision))
		}
	}
	return nil
}

// Overlap holds the digests of changes that a later segment has too.
type Overlap map[segment.Revision]segment.Digest

// Keep remembers a change, unless an earlier segment had it.
func (o Overlap) Keep(c segment.Change) {
	if _, there := o[c.Revision]; !there {
		o[c.Revision] = c.Digest()
	}
}

// Compare returns ErrFork if a change differs from the remembered one.
func (o Overlap) Compare(c segment.Change) error {
	if digest, there := o[c.Revision]; there && digest != c.Digest() {
		return ForkAt(c.Revision)
	}
	return nil
}

// Forget removes the revisions before the given revision.
func (o Overlap) Forget(before segment.Revision) {
	maps.DeleteFunc(o, func(r segment.Revision, _ segment.Digest) bool { return r < before })
}

// ForkAt returns [ErrFork] for a revision of which two segments have different events.
func ForkAt(revision segment.Revision) error {
	return fmt.Errorf("%w: two writers have different events of revision %d", ErrFork, revision)
}

// Close closes the current segment.
func (r *Reading) Close() error {
	err := r.end()
	r.stop()
	return err
}
