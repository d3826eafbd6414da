package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// partial passes on the first bytes of an answer, and then calls end.
type partial struct {
	http.ResponseWriter
	left int
	end  func()
}

func (p *partial) Write(b []byte) (int, error) {
	if len(b) <= p.left {
		p.left -= len(b)
		return p.ResponseWriter.Write(b)
	}
	_, _ = p.ResponseWriter.Write(b[:p.left])
	p.ResponseWriter.(http.Flusher).Flush()
	p.end()
	panic(http.ErrAbortHandler)
}

// deliver answers a download as any of the three stores does.
func deliver(w http.ResponseWriter, r *http.Request, version string, content []byte) {
	if part := r.Header.Get("X-Ms-Range"); part != "" {
		r.Header.Set("Range", part)
	}
	w.Header().Set("ETag", `"`+version+`"`)
	w.Header().Set("X-Goog-Generation", version)
	http.ServeContent(w, r, "", noon, bytes.NewReader(content))
}

func TestDownloadResumes(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	content := []byte(strings.Repeat("0123456789", 100))
	for _, scheme := range schemes {
		for name, test := range map[string]struct {
			limit time.Duration
			each  int // bytes
			end   func(*http.Request)
		}{
			"cut":     {longLimit, 99, func(*http.Request) {}},
			"stalled": {shortLimit, 600, func(r *http.Request) { <-r.Context().Done() }},
		} {
			t.Run(scheme+" "+name, func(t *testing.T) {
				t.Parallel()
				bucket := openAt(t, scheme, serve(t, func(w http.ResponseWriter, r *http.Request) {
					deliver(&partial{w, test.each, func() { test.end(r) }}, r, "1", content)
				}), nil, test.limit)
				for length, want := range map[int64][]byte{-1: content, 700: content[:700]} {
					if got, err := first(t.Context(), bucket, "key", length); err != nil || !bytes.Equal(got, want) {
						t.Errorf("read %d bytes, %v, want %d", len(got), err, len(want))
					}
				}
			})
		}
	}
}

func TestDownloadResumesOnlyTheSameBytes(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits between tries")
	content := []byte(strings.Repeat("0123456789", 100))
	for _, scheme := range schemes {
		for says, then := range map[string]http.HandlerFunc{
			"was replaced": func(w http.ResponseWriter, r *http.Request) { deliver(w, r, "2", content) },
			"can't continue": func(w http.ResponseWriter, r *http.Request) {
				r.Header = http.Header{}
				deliver(w, r, "1", content)
			},
			"closed early": func(w http.ResponseWriter, r *http.Request) { deliver(&partial{w, 0, func() {}}, r, "1", content) },
		} {
			if scheme == "gs" && says == "can't continue" {
				says = "partial request not satisfied" // Google's client notices it first
			}
			var asked atomic.Int32
			bucket := openAt(t, scheme, serve(t, func(w http.ResponseWriter, r *http.Request) {
				if asked.Add(1) == 1 {
					deliver(&partial{w, 10, func() {}}, r, "1", content)
				}
				then(w, r)
			}), nil, longLimit)
			got, err := first(t.Context(), bucket, "key", -1)
			hasCause := errors.Is(err, ErrUnreachable) || strings.HasPrefix(says, "partial")
			if len(got) != 10 || !hasCause || !strings.Contains(fmt.Sprint(err), says) {
				t.Errorf("%s: read %d bytes, %v, want 10 and %q", scheme, len(got), err, says)
			}
		}
	}
}

