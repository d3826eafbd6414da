package cli

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// A restart is overruled although its check is right.
func TestOverruleHintFitsARestart(t *testing.T) {
	s, _, _ := testSession(nil)
	hints := s.Explain(&recover.ObstacleError{Obstacles: []recover.Obstacle{{Kind: node.RestartObstacle}}}, "kubectl etcd recover").Hints
	if got := hints[len(hints)-1]; !strings.Contains(got, "--overrule restart") || strings.Contains(got, "wrong") {
		t.Errorf("the hint is %q", got)
	}
}
