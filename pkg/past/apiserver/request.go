package apiserver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// These limit the load on the API server. Its flow control counts a watch only until that has started.
const (
	mostRequests = 8
	mostWatches  = 128
)

const (
	// requestLimit is the API server's own, which a proxy before it may lack.
	requestLimit = time.Minute
	// A request that fails is sent mostTries times, unless the failure took longer than slowFailure: etcd forgets meanwhile.
	mostTries   = 3
	slowFailure = 10 * time.Second
	retryPause  = 300 * time.Millisecond
)

// request sends one request, once few enough are under way. It repeats the request after a failure that may pass.
func (s *Source) request(ctx context.Context, send func(context.Context) error) error {
	for try := 1; ; try++ {
		var took time.Duration
		err := holding(ctx, s.requests, func() error {
			ctx, cancel := context.WithTimeout(ctx, requestLimit)
			defer cancel()
			defer func(began time.Time) { took = time.Since(began) }(time.Now())
			return send(ctx)
		})
		if try == mostTries || took > slowFailure || !mayPass(err) {
			return err
		}
		if err := deadline.Sleep(ctx, time.Duration(try)*retryPause); err != nil {
			return err
		}
	}
}

// holding calls do while it has one of the places of a channel.
func holding(ctx context.Context, places chan struct{}, do func() error) error {
	select {
	case places <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-places }()
	return do()
}

// mayPass reports whether a request may succeed if it is sent again.
func mayPass(err error) bool {
	if answer, answered := errors.AsType[*apierrors.StatusError](err); answered {
		return answer.ErrStatus.Code == http.StatusTooManyRequests || answer.ErrStatus.Code >= http.StatusInternalServerError
	}
	return err != nil && !errors.Is(err, context.Canceled)
}

// explain returns the error of a list at a revision. It is a [past.UnreadError], unless the revision is compacted or the
// failure is the same for all types.
func (t *table) explain(ctx context.Context, revision int64, err error) error {
	connection, unanswered := errors.AsType[*url.Error](err)
	switch {
	case apierrors.IsResourceExpired(err), apierrors.IsGone(err):
		return forgotten(revision)
	case ctx.Err() != nil, apierrors.IsUnauthorized(err), unanswered && !connection.Timeout():
		return fmt.Errorf("list %s: %w", t.name(), err)
	}
	return t.unreadable(err)
}

func forgotten(revision int64) error {
	return fmt.Errorf("%w: it was compacted beyond %d", past.ErrForgotten, revision)
}

func (t *table) unreadable(cause error) *past.UnreadError {
	return &past.UnreadError{Type: t.name(), Namespaced: t.namespaced, Err: cause}
}

// tolerate returns nil for the failure of this type during a read of several, and records it for [Source.Unread]. The type
// then answers with what its journal has, or is left out if it has none. The caller has the table's lock.
func (t *table) tolerate(err error, several bool) error {
	failure, own := errors.AsType[*past.UnreadError](err)
	if !own || !several || t.scope.name != "" {
		return err
	}
	t.unread.CompareAndSwap(nil, failure)
	t.stalled.Store(true)
	t.omitted.Store(t.journal == nil)
	return nil
}

// readHeaders returns a transport that notes the API server's clock. It also keeps client-go from waiting for the watch cache
// of a type: with one unreadable object, that never gets ready. Flow control answers in plain text, and is still waited for.
func (s *Source) readHeaders(next http.RoundTripper) http.RoundTripper {
	return transport(func(r *http.Request) (*http.Response, error) {
		answer, err := next.RoundTrip(r)
		if err != nil {
			return nil, err
		}
		if date, err := http.ParseTime(answer.Header.Get("Date")); err == nil {
			s.ahead.Store(int64(time.Until(date)))
		}
		if answer.StatusCode == http.StatusTooManyRequests && strings.HasPrefix(answer.Header.Get("Content-Type"), "application/") {
			answer.Header.Del("Retry-After")
		}
		return answer, nil
	})
}

type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }
