package past

import (
	"fmt"
	"math"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func second(n int64) time.Time { return time.Unix(1_800_000_000+n, 0) }

func renew(t *testing.T, l *TickLog, lease string, revision int64, at time.Time) {
	t.Helper()
	value := registrytest.Stored(t, &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: at}}})
	l.See([]byte("/registry/leases/"+lease), value, revision)
}

func TestOneLeaseDatesAll(t *testing.T) {
	for name, l := range map[string]*TickLog{"the most renewed": {}, "a named one": {only: []byte("/registry/leases/kube-system/b")}} {
		if at := l.TimeOf(1); !at.IsZero() {
			t.Errorf("%s: without a renewal, the time is %s", name, at)
		}
		for _, revision := range []int64{30, 10, 20} {
			renew(t, l, "kube-system/b", revision, second(revision))
		}
		renew(t, l, "kube-system/a", 25, second(9999))
		for revision := range int64(9) {
			renew(t, l, "kube-node-lease/worker", revision, second(-9999))
		}
		l.See([]byte("/registry/leases/kube-system/b"), nil, 26) // a deletion
		for revision, want := range map[int64]int64{1: 10, 10: 10, 19: 10, 20: 20, 27: 20, 30: 30, 99: 30} {
			if got := l.TimeOf(revision); !got.Equal(second(want)) {
				t.Errorf("%s: revision %d is at %s, want %s", name, revision, got, second(want))
			}
		}
	}
}

func TestMemoryIsBounded(t *testing.T) {
	needs.Time(t, "it measures the memory for a large input")
	var l TickLog
	for n := range int64(3 * maxTicks) {
		l.add([]byte("busy"), tick{n, second(n)})
		l.add(fmt.Append(nil, n), tick{n, second(0)})
	}
	if len(l.leases) > maxLeases || len(l.leases["busy"]) > maxTicks {
		t.Errorf("%d Leases, and %d renewals of one", len(l.leases), len(l.leases["busy"]))
	}
	if first, last := l.TimeOf(0), l.TimeOf(math.MaxInt32); !first.Equal(second(0)) || !last.Equal(second(3*maxTicks-1)) {
		t.Errorf("it reaches from %s to %s", first, last)
	}
}
