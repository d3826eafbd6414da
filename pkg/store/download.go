package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"cloud.google.com/go/storage"
	azblob "github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"gocloud.dev/blob"
)

// maxBreaks is how many times in a row a download may break without any new data.
const maxBreaks = 3

// download reads an object. If the connection breaks or stalls, it continues with the next byte of the same object.
type download struct {
	ctx     context.Context // open's
	bucket  *Bucket
	key     string
	length  int64 // the offset at which it ends; -1 means all
	body    *blob.Reader
	version string
	size    int64 // of the object; 0 or less if the answer didn't say
	offset  int64
	breaks  int
	err     error
}

func (d *download) Read(p []byte) (int, error) {
	for d.err == nil {
		n, err := d.body.Read(p)
		if d.offset += int64(n); n > 0 {
			d.breaks = 0
		}
		if errors.Is(err, io.EOF) {
			err = d.end()
		}
		switch {
		case err == nil:
			return n, nil
		case errors.Is(err, io.EOF):
			d.err = io.EOF
		default:
			d.err = d.resume(err)
		}
		if n > 0 {
			return n, nil
		}
	}
	return 0, d.err
}

// end returns io.EOF if everything has arrived. An answer without a length looks complete wherever it is cut.
func (d *download) end() error {
	if d.offset == d.length {
		return io.EOF
	}
	if d.size <= 0 {
		attributes, err := d.bucket.Attributes(d.ctx, d.key)
		if err != nil {
			d.breaks = maxBreaks // that request has had its attempts
			return err
		}
		d.size = attributes.Size
	}
	if d.offset < d.size {
		return &failure{ErrUnreachable, fmt.Errorf("the download ended after %d of %d bytes", d.offset, d.size)}
	}
	return io.EOF
}

// resume requests the rest after a break, or returns why it can't.
func (d *download) resume(broken error) error {
	broken = d.bucket.explainObject(d.ctx, d.key, broken)
	d.breaks++
	if d.breaks >= maxBreaks || !errors.Is(broken, ErrUnreachable) {
		return broken
	}
	if d.offset == d.length || d.size > 0 && d.offset == d.size {
		return io.EOF
	}
	rest := d.length
	if rest > 0 {
		rest -= d.offset
	}
	body, err := d.bucket.requestRange(d.ctx, d.key, d.offset, rest)
	if err != nil {
		return d.bucket.explainObject(d.ctx, d.key, err)
	}
	_ = d.body.Close() // it is broken
	d.body = body
	switch version, part := describe(body); {
	case version != d.version:
		return fmt.Errorf("%w, and the object was replaced meanwhile", broken)
	case d.offset > 0 && !strings.HasPrefix(part, fmt.Sprintf("bytes %d-", d.offset)):
		return fmt.Errorf("%w, and the store can't continue a download", broken)
	}
	return nil
}

func (d *download) Close() error { return d.body.Close() }

// describe returns what identifies the version of an object, and at least the start of the answer's Content-Range.
func describe(r *blob.Reader) (version, part string) {
	var (
		amazon s3.GetObjectOutput
		azure  azblob.DownloadStreamResponse
		google *storage.Reader
	)
	switch {
	case r.As(&amazon):
		version, part = aws.ToString(amazon.ETag), aws.ToString(amazon.ContentRange)
	case r.As(&azure) && azure.ETag != nil:
		version, part = string(*azure.ETag), aws.ToString(azure.ContentRange)
	case r.As(&google):
		version, part = strconv.FormatInt(google.Attrs.Generation, 10), fmt.Sprintf("bytes %d-", google.Attrs.StartOffset)
	}
	if version == "" {
		version = r.ModTime().String()
	}
	return version, part
}
