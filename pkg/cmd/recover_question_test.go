package cmd

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

func TestRecoverAsksWhileASnapshotCanReplaceThePlan(t *testing.T) {
	o := &recoverOptions{Options: recover.Options{Snapshot: "other.db"}}
	for phase, asks := range map[recover.Phase]bool{recover.Joined: true, recover.Stopped: false} {
		if got := o.question(&recover.Journal{State: recover.State{Plan: &recover.Plan{}, Phase: phase}}); (got != "") != asks {
			t.Errorf("%s: the question is %q", phase, got)
		}
	}
}
