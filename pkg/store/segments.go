package store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// SealBody returns a writer that encrypts a segment's body. Its Close leaves w open.
func (a *Archive) SealBody(w io.Writer) (io.WriteCloser, error) { return a.keys.seal(w) }

// PutSegment stores a segment whose body was written through SealBody, and signs its envelope if
// the writer has a key. It is no error if the same segment exists, so an upload without an answer
// can be repeated. If another object has its name, the error is ErrExists. It returns at the first
// request that stalls, so that the caller can report a silent store early, and then repeat the upload.
func (a *Archive) PutSegment(ctx context.Context, timeline TimelineID, e *segment.Envelope, body io.Reader) error {
	ctx, stop := WithAbort(ctx)
	defer stop()
	s := Segment{Name: e.Name(), Sealed: a.keys.Encrypts()}
	key := a.key(timeline, s.object())
	a.signEnvelope(key, e)
	head, err := e.MarshalBinary()
	if err != nil {
		return err
	}
	err = a.bucket.put(ctx, key, func(w io.Writer) error {
		if _, err := w.Write(head); err != nil {
			return err
		}
		n, err := io.Copy(w, body)
		if err == nil && n != e.Body.Size {
			err = fmt.Errorf("its body has %d bytes, want %d", n, e.Body.Size)
		}
		return err
	})
	return a.unlessSame(ctx, key, int64(len(head))+e.Body.Size, int64(len(head)), sha256.Sum256(head), err)
}

// PutIdle records that a revision was still the latest at a time. It returns at the first request that stalls.
func (a *Archive) PutIdle(ctx context.Context, timeline TimelineID, m Mark) error {
	ctx, stop := WithAbort(ctx)
	defer stop()
	key := a.key(timeline, m.name("idle"))
	err := a.bucket.put(ctx, key, func(io.Writer) error { return nil })
	return a.unlessSame(ctx, key, 0, 0, sha256.Sum256(nil), err)
}

// unlessSame returns nil instead of err if the object exists with the right size, and its first n bytes
// have the right checksum. Object stores show only complete objects, and may refuse a second upload
// with any error. In a folder, only ErrExists means that the object is complete.
func (a *Archive) unlessSame(ctx context.Context, key string, size, n int64, sum [sha256.Size]byte, err error) error {
	if err == nil || ctx.Err() != nil || !isExists(err) && a.bucket.dir != "" {
		return err
	}
	if errors.Is(err, ErrUnreachable) { // don't wait for all attempts a second time
		var stop context.CancelFunc
		ctx, stop = WithAbort(ctx)
		defer stop()
	}
	attributes, attrErr := a.bucket.Attributes(ctx, key)
	if attrErr != nil || attributes.Size != size {
		return err
	}
	if size == 0 {
		return nil
	}
	r, readErr := a.bucket.open(ctx, key, n)
	if readErr != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read
	there := sha256.New()
	if _, readErr := io.Copy(there, r); readErr != nil || !bytes.Equal(there.Sum(nil), sum[:]) {
		return err
	}
	return nil
}

// Envelope reads only a segment's envelope, which is not encrypted, and compares it with the
// object's name. Errors are ErrOrigin, ErrDamaged, ErrNotFound and the store's.
func (a *Archive) Envelope(ctx context.Context, timeline TimelineID, s Segment) (_ *segment.Envelope, err error) {
	key := a.key(timeline, s.object())
	r, err := a.bucket.open(ctx, key, min(segment.MaxEnvelope, max(s.Size, 1)))
	if err != nil {
		return nil, err
	}
	defer func() { err = joinClose(err, r, key) }()
	e, err := a.envelope(timeline, s, &tally{r: r})
	_, _ = io.Copy(io.Discard, r) // an answer that is closed before its end costs its connection
	return e, err
}

func (a *Archive) envelope(timeline TimelineID, s Segment, r *tally) (*segment.Envelope, error) {
	e, err := segment.ReadEnvelope(r)
	if err == nil {
		err = checkPlace(e, timeline, s)
	}
	key := a.key(timeline, s.object())
	if err != nil {
		return nil, r.blame(key, fmt.Errorf("read %s: %w", key, asDamage(err)))
	}
	if a.keys.refusesPlain(s.Sealed) {
		return nil, fmt.Errorf("read %s: %w", key, ErrPlain)
	}
	if err := a.verifyOrigin(key, e.Signed(), e.Signature); err != nil {
		return nil, err
	}
	return e, nil
}

