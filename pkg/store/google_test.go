package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gocloud.dev/blob"
	"google.golang.org/api/googleapi"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// TestGoogleGivesUp: without our limits, Google's client would retry forever.
func TestGoogleGivesUp(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits between tries")
	for status, want := range map[int]int32{400: 1, 401: 1, 403: 1, 408: 4, 429: 4, 500: 4, 503: 4} {
		for _, name := range []string{"get", "list", "put", "attributes", "delete"} {
			t.Run(fmt.Sprint(name, status), func(t *testing.T) {
				t.Parallel()
				var asked atomic.Int32
				bucket := openAt(t, "gs", serve(t, func(w http.ResponseWriter, r *http.Request) {
					asked.Add(1)
					page(status, r.UserAgent())(w, r)
				}), nil, longLimit)
				said := fmt.Sprint(requests[name](t, bucket))
				if asked.Load() != want || !strings.Contains(said, " kubectl-etcd") || strings.Contains(said, "NotFound") {
					t.Errorf("asked %d times, want %d and the server's words: %s", asked.Load(), want, said)
				}
			})
		}
	}
}

func TestGoogleWantsCredentials(t *testing.T) {
	t.Setenv("STORAGE_EMULATOR_HOST", "")
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", filepath.Join(t.TempDir(), "none"))
	stdout := os.Stdout
	printed, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	os.Stdout = printed
	defer func() { os.Stdout = stdout }()
	if _, err := OpenBucket(t.Context(), "gs://archive/prefix", false); !errors.Is(err, ErrLocation) || !strings.Contains(err.Error(), "find Google's credentials") {
		t.Errorf("without credentials: %v, want ErrLocation", err)
	}
	if _, err := OpenBucket(t.Context(), "gs://archive/prefix?anonymous=true", false); err != nil {
		t.Errorf("anonymous: %v", err)
	}
	if got, err := os.ReadFile(printed.Name()); err != nil || len(got) != 0 {
		t.Errorf("on stdout is %q, %v", got, err)
	}
}

func TestGoogleEndpoint(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ emulator, query, want string }{
		{"", "anonymous=true", "https://storage.googleapis.com"},
		{"", "access_id=-", "https://storage.googleapis.com"},
		{"", "anonymous=1&universe_domain=cloud.example", "https://storage.cloud.example"},
		{"", "access_id=somebody", ""},
		{"localhost:4443", "", "http://localhost:4443"},
		{"https://emulator/", "", "https://emulator"},
	} {
		options, _ := url.ParseQuery(test.query)
		got, err := (&googleAccount{emulator: test.emulator}).connect(t.Context(), &http.Client{}, options)
		if got != test.want || errors.Is(err, ErrNoKeys) != (test.want == "") {
			t.Errorf("%+v: %q, %v", test, got, err)
		}
	}
}

// TestGoogleIgnoresTheProcess: with the keys of a Secret, Google's client asks no metadata server and no other emulator.
func TestGoogleIgnoresTheProcess(t *testing.T) {
	stranger := strings.TrimPrefix(serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("asked for %s", r.URL) }), "http://")
	t.Setenv("GCE_METADATA_HOST", stranger)
	t.Setenv("GCP_STORAGE_GO_ENABLE_OTEL_METRICS", "true")
	t.Setenv(googleFileEnv, "")
	for _, emulator := range []string{"", stranger} {
		t.Setenv(googleEmulatorEnv, emulator)
		if err := requests["attributes"](t, openAt(t, "gs", serve(t, page(200, `{"size":"1"}`)), nil, longLimit)); err != nil {
			t.Error(err)
		}
	}
}

func TestGoogleObjectsThatOthersPlant(t *testing.T) {
	t.Parallel()
	empty := openAt(t, "gs", serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Query().Get("alt") != "media":
			page(200, "{}")(w, r)
		case r.Header.Get("Range") != "":
			w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
		}
	}), nil, longLimit)
	if got, err := first(t.Context(), empty, "key", 10); err != nil || len(got) != 0 {
		t.Errorf("an empty object: %q, %v", got, err)
	}
	compressed := openAt(t, "gs", serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Goog-Stored-Content-Encoding", "gzip")
		page(200, "planted")(w, r)
	}), nil, longLimit)
	if got, err := first(t.Context(), compressed, "key", -1); !errors.Is(err, ErrDamaged) {
		t.Errorf("a compressed object: %q, %v, want ErrDamaged", got, err)
	}
}

// googleSession is Google's end of an upload in chunks.
type googleSession struct {
	fault func(n int) http.HandlerFunc // answers request n, counted from 1, unless it returns nil

	mu       sync.Mutex
	asked    int
	content  []byte
	checksum string // of the complete object
}

func (s *googleSession) serve(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	if query := r.URL.Query(); !query.Has("upload_id") {
		if query.Get("ifGenerationMatch") != "0" {
			http.Error(w, "it could overwrite an object", http.StatusBadRequest)
		}
		w.Header().Set("Location", "http://"+r.Host+"/session?upload_id=hunter2")
		return
	}
	s.asked++
	if fault := s.fault(s.asked); fault != nil {
		fault(w, r)
		return
	}
	s.content = append(s.content, body...)
	if strings.HasSuffix(r.Header.Get("Content-Range"), "/*") {
		w.Header().Set("X-Http-Status-Code-Override", "308")
		return
	}
	s.checksum = r.Header.Get("X-Goog-Hash")
	page(200, "{}")(w, r)
}

func TestGoogleUploadInChunks(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	content := make([]byte, 2*googleapi.MinUploadChunkSize+5)
	_, _ = rand.Read(content)
	sum := binary.BigEndian.AppendUint32(nil, crc32.Checksum(content, crc32.MakeTable(crc32.Castagnoli)))
	always := func(fault http.HandlerFunc) func(int) http.HandlerFunc {
		return func(int) http.HandlerFunc { return fault }
	}
	twicePerChunk := func(n int) http.HandlerFunc { return []http.HandlerFunc{nil, hangUp, page(503, "")}[n%3] }
	for name, test := range map[string]struct {
		fault     func(int) http.HandlerFunc
		sourceErr error
		asked     int // at most
		want      error
	}{
		"works":                  {always(nil), nil, 3, nil},
		"each chunk fails twice": {twicePerChunk, nil, 9, nil},
		"overloaded":             {always(page(502, "")), nil, googleAttempts, ErrUnavailable},
		"hangs up":               {always(hangUp), nil, googleAttempts, ErrUnreachable},
		"another was first":      {always(page(412, "")), nil, 1, ErrExists},
		"the source fails":       {always(nil), context.DeadlineExceeded, 2, context.DeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &googleSession{fault: test.fault}
			options := blob.WriterOptions{IfNotExist: true, ContentType: "text/x", BufferSize: googleapi.MinUploadChunkSize}
			err := openAt(t, "gs", serve(t, s.serve), nil, longLimit).upload(t.Context(), "key", options, func(w io.Writer) error {
				_, err := w.Write(content)
				return errors.Join(err, test.sourceErr)
			})
			s.mu.Lock()
			defer s.mu.Unlock()
			if !errors.Is(err, test.want) || s.asked > test.asked || strings.Contains(fmt.Sprint(err), "hunter2") {
				t.Errorf("%v after %d requests, want %v after %d", err, s.asked, test.want, test.asked)
			}
			complete := bytes.Equal(s.content, content) && s.checksum == "crc32c="+base64.StdEncoding.EncodeToString(sum)
			if complete != (test.want == nil) {
				t.Errorf("the server has %d bytes, with the checksum %q", len(s.content), s.checksum)
			}
		})
	}
}
