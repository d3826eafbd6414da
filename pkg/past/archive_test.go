package past_test

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// After a restore the cluster may have lower revisions than the snapshot from before it: the current state is still
// read from the cluster.
func TestJoinAfterRestore(t *testing.T) {
	t.Parallel()
	_, old := start(t)
	var then int64
	for _, value := range []string{"a", "b", "c", "old"} {
		then = put(t, old, key, value)
	}
	snapshot, err := past.OpenSnapshot(t.Context(), save(t, old))
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	client, raw := start(t)
	now := put(t, raw, key, "new")
	joined := past.Join(snapshot, past.Live{Client: client}, then)
	for revision, want := range map[int64]string{then: "old", now: "new", 0: "new"} {
		if kv, err := past.Get(t.Context(), joined, key, revision); err != nil || kv == nil || string(kv.Value) != want {
			t.Errorf("at revision %d: %v, %v; want %s", revision, kv, err, want)
		}
	}
}
