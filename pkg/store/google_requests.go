package store

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"cloud.google.com/go/auth"
	"cloud.google.com/go/storage"
	"gocloud.dev/blob"
)

// This file limits the requests of Google's client, which would otherwise repeat them until the context ends.

const (
	// googleAttempts limits how many times a request is sent. The clients of S3 and Azure try three and four times.
	googleAttempts = 4
	// googleChunk is how much of an upload is in memory, to be sent again if a request fails. Google recommends at
	// least 8 MiB: https://cloud.google.com/storage/docs/performing-resumable-uploads
	googleChunk = 8 << 20
	// googleChunkDeadline is how long a failing chunk is retried. It includes the time spent sending, so with Google's
	// default of 32 s, a single broken connection would end an upload over a slow link.
	googleChunkDeadline = time.Hour
)

// isTransientAtGoogle reports whether the same request may succeed in a moment: the server is in trouble, or the
// connection broke. https://cloud.google.com/storage/docs/retry-strategy
func isTransientAtGoogle(err error) bool {
	if status, _ := answerOf(err); status != 0 {
		return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status >= 500
	}
	if token, ok := errors.AsType[*auth.Error](err); ok {
		return token.Temporary()
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return !dns.IsNotFound
	}
	return err != nil && !errors.As(err, new(final))
}

// limitGoogleUpload counts the attempts of each chunk, because storage.WithMaxAttempts doesn't apply to uploads. It does
// nothing for other stores.
func limitGoogleUpload(as func(any) bool) {
	var object **storage.ObjectHandle
	if !as(&object) {
		return
	}
	failed := 0
	*object = (*object).Retryer(storage.WithErrorFunc(func(err error) bool {
		if err == nil {
			failed = 0
			return false
		}
		failed++
		return failed < googleAttempts && isTransientAtGoogle(err)
	}))
	var w *storage.Writer
	if as(&w) {
		w.ChunkSize, w.ChunkRetryDeadline = min(w.ChunkSize, googleChunk), googleChunkDeadline
	}
}

// shortenGoogleListing asks only for what a listing uses, which is about a tenth of an object's description.
func shortenGoogleListing(as func(any) bool) error {
	var query *storage.Query
	if !as(&query) {
		return nil
	}
	query.Projection = storage.ProjectionNoACL
	return query.SetAttrSelection([]string{"Name", "Size", "Updated"})
}

// isDecompressed reports whether Google sends other bytes than it has stored. It then ignores ranges too:
// https://cloud.google.com/storage/docs/transcoding
func isDecompressed(r *blob.Reader) bool {
	var google *storage.Reader
	return r.As(&google) && google.Attrs.Decompressed
}

// withoutUploadURL removes the URL of an upload from an error. It is a secret: whoever has it can write to the object.
func withoutUploadURL(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok && strings.Contains(request.URL, "upload_id=") {
		return request.Err
	}
	return err
}

type answeredKey struct{}

// withOneAnswer returns a context for opening a reader, and a func to call once it is open. Google's reader would
// continue a broken download without a limit. In this context it fails instead, and [download] decides how to go on.
func withOneAnswer(ctx context.Context) (_ context.Context, opened func()) {
	answered := new(atomic.Bool)
	return context.WithValue(ctx, answeredKey{}, answered), func() { answered.Store(true) }
}

// googleTransport enforces withOneAnswer, and names this program for the bucket's audit log.
type googleTransport struct{ next http.RoundTripper }

func (g googleTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if answered, ok := r.Context().Value(answeredKey{}).(*atomic.Bool); ok && answered.Load() {
		return nil, final{&StallError{r.URL.Host, errors.New("the connection was closed early, or has stalled")}}
	}
	r = r.Clone(r.Context())
	r.Header.Set("User-Agent", r.UserAgent()+" kubectl-etcd")
	return g.next.RoundTrip(r)
}
