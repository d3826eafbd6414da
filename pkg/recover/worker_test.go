package recover

import (
	"errors"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

func TestRecoverYieldsOnlyWithAQuorum(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 2, etcdtest.Options{Plain: true, Configure: steady.Leader})
	other := &lock.Lock{Members: c.Sources(), Work: lock.Defrag, Timeout: 20 * time.Second}
	if err := other.Hold(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer other.Leave()
	members := c.Sources()
	if _, err := lockForRecovery(t.Context(), members); !errors.Is(err, ErrRefused) || !errors.Is(err, lock.ErrHeld) {
		t.Errorf("during a defragmentation: %v", err)
	}
	c.Members[c.Leader()].Stop()
	held, err := lockForRecovery(t.Context(), members)
	if err != nil {
		t.Fatalf("without a quorum: %v", err)
	}
	held.Release(t.Context())
}
