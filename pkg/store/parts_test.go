package store

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func readParts(t *testing.T, scheme string, size int, answer http.HandlerFunc) ([]byte, error) {
	t.Helper()
	r, err := openAt(t, scheme, serve(t, answer), nil, time.Minute).openParts(t.Context(), "key", int64(size))
	if err != nil {
		return nil, err
	}
	got, err := io.ReadAll(r)
	return got, errors.Join(err, r.Close())
}

func TestParts(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	content := make([]byte, 3*partSize+17)
	_, _ = rand.Read(content) // never fails
	var asked atomic.Int32
	var together sync.WaitGroup
	together.Add(3)
	for _, test := range []struct {
		name    string
		schemes []string
		answer  http.HandlerFunc
	}{
		{"whole", schemes, func(w http.ResponseWriter, r *http.Request) { deliver(w, r, "1", content) }},
		{"cut", schemes, func(w http.ResponseWriter, r *http.Request) {
			deliver(&partial{w, partSize * 2 / 3, func() {}}, r, "1", content)
		}},
		{"without ranges", []string{"s3", "azblob"}, func(w http.ResponseWriter, r *http.Request) {
			r.Header = http.Header{}
			deliver(w, r, "1", content)
		}},
		{"answered only side by side", []string{"s3"}, func(w http.ResponseWriter, r *http.Request) {
			if asked.Add(1) > 1 {
				together.Done()
				together.Wait()
			}
			deliver(w, r, "1", content)
		}},
	} {
		for _, scheme := range test.schemes {
			if got, err := readParts(t, scheme, len(content), test.answer); err != nil || !bytes.Equal(got, content) {
				t.Errorf("%s from %s: read %d of %d bytes, %v", test.name, scheme, len(got), len(content), err)
			}
		}
	}
}

func TestRefusedPartIsNoEnd(t *testing.T) {
	t.Parallel()
	content := make([]byte, 2*partSize)
	got, err := readParts(t, "s3", len(content), func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.Header.Get("Range"), "bytes=0-") {
			refusal(403, "AccessDenied")(w, r)
			return
		}
		deliver(w, r, "1", content)
	})
	if len(got) != partSize || !errors.Is(err, ErrDenied) {
		t.Errorf("read %d bytes, %v", len(got), err)
	}
}
