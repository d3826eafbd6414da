package gcs

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"
	"google.golang.org/api/googleapi"
	"google.golang.org/api/storage/v1"
)

const step = googleapi.MinUploadChunkSize

// session is Google's end of an upload: it keeps what arrives in order, and makes an object
// of it at the end.
type session struct {
	t    *testing.T
	mu   sync.Mutex
	got  []byte
	done []byte   // the object; nil if there is none
	sum  string   // X-Goog-Hash of the last request
	asks []string // Content-Range of each request
	// trouble intercepts a request instead of accepting it; n counts the session's requests from 1.
	trouble func(w http.ResponseWriter, n int, body []byte) (handled bool)
}

func (s *session) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		s.t.Errorf("%s %s: %v", r.Method, r.URL.Path, err)
		return
	}
	if r.URL.Path == "/upload/storage/v1/b/archive/o" {
		if r.URL.Query().Get("uploadType") != "resumable" || r.URL.Query().Get("ifGenerationMatch") != "0" || !strings.Contains(string(body), `"name":"a/x"`) {
			s.t.Errorf("begun by %s with %s", r.URL, body)
		}
		w.Header().Set("Location", "http://"+r.Host+"/session?upload_id=secret")
		return
	}
	s.asks = append(s.asks, r.Header.Get("Content-Range"))
	if s.trouble != nil && s.trouble(w, len(s.asks), body) {
		return
	}
	if !s.take(r.Header.Get("Content-Range"), body) {
		http.Error(w, "a gap", http.StatusBadRequest)
		return
	}
	s.sum = r.Header.Get("X-Goog-Hash")
	s.answer(w, r.Header.Get("Content-Range"))
}

// result returns the object, or nil, and the requests so far.
func (s *session) result() (object []byte, asked []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.done, slices.Clone(s.asks)
}

// take appends what continues the content. It returns false if there would be a gap.
func (s *session) take(contentRange string, body []byte) bool {
	var from int
	if n, _ := fmt.Sscanf(contentRange, "bytes %d-", &from); n == 1 {
		if from > len(s.got) {
			return false
		}
		s.got = append(s.got[:from], body...)
	}
	return true
}

func (s *session) answer(w http.ResponseWriter, contentRange string) {
	_, total, _ := strings.Cut(contentRange, "/")
	if total == fmt.Sprint(len(s.got)) {
		s.done = s.got
		say(w, "{}")
		return
	}
	w.Header().Set("X-Http-Status-Code-Override", "308")
}

func newSession(t *testing.T) (*session, *blob.Bucket) {
	s := &session{t: t}
	b := answering(t, s.ServeHTTP)
	return s, blob.NewBucket(b)
}

func upload(ctx context.Context, b *blob.Bucket, content []byte) error {
	w, err := b.NewWriter(ctx, "a/x", &blob.WriterOptions{IfNotExist: true, ContentType: "text/x", BufferSize: step})
	if err != nil {
		return err
	}
	_, err = w.Write(content)
	return errors.Join(err, w.Close())
}

// numbered returns content in which every part is different.
func numbered(size int) []byte {
	var b bytes.Buffer
	for i := 0; b.Len() < size; i++ {
		fmt.Fprintf(&b, "%d,", i)
	}
	return b.Bytes()[:size]
}

// checksum is content's CRC-32C as Google writes it.
func checksum(content []byte) string {
	sum := crc32.Checksum(content, crc32.MakeTable(crc32.Castagnoli))
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, sum))
}

func TestUploadInChunks(t *testing.T) {
	for size, want := range map[int][]string{
		step + 1:   {"bytes 0-262143/*", "bytes 262144-262144/262145"},
		2 * step:   {"bytes 0-262143/*", "bytes 262144-524287/*", "bytes */524288"},
		2*step + 5: {"bytes 0-262143/*", "bytes 262144-524287/*", "bytes 524288-524292/524293"},
	} {
		s, b := newSession(t)
		content := numbered(size)
		err := upload(t.Context(), b, content)
		object, asked := s.result()
		if err != nil || !bytes.Equal(object, content) {
			t.Errorf("%d bytes: %v, there are %d", size, err, len(object))
		}
		if !slices.Equal(asked, want) || s.sum != "crc32c="+checksum(content) {
			t.Errorf("%d bytes: asked %q, %s, want %q", size, asked, s.sum, want)
		}
	}
}