// checkPlace returns an error if an envelope doesn't belong to the object in which it was found.
func checkPlace(e *segment.Envelope, timeline TimelineID, s Segment) error {
	head, err := e.MarshalBinary()
	switch {
	case err != nil:
		return err
	case e.Name() != s.Name:
		return damaged("it belongs to %s", e.Name())
	case e.Timeline != string(timeline), e.Sparse != timeline.IsRecording():
		return damaged("it belongs to timeline %s", e.Timeline)
	case int64(len(head))+e.Body.Size != s.Size:
		return damaged("it has %d bytes, and should have %d", s.Size, int64(len(head))+e.Body.Size)
	}
	return nil
}

// SegmentReader reads a segment's records in order.
type SegmentReader struct {
	Envelope *segment.Envelope

	key     string
	raw     io.ReadCloser
	stored  *tally
	checked io.Reader // the stored body, checked while it is read
	decoder *segment.Decoder
}

// OpenSegment opens a segment. If only trusted writers' objects are read, it first reads the whole
// body into memory and checks it, so that a caller never sees unsigned records, even if it stops
// early. Errors are ErrOrigin, ErrSealed, ErrDamaged, ErrNotFound and the store's.
func (a *Archive) OpenSegment(ctx context.Context, timeline TimelineID, s Segment) (*SegmentReader, error) {
	key := a.key(timeline, s.object())
	raw, err := a.bucket.open(ctx, key, -1)
	if err != nil {
		return nil, err
	}
	r := &SegmentReader{key: key, raw: raw, stored: &tally{r: raw}}
	if r.Envelope, err = a.envelope(timeline, s, r.stored); err != nil {
		return nil, joinClose(err, raw, key)
	}
	r.checked = r.Envelope.CheckBody(r.stored)
	if a.requiresSignature() {
		body, err := io.ReadAll(r.checked)
		if err != nil {
			return nil, joinClose(r.wrap(err), raw, key)
		}
		r.checked = bytes.NewReader(body)
	}
	plain, err := a.keys.unseal(r.checked, s.Sealed)
	if err != nil {
		return nil, joinClose(r.stored.blame(key, fmt.Errorf("open %s: %w", key, err)), raw, key)
	}
	r.decoder = segment.NewDecoder(plain)
	return r, nil
}

// Next returns the next record. It returns io.EOF only if the whole segment matches its envelope.
// The record's bytes stay valid.
func (r *SegmentReader) Next() (segment.Record, error) {
	record, err := r.decoder.Next()
	switch change, _ := record.(segment.Change); {
	case change.Skipped > 0 && !r.Envelope.Sparse:
		return nil, r.wrap(damaged("revisions before %d are missing", change.Revision))
	case err == nil:
		return record, nil
	case errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
		if err := r.end(); err != nil {
			return nil, r.wrap(err)
		}
		return nil, io.EOF
	}
	return nil, r.wrap(err)
}

func (r *SegmentReader) end() error {
	if err := r.Envelope.Check(r.decoder.Summary()); err != nil {
		return err
	}
	n, err := io.Copy(io.Discard, r.checked)
	if err == nil && n > 0 {
		err = damaged("%d unexpected bytes after the encrypted data", n)
	}
	return err
}

// wrap marks every error as damage, except the store's own.
func (r *SegmentReader) wrap(err error) error {
	if r.stored.err != nil {
		return fmt.Errorf("get %s: %w", r.key, r.stored.err)
	}
	return fmt.Errorf("read %s: %w", r.key, asDamage(err))
}

// Close closes the object.
func (r *SegmentReader) Close() error { return r.raw.Close() }

// asDamage marks an error of the format or of age as damage of the archive.
func asDamage(err error) error {
	if errors.Is(err, segment.ErrVersion) || errors.Is(err, ErrDamaged) {
		return err
	}
	return damaged("%w", err)
}

func isExists(err error) bool { return errors.Is(err, ErrExists) }

// CheckSegment compares a stored segment with its envelope. It needs no key to decrypt.
func (a *Archive) CheckSegment(ctx context.Context, timeline TimelineID, s Segment) error {
	_, err := a.CheckedEnvelope(ctx, timeline, s)
	return err
}

// CheckedEnvelope is CheckSegment that also returns the envelope of an intact segment.
func (a *Archive) CheckedEnvelope(ctx context.Context, timeline TimelineID, s Segment) (_ *segment.Envelope, err error) {
	key := a.key(timeline, s.object())
	raw, err := a.bucket.open(ctx, key, -1)
	if err != nil {
		return nil, err
	}
	defer func() { err = joinClose(err, raw, key) }()
	stored := &tally{r: raw}
	e, err := a.envelope(timeline, s, stored)
	if err != nil {
		return nil, err
	}
	if _, err := io.Copy(io.Discard, e.CheckBody(stored)); err != nil {
		return nil, stored.blame(key, fmt.Errorf("read %s: %w", key, asDamage(err)))
	}
	return e, nil
}
