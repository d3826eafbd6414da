package store

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/api/googleapi"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

func TestRecordsReplaceNothingInABucket(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	var (
		written sync.Map
		locked  atomic.Bool
	)
	locked.Store(true)
	bucket := openBehind(t, s3.StartFake(t), "", stallLimit, refusing(refusal(403, "AccessDenied"), func(r *http.Request) bool {
		again := r.Method == http.MethodDelete
		if r.Method == http.MethodPut {
			_, again = written.LoadOrStore(r.URL.Path, true)
		}
		return again && locked.Load()
	}))
	ctx, a, timeline := t.Context(), &Archive{bucket: bucket, id: ArchiveID{"cluster", "main"}}, Timeline{ID: NewTimelineID(noon, 1)}
	prune := func(last segment.Revision) error {
		return a.Prune(ctx, &Pruning{Timeline: timeline.ID, Names: []string{"x"}, Holes: []Hole{{First: last, Last: last}}})
	}
	want := func(last segment.Revision) {
		t.Helper()
		if v, err := a.LastVerified(ctx, timeline.ID); err != nil || v.Last != last {
			t.Errorf("verified %+v, want revision %d: %v", v, last, err)
		}
		if c := contentsOf(t, a, timeline); !slices.Equal(c.Pruned, []Hole{{First: 1, Last: last}}) || len(c.Unrecognized)+len(c.Damaged) > 0 {
			t.Errorf("contents %+v, want all up to revision %d pruned", c, last)
		}
	}
	for last := segment.Revision(1); last <= 4; last++ {
		if err := errors.Join(prune(last), a.NoteVerified(ctx, timeline.ID, Verified{At: noon.AddDate(-int(last), 0, 0), Last: last})); err != nil {
			t.Fatal(err)
		}
		want(last)
	}

	locked.Store(false)
	err := errors.Join( // as 55795600 does, which knows no editions
		a.replaceDocument(ctx, timeline.ID, verifiedObject, Verified{Last: 5}),
		a.replaceDocument(ctx, timeline.ID, prunedObject, []Hole{{First: 1, Last: 1}, {First: 5, Last: 5}}),
	)
	if err != nil {
		t.Fatal(err)
	}
	want(5)
	if err := prune(6); err != nil {
		t.Fatal(err)
	}
	if left, err := (record{a, timeline.ID, prunedObject}).editions(ctx); err != nil || len(left) != 1 {
		t.Errorf("the editions are %v, want only the newest: %v", left, err)
	}
	if err := a.Prune(ctx, &Pruning{Timeline: timeline.ID, Names: []string{"x"}, Whole: true}); err != nil {
		t.Fatal(err)
	}
	if left, err := bucket.folders(ctx, ""); err != nil || len(left) > 0 {
		t.Errorf("%v is left of the timeline: %v", left, err)
	}
}

func TestTryFindsVersions(t *testing.T) {
	t.Parallel()
	server := s3.StartFake(t)
	for _, test := range []struct {
		method, id string
		want       bool
	}{{http.MethodGet, "3HL4kqtJ", true}, {http.MethodGet, "null", false}, {http.MethodPut, "only an upload has one at R2", false}} {
		bucket := openBehind(t, server, "", stallLimit, func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Has("lifecycle") {
				refusal(403, "AccessDenied")(w, r)
				return false
			}
			if r.Method == test.method {
				w.Header().Set("X-Amz-Version-Id", test.id)
			}
			return true
		})
		if err := bucket.Try(t.Context()); err != nil || bucket.KeepsDeleted(t.Context()) != test.want {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func TestOnlyARuleThatFreesSpaceCounts(t *testing.T) {
	t.Parallel()
	const (
		expires = "<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration>"
		tag     = "<Tag><Key>a</Key><Value>b</Value></Tag>"
	)
	server := s3.StartFake(t)
	for rule, frees := range map[string]bool{
		expires: true,
		expires + "<Filter><Prefix></Prefix></Filter>":                                                                 true,
		expires + "<Filter><And><Prefix>etcd/</Prefix><ObjectSizeGreaterThan>0</ObjectSizeGreaterThan></And></Filter>": true,
		expires + "<Prefix>logs/</Prefix>":                                                                             false,
		expires + "<Filter>" + tag + "</Filter>":                                                                       false,
		expires + "<Filter><And><Prefix>etcd/</Prefix>" + tag + "</And></Filter>":                                      false,
		expires + "<Filter><ObjectSizeLessThan>1024</ObjectSizeLessThan></Filter>":                                     false,
		"<Expiration><Days>7</Days></Expiration>":                                                                      false,

		strings.Replace(expires, "</NoncurrentDays>", "</NoncurrentDays><NewerNoncurrentVersions>1</NewerNoncurrentVersions>", 1): false,
	} {
		bucket := openBehind(t, server, "/etcd", stallLimit, func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Has("lifecycle") {
				_, _ = io.WriteString(w, "<LifecycleConfiguration><Rule><Status>Enabled</Status>"+rule+"</Rule></LifecycleConfiguration>")
				return false
			}
			w.Header().Set("X-Amz-Version-Id", "3HL4kqtJ")
			return true
		})
		if err := bucket.Try(t.Context()); err != nil || bucket.KeepsDeleted(t.Context()) == frees {
			t.Errorf("%s: want frees = %t: %v", rule, frees, err)
		}
	}
}

func TestMissingAtGoogleNeedsNoListing(t *testing.T) {
	missing := &googleapi.Error{Code: http.StatusNotFound, Body: "No such object: bucket/key"}
	if err := (&Bucket{limit: stallLimit}).explainObject(t.Context(), "key", missing); !errors.Is(err, ErrNotFound) { // this bucket can't list
		t.Error(err)
	}
}