// TestUploadGoesOn: the object is complete, whichever single request fails.
func TestUploadGoesOn(t *testing.T) {
	content := numbered(2*step + 5)
	for name, test := range map[string]struct {
		trouble func(*session, http.ResponseWriter, int, []byte) bool
		want    []string
	}{
		"some of a chunk arrives and the line breaks": {func(s *session, w http.ResponseWriter, n int, body []byte) bool {
			if n == 2 {
				s.got = append(s.got, body[:1000]...)
				hangUp()
			}
			return false
		}, []string{"bytes 0-262143/*", "bytes 262144-524287/*", "bytes 262144-524287/*", "bytes 524288-524292/524293"}},
		"nothing of a chunk arrives": {func(s *session, w http.ResponseWriter, n int, body []byte) bool {
			if n == 1 {
				http.Error(w, "in trouble", http.StatusServiceUnavailable)
			}
			return n == 1
		}, []string{"bytes 0-262143/*", "bytes 0-262143/*", "bytes 262144-524287/*", "bytes 524288-524292/524293"}},
		"a chunk arrives and the answer is lost": {func(s *session, w http.ResponseWriter, n int, body []byte) bool {
			if n == 1 {
				s.got = append(s.got, body...)
				hangUp()
			}
			return false
		}, []string{"bytes 0-262143/*", "bytes 0-262143/*", "bytes 262144-524287/*", "bytes 524288-524292/524293"}},
		"the last answer is lost": {func(s *session, w http.ResponseWriter, n int, body []byte) bool {
			if n == 3 {
				s.got = append(s.got, body...)
				hangUp()
			}
			return false
		}, []string{"bytes 0-262143/*", "bytes 262144-524287/*", "bytes 524288-524292/524293", "bytes 524288-524292/524293"}},
	} {
		t.Run(name, func(t *testing.T) {
			s, b := newSession(t)
			s.trouble = func(w http.ResponseWriter, n int, body []byte) bool { return test.trouble(s, w, n, body) }
			err := upload(t.Context(), b, content)
			object, asked := s.result()
			if err != nil || !bytes.Equal(object, content) {
				t.Errorf("%v, there are %d bytes", err, len(object))
			}
			if !slices.Equal(asked, test.want) {
				t.Errorf("asked %q, want %q", asked, test.want)
			}
		})
	}
}

// TestUploadGivesUp: there is no object, and the error says why without the session's URL.
func TestUploadGivesUp(t *testing.T) {
	for name, test := range map[string]struct {
		trouble func(*session, http.ResponseWriter, int, []byte) bool
		asked   int
		says    string
		code    gcerrors.ErrorCode
	}{
		"is in trouble": {refuse(http.StatusBadGateway), maxAttempts, "said by the test", gcerrors.Unknown},
		"is gone":       {refuse(http.StatusGone), 1, "said by the test", gcerrors.Unknown},
		"was too late":  {refuse(http.StatusPreconditionFailed), 1, "said by the test", gcerrors.FailedPrecondition},
		"hangs up":      {func(*session, http.ResponseWriter, int, []byte) bool { hangUp(); return true }, maxAttempts, "EOF", gcerrors.Unknown},
		"takes some of a chunk": {func(s *session, w http.ResponseWriter, n int, body []byte) bool {
			if n == 1 {
				s.got = append(s.got, body[:1000]...)
				s.answer(w, "bytes 0-262143/*")
			}
			return n == 1
		}, 2, "a gap", gcerrors.InvalidArgument},
	} {
		t.Run(name, func(t *testing.T) {
			s, b := newSession(t)
			s.trouble = func(w http.ResponseWriter, n int, body []byte) bool { return test.trouble(s, w, n, body) }
			err := upload(t.Context(), b, numbered(2*step+1))
			if err == nil || !strings.Contains(err.Error(), test.says) || strings.Contains(err.Error(), "secret") || gcerrors.Code(err) != test.code {
				t.Errorf("%v of the code %v, want %q and %v", err, gcerrors.Code(err), test.says, test.code)
			}
			if object, asked := s.result(); object != nil || len(asked) != test.asked {
				t.Errorf("an object of %d bytes after %q, want none after %d requests", len(object), asked, test.asked)
			}
		})
	}
}

