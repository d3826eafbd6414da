package gcs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"gocloud.dev/blob/driver"
)

// reader reads a range of an object. If the connection breaks, it continues with the next byte
// of the same generation of the object.
type reader struct {
	b          *bucket
	ctx        context.Context // NewRangeReader's
	key        string
	next, end  int64 // offsets of the next byte and just past the last one; end is -1 until the first response
	generation int64
	body       io.ReadCloser // nil after the connection broke
	attributes driver.ReaderAttributes
}

// NewRangeReader opens an object.
func (b *bucket) NewRangeReader(ctx context.Context, key string, offset, length int64, o *driver.ReaderOptions) (driver.Reader, error) {
	if err := before(o.BeforeRead); err != nil {
		return nil, err
	}
	if length == 0 {
		return b.emptyReader(ctx, key)
	}
	r := &reader{b: b, ctx: ctx, key: key, next: offset, end: -1}
	if length > 0 {
		r.end = offset + length
	}
	err := b.retry(ctx, r.open)
	if offset == 0 && statusOf(err) == http.StatusRequestedRangeNotSatisfiable {
		return b.emptyReader(ctx, key) // an empty object has no first byte
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

// emptyReader returns a reader of no bytes, if the object exists.
func (b *bucket) emptyReader(ctx context.Context, key string) (driver.Reader, error) {
	a, err := b.Attributes(ctx, key)
	if err != nil {
		return nil, err
	}
	return &reader{attributes: driver.ReaderAttributes{ContentType: a.ContentType, ModTime: a.ModTime, Size: a.Size}}, nil
}

// open requests the rest of the range. It always asks for a range: net/http would let the
// server compress an answer to a request without one.
func (r *reader) open() error {
	call := r.b.service.Objects.Get(r.b.name, r.key).Context(r.ctx)
	if r.generation != 0 {
		call.Generation(r.generation)
	}
	rest := fmt.Sprintf("bytes=%d-", r.next)
	if r.end >= 0 {
		rest += strconv.FormatInt(r.end-1, 10)
	}
	call.Header().Set("Range", rest)
	res, err := call.Download()
	if err != nil {
		return err
	}
	// The service decompresses such an object and ignores the range. We write none, so it reads as empty: the caller
	// then reports damage, and continues with the other objects.
	if res.Header.Get("X-Goog-Stored-Content-Encoding") == "gzip" && res.Header.Get("Content-Range") == "" {
		r.end = r.next
		return res.Body.Close()
	}
	var first, last, size int64
	contentRange := res.Header.Get("Content-Range")
	if _, err := fmt.Sscanf(contentRange, "bytes %d-%d/%d", &first, &last, &size); err != nil || first != r.next {
		_ = res.Body.Close()
		return fmt.Errorf("asked for %q, the server sent %q", rest, contentRange)
	}
	r.body, r.end = res.Body, last+1
	r.generation, _ = strconv.ParseInt(res.Header.Get("X-Goog-Generation"), 10, 64)
	modified, _ := http.ParseTime(res.Header.Get("Last-Modified"))
	r.attributes = driver.ReaderAttributes{ContentType: res.Header.Get("Content-Type"), ModTime: modified, Size: size}
	return nil
}

// Read gives up if several attempts in a row return no data.
func (r *reader) Read(p []byte) (n int, err error) {
	if r.next == r.end {
		return 0, io.EOF
	}
	err = r.b.retry(r.ctx, func() (err error) {
		if r.body == nil {
			if err := r.open(); err != nil {
				return err
			}
		}
		n, err = r.body.Read(p)
		r.next += int64(n)
		if n > 0 || err == nil {
			return nil // the next Read gets the error again
		}
		_ = r.body.Close()
		r.body = nil
		if errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF
		}
		return err
	})
	return n, err
}

// Close ends the request.
func (r *reader) Close() error {
	if r.body == nil {
		return nil
	}
	return r.body.Close()
}

// Attributes returns what the server sent with the content.
func (r *reader) Attributes() *driver.ReaderAttributes { return &r.attributes }

// As gives access to none of Google's types.
func (r *reader) As(any) bool { return false }
