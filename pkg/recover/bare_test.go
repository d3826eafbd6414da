package recover

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// A node without old data stays stopped whenever another one would go back, until a recovery works.
func TestBareNodeNeverStartsEmpty(t *testing.T) {
	t.Parallel()
	p := newPlane(t, 1)
	n := p.nodes[0]
	write(t, n.open(), configMaps+"before")
	snapshot := takeSnapshot(t, n.open())
	working, err := os.ReadFile(n.manifest(etcdPod))
	if err != nil {
		t.Fatal(err)
	}
	n.addFlag("--exit=panic")
	if err := (&Journal{Node: *n.Node, State: State{Member: n.Member, Bare: true}}).write(); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Runner().Hold(allParts...); err != nil {
		t.Fatal(err)
	}
	n.reboot()
	if err := os.RemoveAll(n.DataDir); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		options Options
		says    string
	}{
		{Options{Back: true}, ErrNoOldData.Error()},
		{Options{Survivor: true}, ErrNoOldData.Error()},
		{Options{Snapshot: snapshot, GiveUpAfter: time.Hour}, "the rebuild was given up, and the control plane stays stopped: node0: etcd exits"},
		{Options{Back: true}, ErrNoOldData.Error()},
	} {
		if err := n.recover(step.options).wait(t); err == nil || !strings.Contains(err.Error(), step.says) || strings.Contains(err.Error(), "old data is back") {
			t.Errorf("%+v ends with %v", step.options, err)
		}
		for _, part := range allParts {
			if exists(n.Runner().Config(part)) {
				t.Fatalf("%+v has released %s", step.options, part)
			}
		}
	}
	if err := node.WriteFile(node.StaticPods{Kubernetes: n.Kubernetes}.Held(node.Etcd), string(working)); err != nil {
		t.Fatal(err)
	}
	if problems := n.awaitControllers(t.Context(), time.Hour, 0); len(problems) != 2 || !strings.Contains(problems[0], "does not run on node0; its image") {
		t.Errorf("the held controllers have the problems %q", problems)
	}
	p.recover(Options{Snapshot: snapshot})
	p.wantKeys(configMaps+"before", configMaps+"after")
	if problems := n.awaitControllers(t.Context(), 0, time.Minute); problems != nil {
		t.Errorf("the released controllers have the problems %q", problems)
	}
}

// After a rebuild that has not ended, the machine may be reset and join a cluster. It then has data like any other node.
func TestUnfinishedRebuildIsForgotten(t *testing.T) {
	t.Parallel()
	p := newPlane(t, 1)
	n := p.nodes[0]
	write(t, n.open(), configMaps+"before")
	snapshot := takeSnapshot(t, n.open())
	for _, state := range []State{{}, {Plan: &Plan{ID: "x"}, Phase: Returned}, {Plan: &Plan{ID: "x"}, Phase: Started}} {
		state.Member, state.Bare = n.Member, true
		err := (&Journal{Node: *n.Node, State: state}).write()
		for _, part := range allParts {
			err = errors.Join(err, node.WriteFile(node.StaticPods{Kubernetes: n.Kubernetes}.Held(part), "the rebuild's"))
		}
		if j, unread := ReadJournal(n.Kubernetes); j != nil || errors.Join(err, unread) != nil {
			t.Fatalf("the journal is %+v: %v", j, errors.Join(err, unread))
		}
	}
	p.recover(Options{Snapshot: snapshot})
	if j, err := ReadJournal(n.Kubernetes); err != nil || j.State.Bare || j.State.Old == 0 {
		t.Errorf("the journal is %+v: %v", j, err)
	}
}
