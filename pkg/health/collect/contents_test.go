package collect

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

func TestOnlyEqualHashesAreNotAskedForAgainAtOnce(t *testing.T) {
	t.Parallel()
	one, now := health.Known(etcd.Hash{Hash: 1}), time.Now()
	var s Survey
	for _, step := range []struct {
		other health.Fact[etcd.Hash]
		due   bool
	}{{one, false}, {health.Known(etcd.Hash{Hash: 2}), true}, {one, false}, {health.Unknown[etcd.Hash](health.TooLate), true}} {
		s.hashed(now, map[string]health.Fact[etcd.Hash]{"a": one, "b": step.other})
		if soon, later := s.hashesAreDue(now.Add(time.Second)), s.hashesAreDue(now.Add(2*surveyAge)); soon != step.due || !later {
			t.Errorf("after %+v: due in a second %t, and later %t", step.other, soon, later)
		}
	}
}
