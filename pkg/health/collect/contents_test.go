package collect

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

func TestOnlyEqualHashesAreNotAskedForAgainAtOnce(t *testing.T) {
	t.Parallel()
	one, now := health.SeenAs(etcd.Hash{Hash: 1}), time.Now()
	var s Survey
	for _, step := range []struct {
		other health.Seen[etcd.Hash]
		due   bool
	}{{one, false}, {health.SeenAs(etcd.Hash{Hash: 2}), true}, {one, false}, {health.Unseen[etcd.Hash](health.PortLate), true}} {
		s.hashed(now, map[string]health.Seen[etcd.Hash]{"a": one, "b": step.other})
		if soon, later := s.hashesAreDue(now.Add(time.Second)), s.hashesAreDue(now.Add(2*surveyAge)); soon != step.due || !later {
			t.Errorf("after %+v: due in a second %t, and later %t", step.other, soon, later)
		}
	}
}
