package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync"
)

// A large object is read in parts, partsAtOnce of them at a time. One connection would be limited by the time of a round
// trip, and by what the store gives to each.
const partSize, partsAtOnce = 2 << 20, 8

var partBuffers = sync.Pool{New: func() any { return bytes.NewBuffer(make([]byte, 0, partSize+bytes.MinRead)) }}

// openParts is open for all of an object that should have size bytes. The parts may be of different versions of the
// object, so the caller must check a hash.
func (b *Bucket) openParts(ctx context.Context, key string, size int64) (io.ReadCloser, error) {
	if b.dir != "" || size <= partSize {
		return b.open(ctx, key, -1)
	}
	first, err := b.openRange(ctx, key, 0, partSize)
	if errors.Is(err, errNoRanges) {
		return b.open(ctx, key, -1)
	}
	if err != nil {
		return nil, err
	}
	var offsets []int64
	for offset := int64(0); offset < min(first.size, size+1); offset += partSize { // a longer object is noticed
		offsets = append(offsets, offset)
	}
	total := first.size
	get := func(ctx context.Context, offset int64) (_ *bytes.Buffer, err error) {
		part := first
		if offset > 0 {
			if part, err = b.openRange(ctx, key, offset, min(partSize, total-offset)); err != nil {
				return nil, err
			}
			defer part.Close() //nolint:errcheck // only read
		}
		buffer, _ := partBuffers.Get().(*bytes.Buffer)
		buffer.Reset()
		_, err = buffer.ReadFrom(io.LimitReader(part, partSize))
		return buffer, err
	}
	r := &partsReader{first: first, part: &bytes.Buffer{}}
	r.next, r.stop = iter.Pull2(readAhead(ctx, offsets, partsAtOnce, func(int64) int64 { return partSize }, get, func(*bytes.Buffer) {}))
	return r, nil
}

var errNoRanges = errors.New("the store doesn't send parts of an object")

// openRange opens a part of an object in an object store.
func (b *Bucket) openRange(ctx context.Context, key string, offset, length int64) (*download, error) {
	r, err := b.newReader(ctx, key, offset, length)
	if err != nil {
		return nil, err
	}
	version, part := describe(r)
	if !strings.HasPrefix(part, fmt.Sprintf("bytes %d-", offset)) || r.Size() <= 0 {
		return nil, joinClose(fmt.Errorf("get %s: %w", key, errNoRanges), r, key)
	}
	return &download{ctx: ctx, bucket: b, key: key, offset: offset, length: offset + length, body: r, version: version, size: r.Size()}, nil
}

// partsReader joins the parts of an object.
type partsReader struct {
	first io.Closer
	next  func() (*bytes.Buffer, error, bool)
	stop  func()
	part  *bytes.Buffer
	err   error
}

func (r *partsReader) Read(p []byte) (int, error) {
	for r.err == nil && r.part.Len() == 0 {
		part, err, more := r.next()
		switch {
		case err != nil:
			r.err = err
		case !more:
			r.err = io.EOF
		default:
			if r.part.Cap() >= partSize {
				partBuffers.Put(r.part)
			}
			r.part = part
		}
	}
	if r.err != nil {
		return 0, r.err
	}
	return r.part.Read(p)
}

func (r *partsReader) Close() error {
	r.stop()
	return r.first.Close()
}
