package daemon_test

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// The writer's pod is replaced while the store is away. Another agent writes by the time that the new pod starts.
func TestStandbyUploadsWhatItsNodeHasLeft(t *testing.T) {
	s := newSite(t, 1)
	scratch := t.TempDir()
	onItsNode := func(o *daemon.Options) {
		patient(o)
		o.Backup.ScratchDir, o.Backup.LastPut = scratch, 100*time.Millisecond
	}
	s.start(0, onItsNode)
	first := s.writerOf(s.put())
	back := s.takeStoreAway()
	waits := s.put()
	s.until("the change waits", func() bool { return first.Report().Waiting > 0 })
	first.stop()
	s.put()
	if _, err := s.raw.Compact(t.Context(), s.put(), clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	back()
	s.start(0, nil)
	s.writerOf(s.put())

	standby := s.start(0, func(o *daemon.Options) {
		onItsNode(o)
		o.Tick = time.Minute // so it can't take over
	})
	archive := s.archive(store.Keys{})
	s.until("the first timeline has the change", func() bool {
		timelines, err := archive.Timelines(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, timeline := range timelines {
			if c, err := archive.Contents(t.Context(), timeline); err == nil && timeline.Reason == store.First {
				latest, _ := c.Latest()
				return int64(latest) >= waits
			}
		}
		return false
	})
	if standby.Report().Writes {
		t.Error("it has become the writer")
	}
}
