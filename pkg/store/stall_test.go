package store_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const limit = 20 * time.Second

// pipes is a listener without a network, so that the tests run on synctest's clock.
type pipes struct {
	conns chan net.Conn
	once  sync.Once
}

func (p *pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}
func (p *pipes) Close() error   { p.once.Do(func() { close(p.conns) }); return nil }
func (p *pipes) Addr() net.Addr { return &net.UnixAddr{} }

// exchange sends one request and reads its answer, with a pause after each byte.
func exchange(ctx context.Context, body io.Reader, pause time.Duration, serve http.HandlerFunc) (string, error) {
	listener, server := &pipes{conns: make(chan net.Conn)}, &http.Server{Handler: serve}
	go server.Serve(listener) //nolint:errcheck // it returns when it is closed
	defer server.Close()
	client := &http.Client{Transport: &store.StallTransport{Limit: limit, Base: &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			listener.conns <- theirs
			return ours, nil
		},
	}}}
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://store/key", body)
	if err != nil {
		return "", err
	}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	got, err := io.ReadAll(slow{response.Body, pause})
	return string(got), err
}

// slow reads one byte at a time, each after a pause.
type slow struct {
	r     io.Reader
	pause time.Duration
}

func (s slow) Read(p []byte) (int, error) {
	time.Sleep(s.pause)
	return s.r.Read(p[:1])
}

func silent(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func TestSilenceEndsARequest(t *testing.T) {
	for name, serve := range map[string]http.HandlerFunc{
		"before the answer": silent,
		"in the answer": func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, "half")
			w.(http.Flusher).Flush()
			silent(w, r)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := store.WithAbort(t.Context())
			defer cancel()
			began := time.Now()
			_, err := exchange(ctx, nil, 0, serve)
			if took := time.Since(began); err == nil || took != limit || context.Cause(ctx).Error() != "store: no answer for 20s" {
				t.Errorf("%s: %v after %s, with the cause %v", name, err, took, context.Cause(ctx))
			}
		})
	}
}

func TestUploadThatIsNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Second) // the server lingers before it closes a connection
		done := make(chan struct{})
		defer close(done)
		_, err := exchange(t.Context(), strings.NewReader(strings.Repeat("x", 1<<20)), 0, func(http.ResponseWriter, *http.Request) { <-done })
		if !errors.As(err, new(*store.StallError)) || errors.Is(err, context.Canceled) {
			t.Errorf("%v, want a stall", err)
		}
	})
}

func TestSlowIsNotStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, err := exchange(t.Context(), slow{strings.NewReader("abc"), time.Hour}, time.Hour, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			for i := range body {
				time.Sleep(limit - time.Second)
				_, _ = w.Write(body[i : i+1])
				w.(http.Flusher).Flush()
			}
		})
		if err != nil || got != "abc" {
			t.Errorf("%q, %v", got, err)
		}
	})
}

func TestExtraTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, err := exchange(store.WithExtra(t.Context(), time.Minute), nil, 0, func(http.ResponseWriter, *http.Request) { time.Sleep(time.Minute) }); err != nil {
			t.Error(err)
		}
	})
}

func TestClosedConnectionIsNoEnd(t *testing.T) {
	_, err := exchange(t.Context(), nil, 0, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	if !errors.As(err, new(*store.StallError)) || errors.Is(err, io.EOF) {
		t.Errorf("%v, want an Error that is not io.EOF", err)
	}
}
