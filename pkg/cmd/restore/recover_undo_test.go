package restore

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// TestUndoAfterGivingUp: --yes must not undo an earlier recovery, which may be months old.
func TestUndoAfterGivingUp(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	node := &recover.Remote{}
	node.Old, node.State = 100, recover.State{Phase: recover.Returned, Plan: &recover.Plan{}}
	o := &recoverOptions{Session: s, Options: recover.Options{Back: true}, yes: true}
	_, stderr := clitest.RunError(t.Context(), o.recoverNodes(t.Context(), []*recover.Remote{node}, o.request()), "--yes")
	if !strings.Contains(stderr, "already undone") || !strings.Contains(stderr, "confirm that at a terminal") {
		t.Errorf("with --yes: %s", stderr)
	}
}

// Neither a recovery nor an undo ends well without a proof.
func TestNoProof(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	o := &recoverOptions{Session: s}
	if code, _ := clitest.RunError(t.Context(), o.finish(recover.Result{}, nil)); code != cli.ExitFindings {
		t.Errorf("exit code %d", code)
	}
	o.Back = true
	if code, _ := clitest.RunError(t.Context(), o.finish(recover.Result{}, nil)); code != cli.ExitFindings {
		t.Errorf("exit code %d of an undo", code)
	}
}
