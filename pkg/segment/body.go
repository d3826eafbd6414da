package segment

import (
	"crypto/sha256"
	"errors"
	"hash"
	"io"
)

// CheckBody returns a reader for the stored body, which is the rest of r after the envelope.
// Instead of io.EOF the reader returns ErrDamaged if the body's length or SHA-256 differs from the
// envelope's, or if anything follows the body.
func (e *Envelope) CheckBody(r io.Reader) io.Reader {
	return &bodyReader{r: r, hash: sha256.New(), left: e.Body.Size, want: e.Body.SHA256}
}

type bodyReader struct {
	r    io.Reader
	hash hash.Hash
	left int64 // bytes that are still expected
	want Digest
	err  error // returned by every further call
}

func (b *bodyReader) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	if len(p) == 0 {
		return 0, nil
	}
	n, err := b.r.Read(p)
	ended := errors.Is(err, io.EOF)
	if int64(n) > b.left {
		n, err, ended = int(b.left), damaged("unexpected data after the body"), false
	}
	b.left -= int64(n)
	b.hash.Write(p[:n])
	if ended {
		err = b.end()
	}
	b.err = err
	return n, err
}

func (b *bodyReader) end() error {
	if b.left > 0 {
		return damaged("read body: %w", io.ErrUnexpectedEOF)
	}
	if Digest(b.hash.Sum(nil)) != b.want {
		return damaged("SHA-256 of the body")
	}
	return io.EOF
}

// Check returns ErrDamaged if the summary of the decoded body differs from the envelope's.
func (e *Envelope) Check(read Summary) error {
	want := e.Summary
	if read.Attestation.IsZero() {
		want.Attestation = Hash{} // it comes from an earlier segment
	}
	if want != read {
		return damaged("the envelope lists revisions %d to %d with %d events, but the body contains %d to %d with %d",
			want.First, want.Last, want.Events, read.First, read.Last, read.Events)
	}
	return nil
}

// source is a reader that remembers its own errors, to distinguish them from a file that is too
// short.
type source struct {
	io.Reader
	err error // other than io.EOF
}

func (s *source) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if err != nil && err != io.EOF {
		s.err = err
	}
	return n, err
}

// fill reads all of b. If the source ends early, the segment is damaged.
func (s *source) fill(b []byte) error {
	if _, err := io.ReadFull(s, b); err != nil {
		return s.ended()
	}
	return nil
}

// ended returns the reason why there were too few bytes.
func (s *source) ended() error {
	if s.err != nil {
		return s.err
	}
	return damaged("%w", io.ErrUnexpectedEOF)
}
