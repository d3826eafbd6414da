package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

func TestOneHintNamesTheNodesThatAreKnown(t *testing.T) {
	for nodes, want := range map[string]string{"b,a": "--ssh root@a,root@b", "a,": "", "a,$(b)": ""} {
		s, _, _ := testSession(nil)
		c, target := discover.Cluster{ControlPlane: true}, NewTarget(s)
		for name := range strings.SplitSeq(nodes, ",") {
			c.Pods = append(c.Pods, discover.Pod{Node: name})
		}
		target.noteCluster(c)
		for _, err := range []error{&tunnel.Error{Err: tunnel.ErrUnreachable}, context.DeadlineExceeded} {
			hints := s.Explain(err, CommandName+" status").Hints
			right := len(hints) == 1 && strings.HasSuffix(hints[0], want)
			if want == "" {
				right = !strings.Contains(strings.Join(hints, "\n"), "root@a")
			}
			if !right {
				t.Errorf("nodes %s, %v: %q", nodes, err, hints)
			}
		}
	}
}
