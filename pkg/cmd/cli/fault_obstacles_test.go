package cli

import (
	"strings"
	"testing"

	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// A restart is overruled although its check is right.
func TestOverruleHintFitsARestart(t *testing.T) {
	s, _, _ := testSession(nil)
	hints := s.Explain(&nodecheck.ObstacleError{Obstacles: []nodecheck.Obstacle{{Kind: nodecheck.RestartKind}}}, "kubectl etcd recover").Hints
	if got := hints[len(hints)-1]; !strings.Contains(got, "--overrule restart") || strings.Contains(got, "wrong") {
		t.Errorf("the hint is %q", got)
	}
}

// The old manifests may stop Kubernetes, so pods won't reach the nodes again.
func TestWayBackGoesOnBySSH(t *testing.T) {
	s, _, _ := testSession(nil)
	hints := s.Explain(&nodecheck.ObstacleError{Obstacles: []nodecheck.Obstacle{{Kind: "version", Member: "node0", Fix: "copy"}}}, "kubectl etcd recover").Hints
	if got := strings.Join(hints, "\n"); !strings.Contains(got, "--ssh") || !strings.Contains(got, "--overrule version") {
		t.Errorf("the hints are %q", got)
	}
}

func TestOtherCALeadsToTheRebuild(t *testing.T) {
	s, _, _ := testSession(nil)
	hints := s.Explain(&nodecheck.ObstacleError{Obstacles: []nodecheck.Obstacle{{Kind: "ca", Member: "node0", Fix: "check"}}}, "kubectl etcd recover").Hints
	if got := strings.Join(hints, "\n"); !strings.Contains(got, "--rebuild") || !strings.Contains(got, "--overrule ca") {
		t.Errorf("the hints are %q", got)
	}
}
