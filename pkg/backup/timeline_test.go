package backup

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestTimelineWithoutBaseAfterAnotherRestore(t *testing.T) {
	spare := &tip{
		timeline: store.Timeline{Identity: store.NewIdentity(segment.Identity{Cluster: 1})},
		contents: &store.Contents{Segments: []store.Segment{{Name: segment.Name{First: 1001, Last: 1500}}}},
	}
	for name, test := range map[string]struct {
		cluster segment.ID
		head    segment.Revision
		reason  error
		want    bool
	}{
		"the writer was restarted": {1, 1600, nil, true},
		"another cluster ID":       {2, 1600, nil, false},
		"a lower revision":         {1, 1010, nil, false},
		"other events":             {1, 1600, ErrFork, false},
	} {
		s := &session{identity: identity{Identity: segment.Identity{Cluster: test.cluster}}, point: Point{Revision: test.head}, reason: test.reason}
		if got := s.canUse(spare); got != test.want {
			t.Errorf("%s: the timeline is used again: %t", name, got)
		}
	}
}

// The old etcd is back before the recovery's timeline has a base, or before it was opened.
func TestNoForkAfterARecoveryThatGaveUp(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	client := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)
	etcdtest.Put(t, client.Raw(), "a", "1")
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	must(err)
	defer bucket.Close()
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	must(err)
	options := ArchiveOptions{Archive: a, Every: time.Hour, ScratchDir: t.TempDir(), Random: rand.Uint32}
	options.Sources = []etcd.Source{{Name: "a", Client: client}}
	old, err := TakeBase(t.Context(), options)
	must(err)
	for _, opened := range []bool{false, true} {
		s := newSession(options)
		must(s.locate(t.Context()))
		if opened {
			s.identity.Cluster++
			must(s.openTimeline(t.Context(), store.Fork, "it is recovered"))
		}
		s.reason = ErrFork
		must(s.locate(t.Context()))
		if s.timeline != old.Timeline || s.state != decided {
			t.Errorf("opened %t: it writes to %s in state %d, want %s", opened, s.timeline, s.state, old.Timeline)
		}
	}
}