func refuse(status int) func(*session, http.ResponseWriter, int, []byte) bool {
	return func(_ *session, w http.ResponseWriter, _ int, _ []byte) bool {
		http.Error(w, "said by the test", status)
		return true
	}
}

// TestUploadIsCancelled: the last chunk, which makes the object, is never sent.
func TestUploadIsCancelled(t *testing.T) {
	for _, size := range []int{0, 10, step + 1, 2*step + 1} {
		s, b := newSession(t)
		ctx, cancel := context.WithCancel(t.Context())
		w, err := b.NewWriter(ctx, "a/x", &blob.WriterOptions{IfNotExist: true, ContentType: "text/x", BufferSize: step})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(make([]byte, size)); err != nil {
			t.Fatal(err)
		}
		cancel()
		err = w.Close()
		if object, asked := s.result(); !errors.Is(err, context.Canceled) || object != nil {
			t.Errorf("%d bytes: %v, and there is an object of %d after %q", size, err, len(object), asked)
		}
	}
}

// TestUploadOfOne uploads content that fits into one chunk, and loses the first answer.
func TestUploadOfOne(t *testing.T) {
	for _, content := range []string{"", "some content"} {
		var asked calls
		b := answering(t, func(w http.ResponseWriter, r *http.Request) {
			if asked.note(r) == 1 {
				hangUp()
			}
			_, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
			parts := multipart.NewReader(r.Body, params["boundary"])
			about, err := parts.NextPart()
			var o storage.Object
			if err == nil {
				err = json.NewDecoder(about).Decode(&o)
			}
			if err != nil || o.Name != "a/x" || o.ContentType != "text/x" || o.Metadata["k"] != "v" {
				t.Errorf("it is %+v, %v", o, err)
			}
			body, err := parts.NextPart()
			if err != nil {
				t.Error(err)
				return
			}
			got, err := io.ReadAll(body)
			if err != nil || string(got) != content || body.Header.Get("Content-Type") != "text/x" || o.Crc32c != checksum(got) {
				t.Errorf("there came %q, %v, with %v, as %+v", got, err, body.Header, o)
			}
			if _, err := parts.NextPart(); !errors.Is(err, io.EOF) {
				t.Errorf("behind it: %v", err)
			}
			say(w, "{}")
		})
		err := blob.NewBucket(b).WriteAll(t.Context(), "a/x", []byte(content), &blob.WriterOptions{ContentType: "text/x", Metadata: map[string]string{"k": "v"}})
		if want := "POST /upload/storage/v1/b/archive/o?alt=json&prettyPrint=false&uploadType=multipart"; err != nil || fmt.Sprint(asked.all()) != fmt.Sprint([]string{want, want}) {
			t.Errorf("%v after %q", err, asked.all())
		}
	}
}

// TestUploadStreams: what is written is sent while more is written, a chunk at a time.
func TestUploadStreams(t *testing.T) {
	s, b := newSession(t)
	w, err := b.NewWriter(t.Context(), "a/x", &blob.WriterOptions{IfNotExist: true, ContentType: "text/x", BufferSize: step})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		if _, err := w.Write(numbered(step)); err != nil {
			t.Fatal(err)
		}
		if _, asked := s.result(); len(asked) < i-1 {
			t.Fatalf("%d chunks are written and %d sent", i+1, len(asked))
		}
	}
	err = w.Close()
	if object, _ := s.result(); err != nil || len(object) != 20*step {
		t.Errorf("%v, there are %d bytes", err, len(object))
	}
}
