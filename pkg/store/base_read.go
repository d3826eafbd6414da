package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/klauspost/compress/zstd"
)

// OpenBase returns a base as etcd streamed it, and never more bytes than its .info says. The reader
// returns io.EOF only if size and hashes match the .info, and otherwise ErrDamaged. Errors are
// ErrOrigin, ErrSealed, ErrNotFound and the store's.
//
// If only trusted writers' objects are read, the object is read twice: nothing is decrypted or decompressed until the
// whole object has matched the hash that its writer signed. A copy on disk would save the second read, but it needs
// space, and would contain Secrets in plain text if the archive is not encrypted. If the object is replaced between the
// two reads, the second one ends with ErrDamaged.
func (a *Archive) OpenBase(ctx context.Context, timeline TimelineID, b Base) (io.ReadCloser, error) {
	return a.openBase(ctx, timeline, b, false, sha256.New())
}

// ReadBase is OpenBase for someone who waits. It uses all cores, several connections and 40 MB of memory. It checks what
// it returns, but not the hash of the stored bytes, unless that is needed for a signature.
func (a *Archive) ReadBase(ctx context.Context, timeline TimelineID, b Base) (io.ReadCloser, error) {
	return a.openBase(ctx, timeline, b, true, sha256.New())
}

// openBase leaves the SHA-256 of the unpacked bytes to the caller if sum is nil.
func (a *Archive) openBase(ctx context.Context, timeline TimelineID, b Base, fast bool, sum hash.Hash) (io.ReadCloser, error) {
	if b.Refused != nil {
		return nil, b.Refused
	}
	if a.requiresSignature() {
		err := a.checkStored(ctx, timeline, b, fast)
		if errors.Is(err, ErrDamaged) {
			return damagedBase{err}, nil
		}
		if err != nil {
			return nil, err
		}
	}
	object := a.baseObject(b.Mark, b.Sealed)
	r, err := a.openStored(ctx, timeline, b, fast)
	if err != nil {
		return nil, err
	}
	reader := &baseReader{object: a.key(timeline, object), info: b.Info, raw: r, stored: &tally{r: r, sum: sha256.New()}, sum: sum}
	cores := 1
	if fast {
		reader.stored.sum, cores = nil, 4
	}
	plain, err := a.keys.unseal(reader.stored, b.Sealed)
	if err == nil {
		reader.zstd, err = zstd.NewReader(plain, zstd.WithDecoderConcurrency(cores), zstd.WithDecoderMaxWindow(zstdWindow),
			zstd.WithDecoderLowmem(!fast), zstd.IgnoreChecksum(fast))
	}
	if err != nil {
		return nil, joinClose(reader.stored.blame(reader.object, fmt.Errorf("open %s: %w", reader.object, err)), r, object)
	}
	return reader, nil
}

// openStored opens the object that has a base's data.
func (a *Archive) openStored(ctx context.Context, timeline TimelineID, b Base, fast bool) (io.ReadCloser, error) {
	key := a.key(timeline, a.baseObject(b.Mark, b.Sealed))
	if fast {
		return a.bucket.openParts(ctx, key, b.Info.StoredSize)
	}
	return a.bucket.open(ctx, key, -1)
}

// damagedBase returns an error instead of a base's bytes.
type damagedBase struct{ error }

func (b damagedBase) Read([]byte) (int, error) { return 0, b.error }

func (damagedBase) Close() error { return nil }

var errTooMuch = errors.New("it unpacks to more than the size in its .info")

// baseReader decompresses a base, and checks size and hashes at the end.
type baseReader struct {
	object string
	info   Info
	raw    io.Closer
	stored *tally
	zstd   *zstd.Decoder
	n      int64
	sum    hash.Hash
	err    error
}

func (r *baseReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	left := r.info.Size - r.n
	if int64(len(p)) > left {
		p = p[:left+1] // read one byte more than expected, to notice a longer object
	}
	n, err := r.zstd.Read(p)
	if int64(n) > left {
		n, err = int(left), errTooMuch
	}
	r.n += int64(n)
	if r.sum != nil {
		r.sum.Write(p[:n])
	}
	if err != nil {
		r.err = r.end(err)
	}
	return n, r.err
}

// end returns the error for the end of the base. Errors of zstd and age mean damage, unless the
// store failed to deliver the bytes.
func (r *baseReader) end(err error) error {
	r.zstd.Close() // it may read in another goroutine
	switch {
	case r.stored.err != nil:
		return fmt.Errorf("get %s: %w", r.object, r.stored.err)
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("read %s: %w", r.object, damaged("%w", err))
	case r.n != r.info.Size || r.sum != nil && hex.EncodeToString(r.sum.Sum(nil)) != r.info.SHA256:
		return fmt.Errorf("read %s: %w", r.object, damaged("it doesn't match its .info"))
	}
	if _, err := io.Copy(io.Discard, r.stored); err != nil {
		return fmt.Errorf("get %s: %w", r.object, err)
	}
	if r.stored.n != r.info.StoredSize || r.stored.sum != nil && hex.EncodeToString(r.stored.sum.Sum(nil)) != r.info.StoredSHA256 {
		return fmt.Errorf("read %s: %w", r.object, damaged("it doesn't match its .info"))
	}
	return io.EOF
}

func (r *baseReader) Close() error {
	r.zstd.Close()
	return r.raw.Close()
}

// tally counts and hashes what is read through it, and remembers an error of the store.
type tally struct {
	r   io.Reader
	n   int64
	sum hash.Hash // may be nil
	err error
}

func (t *tally) Read(p []byte) (int, error) {
	n, err := t.r.Read(p)
	t.n += int64(n)
	if t.sum != nil {
		t.sum.Write(p[:n])
	}
	if err != nil && !errors.Is(err, io.EOF) {
		t.err = err
	}
	return n, err
}

// blame returns the store's error instead of err, if there was one: an object that didn't arrive is not damaged.
func (t *tally) blame(key string, err error) error {
	if t.err != nil {
		return fmt.Errorf("get %s: %w", key, t.err)
	}
	return err
}

// CheckStored compares a base's stored object with its .info. It needs no key to decrypt.
func (a *Archive) CheckStored(ctx context.Context, timeline TimelineID, b Base) error {
	return a.checkStored(ctx, timeline, b, false)
}

func (a *Archive) checkStored(ctx context.Context, timeline TimelineID, b Base, fast bool) (err error) {
	if b.Refused != nil {
		return b.Refused
	}
	object := a.key(timeline, a.baseObject(b.Mark, b.Sealed))
	r, err := a.openStored(ctx, timeline, b, fast)
	if err != nil {
		return err
	}
	defer func() { err = joinClose(err, r, object) }()
	h := sha256.New()
	n, err := io.Copy(h, r)
	if err != nil {
		return fmt.Errorf("get %s: %w", object, err)
	}
	if n != b.Info.StoredSize || hex.EncodeToString(h.Sum(nil)) != b.Info.StoredSHA256 {
		return fmt.Errorf("read %s: %w", object, damaged("it doesn't match its .info"))
	}
	return nil
}
