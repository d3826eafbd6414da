package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// A member with much data must not be asked for the hash of a compaction that may still run.
func TestEveryCompactionGetsItsHash(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		mebibytes int
		want      []int // how many hashes each compaction brings
	}{
		"little data": {0, []int{1, 1, 1, 1}},
		"more":        {hashes.LittleData>>20 + 4, []int{0, 1, 1, 1}},
	} {
		cluster := etcdtest.Start(t, 1, etcdtest.Options{})
		client := cluster.Clients()[0]
		for i := range c.mebibytes {
			etcdtest.Put(t, client.Raw(), strconv.Itoa(i), strings.Repeat("x", 1<<20))
		}
		w := &compactions{options: CaptureOptions{Sources: sourcesOf(cluster), Timeout: time.Minute}.withDefaults()}
		unanswered, cancel := context.WithCancel(t.Context())
		cancel()
		if w.small(unanswered) {
			t.Errorf("%s: a member that has not told its size counts as small", name)
		}
		var floors, hashed []segment.Revision
		var brought []int
		for range c.want {
			etcdtest.Put(t, client.Raw(), "k", "v")
			floor := headOf(t, client).Revision
			compactAt(t, client.Raw(), floor)
			records := w.dueHashes(t.Context(), floor)
			floors, brought = append(floors, floor), append(brought, len(records))
			for _, r := range records {
				hashed = append(hashed, r.(segment.Hash).Revision)
			}
		}
		if !slices.Equal(brought, c.want) || !slices.Equal(hashed, floors[:len(hashed)]) {
			t.Errorf("%s: compactions %v have the hashes of %v, which came as %v", name, floors, hashed, brought)
		}
	}
}

func TestChangesOfALongPauseComeFromASoundMember(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{})
	client := cluster.Clients()[0]
	etcdtest.Put(t, client.Raw(), "before", "the pause")
	at := Point{Revision: headOf(t, client).Revision, Time: time.Now().Add(-time.Hour)}
	etcdtest.Put(t, client.Raw(), "canary", "sound value")
	cluster.Damage(cluster.Members[0], "sound value", "wrong value")
	err := Capture(t.Context(), at, CaptureOptions{Sources: sourcesOf(cluster), Hashes: true, Timeout: time.Minute}, func(r segment.Record) error {
		change, ok := r.(segment.Change)
		if !ok {
			return nil
		}
		if record := string(change.Events[0].Record); !strings.Contains(record, "sound value") {
			t.Errorf("it has captured %q", record)
		}
		return io.EOF
	})
	if !errors.Is(err, io.EOF) {
		t.Error(err)
	}
}
