package gcs

import (
	"cmp"
	"context"
	"encoding/base64"
	"io"
	"time"

	"gocloud.dev/blob/driver"
	"google.golang.org/api/googleapi"
	"google.golang.org/api/storage/v1"
)

// chunkSize is how much of an upload is in memory, to be sent again if a request fails. Google
// recommends at least 8 MiB: https://cloud.google.com/storage/docs/performing-resumable-uploads
const chunkSize = 8 << 20

// chunkDeadline is how long a failing chunk is retried. It includes the time spent sending, so with Google's default of
// 32 s, a single broken connection would end an upload over a slow link.
const chunkDeadline = time.Hour

// writer passes what is written to an upload that runs in a goroutine.
type writer struct {
	*io.PipeWriter
	ctx  context.Context // NewTypedWriter's
	done chan error      // the upload's result
}

// NewTypedWriter starts an upload. The object appears when Google has all of it; an upload that
// never ends leaves none, and Google forgets it after a week.
func (b *bucket) NewTypedWriter(ctx context.Context, key, contentType string, o *driver.WriterOptions) (driver.Writer, error) {
	if key == "" {
		return nil, errNoKey
	}
	if err := before(o.BeforeWrite); err != nil {
		return nil, err
	}
	object := &storage.Object{
		Name: key, ContentType: contentType, CacheControl: o.CacheControl, ContentDisposition: o.ContentDisposition,
		ContentEncoding: o.ContentEncoding, ContentLanguage: o.ContentLanguage, Metadata: o.Metadata,
		Md5Hash: base64.StdEncoding.EncodeToString(o.ContentMD5),
	}
	call := b.service.Objects.Insert(b.name, object).Context(ctx).WithRetry(&b.backoff, limited())
	if o.IfNotExist {
		call.IfGenerationMatch(0)
	}
	content, pipe := io.Pipe()
	w := &writer{PipeWriter: pipe, ctx: ctx, done: make(chan error, 1)}
	go func() {
		call.Media(content, googleapi.ContentType(contentType), googleapi.EnableAutoChecksum(),
			googleapi.ChunkSize(cmp.Or(o.BufferSize, chunkSize)), googleapi.ChunkRetryDeadline(chunkDeadline))
		_, err := call.Do()
		err = withoutQuery(err)
		_ = content.CloseWithError(err) // unblocks a waiting Write
		w.done <- err
	}()
	return w, nil
}

// Close completes the object, or cancels the upload if the context has ended.
func (w *writer) Close() error {
	_ = w.CloseWithError(w.ctx.Err()) // without an error the content ends here
	err := <-w.done
	if err != nil && w.ctx.Err() != nil {
		return w.ctx.Err()
	}
	return err
}
