package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestEveryCompactionGetsItsHash(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		roundTrip, hash time.Duration // of the first compaction; later ones take no time
		want            []int         // how many hashes each compaction brings
	}{
		"far away":     {500 * ms, 550 * ms, []int{1, 1, 1, 1}},
		"slow at once": {ms, 550 * ms, []int{1, 0, 2, 1}},
	} {
		cluster := etcdtest.Start(t, 1, etcdtest.Options{})
		client := cluster.Clients()[0]
		now, steps := time.Unix(1e9, 0), []time.Duration{0, c.roundTrip, c.hash}
		w := &compactions{options: CaptureOptions{Sources: sourcesOf(cluster), Timeout: time.Minute, Now: func() time.Time {
			if len(steps) > 0 {
				now, steps = now.Add(steps[0]), steps[1:]
			}
			return now
		}}.withDefaults()}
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
		if !slices.Equal(hashed, floors) || !slices.Equal(brought, c.want) {
			t.Errorf("%s: compactions %v have the hashes of %v, which came as %v", name, floors, hashed, brought)
		}
	}
}
