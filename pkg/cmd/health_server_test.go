package cmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

// Anything that could not be read would be permanently missing from an agent's
// manifest, so it is reported.
func TestAgentTellsWhatItDidNotSee(t *testing.T) {
	_, _, stderr := upkeep(t.Context(), "agent manifest --defrag --image x", clitest.APIServer(t, "kubeadm", "node2"))
	if !strings.Contains(stderr, "note: pod kube-system/etcd-node2 is not counted as etcd") {
		t.Errorf("it says %s", stderr)
	}
}
