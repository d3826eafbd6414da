package cmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
)

// TestUndoAfterGivingUp: --yes must not undo an earlier recovery, which may be months old.
func TestUndoAfterGivingUp(t *testing.T) {
	s, _, errOut := testSession(nil)
	node := &remote.Node{}
	node.Old, node.State = 100, recover.State{Phase: recover.Returned, Plan: &recover.Plan{}}
	o := &recoverOptions{session: s, Options: recover.Options{Back: true}, yes: true}
	plan := &recoverPlan{Nodes: []*remote.Node{node}}
	if err := o.choose(t.Context(), plan, remote.Job{}); err == nil || !strings.Contains(err.Error(), "already undone") || plan.jobs != nil {
		t.Errorf("with --yes: %v, jobs %v", err, plan.jobs)
	}
	o.yes = false
	if err := o.choose(t.Context(), plan, remote.Job{}); err != nil || !strings.Contains(errOut.String(), "answer no") || !strings.Contains(plan.Sources[0].Name, "earlier") {
		t.Errorf("without: %v, %v, %s", err, plan.Sources, errOut)
	}
}
