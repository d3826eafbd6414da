package backup

import (
	"context"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Another object has the name and the size of the next segment. The segment is still stored.
func TestPlantedNameOfTheNextSegment(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	bucket, err := store.OpenBucket(ctx, t.TempDir(), false)
	must(err)
	defer bucket.Close()
	u, now := newUploader(), time.Now()
	u.archive, err = store.NewArchive(bucket, store.ArchiveID{Name: "prod", Etcd: "main"}, store.Keys{})
	must(err)
	u.writer, u.identity = 1, segment.Identity{Cluster: 1, Members: []segment.ID{1}}
	u.notify = func(n Notice) {
		if n.Err != nil && (n.Waiting != 1 || n.Captured != 2) {
			t.Errorf("the failure doesn't say what waits: %+v", n)
		}
	}
	timeline := store.Timeline{ID: store.NewTimelineID(now, 1)}
	for _, upload := range []struct {
		value  string
		stored int
	}{{"fake", 1}, {"fake", 1}, {"real", 2}} {
		record, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte("k"), Value: []byte(upload.value), CreateRevision: 2, ModRevision: 2, Version: 1})
		must(err)
		r := &recorder{spool: &spool{dir: t.TempDir(), max: 1 << 20}, seal: u.archive.SealBody, now: time.Now, done: u.add}
		must(r.take(segment.Change{Revision: 2, Lower: now, Upper: now, Events: []segment.Event{{Record: record}}}))
		must(r.due(true))
		u.decide(timeline.ID, segment.Digest{})
		must(u.drain(ctx))
		c, err := u.archive.Contents(ctx, timeline)
		must(err)
		if len(c.Segments) != upload.stored || c.Segments[0].Size != c.Segments[upload.stored-1].Size {
			t.Fatalf("after %q the archive has %+v, want %d of one size", upload.value, c.Segments, upload.stored)
		}
	}
	if u.writer == 1 {
		t.Error("the next segment has the writer of the other object, so readers would compare it with that one")
	}
}
