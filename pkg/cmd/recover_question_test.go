package cmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func TestRecoverAsksWhileASnapshotCanReplaceThePlan(t *testing.T) {
	o := &recoverOptions{Options: recover.Options{Snapshot: "other.db"}}
	for phase, asks := range map[recover.Phase]bool{recover.Joined: true, recover.Stopped: false} {
		if got := o.question(&recover.Journal{State: recover.State{Plan: &recover.Plan{}, Phase: phase}}); (got != "") != asks {
			t.Errorf("%s: the question is %q", phase, got)
		}
	}
}

func TestRecoverAsksAboutANodeThatWasLostMeanwhile(t *testing.T) {
	plan := &recover.Plan{Members: []restore.Target{{Name: "node0"}, {Name: "node1"}}, Lost: []string{"node2"}}
	for lost, asks := range map[string]bool{"node1": true, "node2": false} {
		o := &recoverOptions{Options: recover.Options{Lost: []string{lost}}}
		if got := o.question(&recover.Journal{State: recover.State{Plan: plan, Phase: recover.Stopped}}); strings.Contains(got, "switched off") != asks {
			t.Errorf("%s: the question is %q", lost, got)
		}
	}
}
