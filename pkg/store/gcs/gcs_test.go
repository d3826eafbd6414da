package gcs

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"
	"google.golang.org/api/storage/v1"
)

// answering opens a bucket whose server gives these answers. It hardly pauses between attempts.
func answering(t *testing.T, answer http.HandlerFunc) *bucket {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	t.Setenv("STORAGE_EMULATOR_HOST", server.URL)
	b, err := open(t.Context(), &url.URL{Scheme: Scheme, Host: "archive"}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	b.backoff.Initial = time.Millisecond
	return b
}

// calls records the requests, as "GET /storage/v1/b/archive/o/x?…".
type calls struct {
	mu   sync.Mutex
	list []string
}

// note gives the number of the request, from 1.
func (c *calls) note(r *http.Request) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append(c.list, r.Method+" "+r.URL.RequestURI())
	return len(c.list)
}

func (c *calls) all() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.list)
}

// TestAnswers checks which requests are retried, and which gocloud.dev code the final error has.
func TestAnswers(t *testing.T) {
	for _, test := range []struct {
		status, asked int
		code          gcerrors.ErrorCode
	}{
		{400, 1, gcerrors.InvalidArgument}, {401, 1, gcerrors.PermissionDenied}, {403, 1, gcerrors.PermissionDenied},
		{404, 1, gcerrors.NotFound}, {412, 1, gcerrors.FailedPrecondition},
		{408, 4, gcerrors.Unknown}, {429, 4, gcerrors.ResourceExhausted}, {500, 4, gcerrors.Unknown}, {503, 4, gcerrors.Unknown},
	} {
		for name, do := range map[string]func(*blob.Bucket) error{
			"read":       func(b *blob.Bucket) error { _, err := b.ReadAll(t.Context(), "x"); return err },
			"list":       func(b *blob.Bucket) error { _, err := b.List(nil).Next(t.Context()); return err },
			"attributes": func(b *blob.Bucket) error { _, err := b.Attributes(t.Context(), "x"); return err },
			"delete":     func(b *blob.Bucket) error { return b.Delete(t.Context(), "x") },
			"copy":       func(b *blob.Bucket) error { return b.Copy(t.Context(), "x", "y", nil) },
			"put":        func(b *blob.Bucket) error { return b.WriteAll(t.Context(), "x", []byte("a"), nil) },
			"put in chunks": func(b *blob.Bucket) error {
				return b.WriteAll(t.Context(), "x", make([]byte, step+1), &blob.WriterOptions{BufferSize: step})
			},
		} {
			t.Run(fmt.Sprintf("%s %d", name, test.status), func(t *testing.T) {
				var asked calls
				b := answering(t, func(w http.ResponseWriter, r *http.Request) {
					asked.note(r)
					http.Error(w, `{"error":{"code":`+fmt.Sprint(test.status)+`,"message":"said by the test"}}`, test.status)
				})
				err := do(blob.NewBucket(b))
				if gcerrors.Code(err) != test.code || !strings.Contains(fmt.Sprint(err), "said by the test") {
					t.Errorf("%v of the code %v, want %v, and what the server said", err, gcerrors.Code(err), test.code)
				}
				if got := asked.all(); len(got) != test.asked {
					t.Errorf("asked %q, want %d times", got, test.asked)
				}
			})
		}
	}
}

// TestComesBack: the caller does not notice a server that recovers, or a connection that broke.
func TestComesBack(t *testing.T) {
	var asked calls
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		switch asked.note(r) {
		case 1:
			http.Error(w, "wait", http.StatusTooManyRequests)
		case 2:
			hangUp()
		case 3:
			cut(w, `{"size":"7",`)
		default:
			say(w, `{"size":"7","updated":"2026-07-25T12:00:00Z"}`)
		}
	})
	a, err := b.Attributes(t.Context(), "x")
	if err != nil || a.Size != 7 || a.ModTime.Hour() != 12 {
		t.Fatalf("%+v, %v", a, err)
	}
}

