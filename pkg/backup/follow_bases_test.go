package backup

import (
	"context"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// followUntil runs a writer until it has stored a revision in a segment. It returns the first revision that it has stored.
func followUntil(t *testing.T, options ArchiveOptions, last segment.Revision) (first segment.Revision) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	options.OnNotice = func(n Notice) {
		if n.Segment != nil && first == 0 {
			first = n.Segment.Summary.First
		}
		if n.Segment != nil && n.Segment.Summary.Last >= last {
			cancel()
		}
	}
	_ = Follow(ctx, options) // it is cancelled
	return first
}

// Nothing is missing if etcd was compacted at the very revision at which the archive ends.
func TestACompactionAtTheArchivesEndIsNoGap(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client, options := cluster.Clients()[0], plainArchive(t, cluster)
	put := func() segment.Revision {
		etcdtest.Put(t, client.Raw(), "k", "v")
		return headOf(t, client).Revision
	}
	takeBase := func() {
		if _, err := TakeBase(t.Context(), options); err != nil {
			t.Fatal(err)
		}
	}
	wantTimelines := func(what string, want int) {
		t.Helper()
		if all, err := options.Archive.Timelines(t.Context()); len(all) != want {
			t.Errorf("%s: %v, %+v", what, err, all)
		}
	}
	compactAt(t, client.Raw(), put())
	takeBase()
	end := put()
	if first := followUntil(t, options, end); first != end {
		t.Errorf("the changes begin at revision %d, want %d", first, end)
	}
	wantTimelines("a writer after a single base", 1)

	compactAt(t, client.Raw(), end)
	put()
	takeBase()
	wantTimelines("a single base after a writer", 1)

	end = twice(t, client.Raw())
	followUntil(t, options, end)
	compactAt(t, client.Raw(), end)
	takeBase()
	wantTimelines("events of the last revision are gone, so it may be another history", 2)
}