func TestBrokenDownloadIsNoDamage(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits between tries")
	server, identity := s3.StartFake(t), newIdentity(t)
	var after atomic.Int64 // each download breaks after so many bytes, and can't be resumed
	after.Store(-1)
	bucket := openBehind(t, server, "", longLimit, func(w http.ResponseWriter, r *http.Request) bool {
		switch part := r.Header.Get("Range"); {
		case after.Load() < 0:
			return true
		case part != "" && !strings.HasPrefix(part, "bytes=0-"):
			refusal(403, "AccessDenied")(w, r)
		default:
			server.Handler().ServeHTTP(&partial{w, int(after.Load()), func() {}}, r)
		}
		return false
	})
	s := &signing{t: t, bucket: bucket, timeline: Timeline{ID: NewTimelineID(noon, 1), Opened: noon, Reason: First}}
	a := s.archive(Keys{Recipients: []age.Recipient{identity.Recipient()}, Identities: []age.Identity{identity}})
	s.write(a)
	ctx, id, c := t.Context(), s.timeline.ID, contentsOf(t, a, s.timeline)
	for _, n := range []int64{0, 30, 100} {
		after.Store(n)
		_, base := a.OpenBase(ctx, id, c.Bases[0])
		_, envelope := a.Envelope(ctx, id, c.Segments[0])
		_, opened := a.OpenSegment(ctx, id, c.Segments[0])
		_, info := a.readInfo(ctx, id, mark)
		for i, err := range []error{base, envelope, opened, info, a.CheckSegment(ctx, id, c.Segments[0]), a.CheckStored(ctx, id, c.Bases[0])} {
			if err == nil || errors.Is(err, ErrDamaged) || errors.Is(err, segment.ErrDamaged) {
				t.Errorf("read %d, cut after %d bytes: %v, want the store's error", i, n, err)
			}
		}
	}
}

func TestRequestsAreRepeated(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	server := s3.StartFake(t)
	for name, fault := range map[string]http.HandlerFunc{
		"silent": hang,
		"429":    page(429, ""),
		"cut": func(w http.ResponseWriter, r *http.Request) {
			server.Handler().ServeHTTP(&partial{w, 20, func() {}}, r)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var spoiled atomic.Bool
			bucket := openBehind(t, server, "/"+name, 2*shortLimit, refusing(fault, func(*http.Request) bool { return spoiled.CompareAndSwap(false, true) }))
			for _, request := range []string{"put", "list", "get", "attributes", "delete"} {
				spoiled.Store(false)
				if err := requests[request](t, bucket); err != nil {
					t.Errorf("%s: %v", request, err)
				}
			}
		})
	}
}

// The writer repeats these uploads itself, and logs each failure.
func TestWriterLearnsOfTheFirstStall(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	for _, scheme := range schemes {
		var asked atomic.Int32
		bucket := openAt(t, scheme, serve(t, func(w http.ResponseWriter, r *http.Request) { asked.Add(1); hang(w, r) }), nil, shortLimit)
		a := &Archive{bucket: bucket, id: ArchiveID{"cluster", "main"}}
		if err := a.PutIdle(t.Context(), NewTimelineID(noon, 1), mark); !errors.Is(err, ErrUnreachable) || asked.Load() > 1 {
			t.Errorf("%s: %v after %d requests, want ErrUnreachable after one", scheme, err, asked.Load())
		}
	}
}

// The server only counts bytes: on a busy machine, a real one can need longer for a part than the limit.
func TestSlowSourceIsNoStall(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	var received atomic.Int64
	var complete atomic.Bool
	bucket := openAt(t, "s3", serve(t, func(w http.ResponseWriter, r *http.Request) {
		n, err := io.Copy(io.Discard, r.Body)
		switch {
		case err != nil:
			hangUp(w, r)
		case r.URL.Query().Has("uploads"):
			page(200, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")(w, r)
		case r.Method == http.MethodPut:
			received.Add(n)
			w.Header().Set("ETag", `"1"`)
		case r.Method == http.MethodPost:
			complete.Store(true)
			page(200, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")(w, r)
		default:
			refusal(404, "NoSuchKey")(w, r)
		}
	}), nil, longLimit)
	err := bucket.put(t.Context(), "key", func(w io.Writer) error {
		_, err := w.Write(make([]byte, inParts))
		time.Sleep(longLimit * 3 / 2)
		return err
	})
	if err != nil || !complete.Load() || received.Load() < inParts {
		t.Errorf("%v; %d bytes have arrived, and the upload is complete: %t", err, received.Load(), complete.Load())
	}
}
