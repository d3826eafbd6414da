package backup

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestBasesGoOnFromAConfirmedMember(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true})
	etcdtest.Put(t, c.Open(c.Leader()).Raw(), "a", "as it was written")
	odd := c.Follower()
	c.Damage(c.Members[odd], "as it was written", "as the disk left!")
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "c", Etcd: "main"}, store.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	sources := c.Sources()
	s := newSession(ArchiveOptions{Archive: archive, Sources: sources, Every: time.Hour, ScratchDir: t.TempDir(), Random: rand.Uint32})
	if err := s.locate(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.captureEvent(CaptureEvent{Disagree: true})
	if notice, err := s.base().take(t.Context()); err != nil || notice.Doubtful || notice.Info.Member == sources[odd].Name {
		t.Errorf("with all members: %+v, %v", notice, err)
	}
	s.options.Sources = sources[odd : odd+1]
	if _, err := s.base().take(t.Context()); !errors.Is(err, ErrDisagree) {
		t.Errorf("with only the odd one: %v", err)
	}
}
