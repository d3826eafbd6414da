package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// This part of the package ends HTTP requests that make no progress. A transfer may take any time while bytes move, and the time
// that the caller needs to produce or consume a body doesn't count.

// StallError is a failure of the connection to a server. It never matches io.EOF, which readers take for a regular end.
type StallError struct {
	Host string
	Err  error
}

func (e *StallError) Error() string { return e.Host + ": " + e.Err.Error() }
func (e *StallError) Unwrap() error { return e.Err }

// ConnectionError makes AWS's SDK try the request again, also if it was the answer's body that broke off.
func (e *StallError) ConnectionError() bool { return true }

var errClosed = errors.New("the connection was closed early")

// StallTransport is an http.RoundTripper with a limit on the time without progress. Its errors are *Error, unless the
// request's context has ended.
type StallTransport struct {
	Base  *http.Transport
	Limit time.Duration
}

type (
	extraKey struct{}
	abortKey struct{}
)

// WithExtra adds to the limit of the requests in ctx, for those that a server needs long to answer.
func WithExtra(ctx context.Context, extra time.Duration) context.Context {
	return context.WithValue(ctx, extraKey{}, extra)
}

// WithAbort returns a context that ends as soon as one of its requests stalls, with that *Error as its cause. So the
// caller learns of the stall at once, and not after a client's further attempts.
func WithAbort(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	return context.WithValue(ctx, abortKey{}, cancel), func() { cancel(nil) }
}

// buffered is how much of an upload may still be in the kernel's buffers when it looks sent. Such an upload gets up to
// half the limit more for its answer.
const buffered = 4 << 20

// RoundTrip sends one request.
func (t *StallTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	extra, _ := r.Context().Value(extraKey{}).(time.Duration)
	extra += t.Limit / 2 / buffered * time.Duration(min(max(r.ContentLength, 0), buffered))
	w := t.watch(r, t.Limit+extra)
	r = r.WithContext(w.ctx)
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = &upload{r.Body, w}
	}
	response, err := t.Base.RoundTrip(r)
	w.answer()
	if err != nil {
		defer w.cancel(nil)
		return nil, w.explain(err)
	}
	response.Body = &stallDownload{response.Body, w}
	return response, nil
}

// watch is the timer of one request. It runs only while it is the server's turn.
type watch struct {
	caller context.Context
	ctx    context.Context
	cancel context.CancelCauseFunc
	host   string
	limit  time.Duration
	timer  *time.Timer

	mu       sync.Mutex
	answered bool // net/http may still read the upload after that
}

func (t *StallTransport) watch(r *http.Request, limit time.Duration) *watch {
	w := &watch{caller: r.Context(), host: r.URL.Host, limit: limit}
	w.ctx, w.cancel = context.WithCancelCause(w.caller)
	w.timer = time.AfterFunc(limit, func() {
		err := &StallError{w.host, fmt.Errorf("no answer for %s", limit.Round(t.Limit/20))}
		if abort, ok := w.caller.Value(abortKey{}).(context.CancelCauseFunc); ok {
			abort(err)
		}
		t.Base.CloseIdleConnections() // they are probably dead too, and each would use up an attempt
		w.cancel(err)
	})
	return w
}

func (w *watch) answer() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answered = true
	w.timer.Stop()
}

// sending starts or stops the timer, until the answer begins.
func (w *watch) sending(running bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.answered:
	case running:
		w.timer.Reset(w.limit)
	default:
		w.timer.Stop()
	}
}

func (w *watch) explain(err error) error {
	if w.caller.Err() != nil {
		return w.caller.Err()
	}
	if stalled, ok := errors.AsType[*StallError](context.Cause(w.ctx)); ok {
		return stalled
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errClosed
	}
	return &StallError{w.host, err}
}

// upload is a request's body. net/http reads more of it when the connection has taken what it read before.
type upload struct {
	io.ReadCloser
	watch *watch
}

func (u *upload) Read(p []byte) (int, error) {
	u.watch.sending(false)
	defer u.watch.sending(true)
	return u.ReadCloser.Read(p)
}

// stallDownload is an answer's body.
type stallDownload struct {
	body  io.ReadCloser
	watch *watch
}

func (d *stallDownload) Read(p []byte) (int, error) {
	d.watch.timer.Reset(d.watch.limit)
	n, err := d.body.Read(p)
	d.watch.timer.Stop()
	if err != nil && !errors.Is(err, io.EOF) {
		err = d.watch.explain(err)
	}
	return n, err
}

func (d *stallDownload) Close() error {
	defer d.watch.cancel(nil)
	return d.body.Close()
}
