package facts

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func TestOnlyEqualHashesAreNotAskedForAgainAtOnce(t *testing.T) {
	t.Parallel()
	one, now := cluster.Known(etcd.Hash{Hash: 1}), time.Now()
	var s Survey
	for _, step := range []struct {
		other cluster.Fact[etcd.Hash]
		due   bool
	}{{one, false}, {cluster.Known(etcd.Hash{Hash: 2}), true}, {one, false}, {cluster.Unknown[etcd.Hash](cluster.Late), true}} {
		s.hashed(now, map[string]cluster.Fact[etcd.Hash]{"a": one, "b": step.other})
		if soon, later := s.hashesAreDue(now.Add(time.Second)), s.hashesAreDue(now.Add(2*surveyAge)); soon != step.due || !later {
			t.Errorf("after %+v: due in a second %t, and later %t", step.other, soon, later)
		}
	}
}