// TestMayPass: an error that would be the same in a second is returned at once.
func TestMayPass(t *testing.T) {
	for _, test := range []struct {
		err  error
		want bool
	}{
		{&net.DNSError{IsNotFound: true}, false}, {&net.DNSError{IsTimeout: true}, true},
		{&tls.CertificateVerificationError{}, false},
		{io.ErrUnexpectedEOF, true}, {&net.OpError{Op: "dial", Err: errors.New("no route")}, true},
	} {
		if got := mayPass(fmt.Errorf("in it: %w", test.err)); got != test.want {
			t.Errorf("%v: %t", test.err, got)
		}
	}
}

// TestEndsWithItsContext: requests end when the caller cancels.
func TestEndsWithItsContext(t *testing.T) {
	var asked calls
	ctx, cancel := context.WithCancel(t.Context())
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		asked.note(r)
		cancel()
		<-r.Context().Done()
	})
	if _, err := b.Attributes(ctx, "x"); !errors.Is(err, context.Canceled) || len(asked.all()) != 1 {
		t.Errorf("asked %q: %v, want once, and Canceled", asked.all(), err)
	}
}

// TestNobodyThere: the error names the server without the query, which is a secret for an upload.
func TestNobodyThere(t *testing.T) {
	b := answering(t, nil)
	b.service.BasePath = "http://127.0.0.1:1/storage/v1/"
	_, err := b.Attributes(t.Context(), "x")
	if err == nil || strings.Contains(err.Error(), "?") || !strings.Contains(err.Error(), "127.0.0.1:1") {
		t.Error(err)
	}
}

func TestList(t *testing.T) {
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		if query.Get("prefix") != "a/" || query.Get("delimiter") != "/" {
			http.Error(w, r.URL.String(), http.StatusBadRequest)
			return
		}
		answer := storage.Objects{Items: []*storage.Object{{Name: "a/3", Size: 3}}, Prefixes: []string{"a/4/"}}
		if query.Get("pageToken") == "" {
			answer = storage.Objects{Items: []*storage.Object{{Name: "a/2", Size: 2}}, Prefixes: []string{"a/1/"}, NextPageToken: "more+/"}
		} else if query.Get("pageToken") != "more+/" {
			http.Error(w, r.URL.String(), http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(answer)
	})
	var got []string
	list := blob.NewBucket(b).List(&blob.ListOptions{Prefix: "a/", Delimiter: "/"})
	for {
		o, err := list.Next(t.Context())
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprintf("%s %d %t", o.Key, o.Size, o.IsDir))
	}
	if want := []string{"a/1/ 0 true", "a/2 2 false", "a/3 3 false", "a/4/ 0 true"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestCopyInSteps: Google reports progress, and must be asked to continue.
func TestCopyInSteps(t *testing.T) {
	var asked calls
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		say(w, fmt.Sprintf(`{"done":%t,"rewriteToken":"step"}`, asked.note(r) == 2))
	})
	if err := blob.NewBucket(b).Copy(t.Context(), "to/x", "from/y", nil); err != nil {
		t.Fatal(err)
	}
	const path = "POST /storage/v1/b/archive/o/from%2Fy/rewriteTo/b/archive/o/to%2Fx?alt=json&prettyPrint=false"
	want := []string{path, path + "&rewriteToken=step"}
	if got := asked.all(); !slices.Equal(got, want) {
		t.Errorf("asked %q, want %q", got, want)
	}
}

func say(w http.ResponseWriter, text string) { _, _ = io.WriteString(w, text) }

// hangUp closes the connection without an answer.
func hangUp() { panic(http.ErrAbortHandler) }

// cut ends an answer early: its length is announced as a megabyte more.
func cut(w http.ResponseWriter, content string) {
	w.Header().Set("Content-Length", fmt.Sprint(len(content)+1<<20))
	say(w, content)
	w.(http.Flusher).Flush()
	panic(http.ErrAbortHandler)
}
