package etcd

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// SnapshotStream is a snapshot as etcd sends it: the database, followed by its SHA-256 (32 bytes).
type SnapshotStream struct {
	io.ReadCloser
	Size int64 // expected bytes, including the SHA-256; 0 if the server didn't send it
}

// WriteTo writes the rest of the stream to w without an additional copy. io.Copy uses it.
func (s *SnapshotStream) WriteTo(w io.Writer) (int64, error) {
	if direct, ok := s.ReadCloser.(io.WriterTo); ok {
		return direct.WriteTo(w)
	}
	return io.Copy(w, struct{ io.Reader }{s.ReadCloser})
}

// SHA256 returns the SHA-256 of the whole stream in hex, like sha256sum for a file with the snapshot.
// It returns "" until the end has been read. (The SHA-256 at the end of the stream is of the database
// only.)
func (s *SnapshotStream) SHA256() string {
	if r, ok := s.ReadCloser.(*snapshotReader); ok && errors.Is(r.err, io.EOF) {
		return hex.EncodeToString(r.check.whole())
	}
	return ""
}

// Snapshot reads a snapshot of the member's database. The stream returns io.EOF only if the SHA-256 at
// its end matches the database, and otherwise ErrIncomplete or ErrHashMismatch. The caller must close
// it. While it is open, the member can't reuse free pages.
func (c *Client) Snapshot(ctx context.Context) (*SnapshotStream, error) {
	ctx, cancel := context.WithCancel(ctx)
	call, err := c.maintenance().Snapshot(ctx, &pb.SnapshotRequest{}, grpc.ForceCodecV2(newChunkCodec()))
	if err != nil {
		cancel()
		return nil, fmt.Errorf("open snapshot: %w", err)
	}
	first, err := call.Recv()
	if err != nil && !errors.Is(err, io.EOF) {
		cancel()
		return nil, fmt.Errorf("open snapshot: %w", err)
	}
	reader := &snapshotReader{call: call, cancel: cancel, blob: first.GetBlob(), check: newTrailer()}
	if err != nil {
		reader.err = reader.finish()
	}
	stream := &SnapshotStream{ReadCloser: reader}
	if remaining := first.GetRemainingBytes(); remaining > 0 || len(first.GetBlob())%512 == 0 {
		reader.size = int64(remaining) + int64(len(first.GetBlob())) + sha256.Size
	}
	stream.Size = reader.size
	return stream, nil
}

// snapshotReader reads the messages of a Snapshot call as one stream, and verifies the SHA-256.
type snapshotReader struct {
	call   grpc.ServerStreamingClient[pb.SnapshotResponse]
	cancel context.CancelFunc
	size   int64  // expected bytes, including the SHA-256; 0 if unknown
	blob   []byte // the unread part of the current message
	check  *trailer
	err    error // set at the end
}

func (r *snapshotReader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if err := r.fill(); err != nil {
		return 0, err
	}
	n := copy(p, r.blob)
	r.take(n)
	return n, nil
}

func (r *snapshotReader) WriteTo(w io.Writer) (written int64, err error) {
	for {
		switch err := r.fill(); {
		case errors.Is(err, io.EOF):
			return written, nil
		case err != nil:
			return written, err
		}
		n, err := w.Write(r.blob)
		r.take(n)
		written += int64(n)
		if err != nil {
			return written, err
		}
	}
}

// Close ends the call, so that the member can reuse its free pages.
func (r *snapshotReader) Close() error {
	r.cancel()
	r.blob = nil
	if r.err == nil {
		r.err = errors.New("snapshot stream is closed")
	}
	return nil
}

// take removes n bytes from the blob, and adds them to the hash.
func (r *snapshotReader) take(n int) {
	r.check.Write(r.blob[:n])
	r.blob = r.blob[n:]
}

// fill receives the next message if the blob is empty.
func (r *snapshotReader) fill() error {
	for len(r.blob) == 0 && r.err == nil {
		message, err := r.call.Recv()
		switch {
		case errors.Is(err, io.EOF):
			r.err = r.finish()
		case err != nil:
			r.err = r.interrupted(err)
		default:
			r.blob = message.Blob
		}
	}
	if len(r.blob) > 0 {
		return nil
	}
	return r.err
}

// finish checks the stream at its end. It returns io.EOF if the stream is complete and correct.
func (r *snapshotReader) finish() error {
	switch got := r.check.total; {
	case r.size > 0 && got < r.size:
		return fmt.Errorf("%w: %d of %d bytes arrived", ErrIncomplete, got, r.size)
	// The size of a bbolt database is a multiple of 512 bytes. The SHA-256 adds 32.
	case got%512 != sha256.Size:
		return fmt.Errorf("%w: %d bytes arrived, without the final sha256", ErrIncomplete, got)
	case !r.check.agrees():
		return ErrHashMismatch
	}
	return io.EOF
}

func (r *snapshotReader) interrupted(err error) error {
	if errors.Is(err, context.Canceled) {
		return fmt.Errorf("read snapshot: %w", err)
	}
	return fmt.Errorf("%w after %d of %d bytes: %w", ErrIncomplete, r.check.total, r.size, err)
}

// trailer hashes a stream without its last 32 bytes, and compares them with the hash.
type trailer struct {
	sum   hash.Hash
	last  []byte // at most 32 bytes
	total int64
}

func newTrailer() *trailer {
	return &trailer{sum: sha256.New(), last: make([]byte, 0, 2*sha256.Size)}
}

func (t *trailer) Write(p []byte) {
	t.total += int64(len(p))
	if len(p) >= sha256.Size {
		t.sum.Write(t.last)
		cut := len(p) - sha256.Size
		t.sum.Write(p[:cut])
		t.last = append(t.last[:0], p[cut:]...)
		return
	}
	t.last = append(t.last, p...)
	if over := len(t.last) - sha256.Size; over > 0 {
		t.sum.Write(t.last[:over])
		t.last = append(t.last[:0], t.last[over:]...)
	}
}

// whole returns the hash of the whole stream, including the last 32 bytes.
func (t *trailer) whole() []byte {
	sum, err := t.sum.(hash.Cloner).Clone() // never fails for SHA-256
	if err != nil {
		return nil
	}
	sum.Write(t.last)
	return sum.Sum(nil)
}

func (t *trailer) agrees() bool {
	return len(t.last) == sha256.Size && bytes.Equal(t.sum.Sum(nil), t.last)
}
