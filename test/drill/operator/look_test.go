package operator

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

func TestNextLook(t *testing.T) {
	const look = ": kubectl etcd status --on-node"
	for advice, want := range map[string]string{
		"Fix: see why, as root on node1" + look:                          "node1",
		"Fix: see why, as root on each control plane node" + look:        "node1",
		"Fix: see why, on node1" + look + "; then on node2: systemctl x": "node1",
		"Fix: see why, as root on node0" + look:                          "", // it was there
		"Fix: see why, as root on node2" + look:                          "", // which is off
		"Fix: start etcd on node1\nOr: see why, on node1" + look:         "",
		"Fix: on node1: kubectl etcd defrag --on-node":                   "",
		"healthy: yes": "",
	} {
		o, said := &Operator{Site: &play{}, Console: true}, judge.Command{Output: advice}
		if got, ok := o.NextLook(said, "node0", []string{"node0"}); got.Node != want || ok != (want != "") {
			t.Errorf("%s: got %v, want %q", advice, got, want)
		}
		o.Console = false
		if got, ok := o.NextLook(said, "", nil); ok {
			t.Errorf("%s: got %v without a console", advice, got)
		}
	}
}
