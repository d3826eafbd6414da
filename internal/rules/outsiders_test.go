package rules

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cluster"
)

func TestNoOlderEtcdIsToldToJoin(t *testing.T) {
	minors := map[string]int{"3.5.12": 5, "3.6.0": 6, "3.6.16": 6, "3.7.3": 7, "": 99}
	for stray, strayMinor := range minors {
		for first, firstMinor := range minors {
			for _, members := range []int{1, 3} { // any further ones run 3.6
				f := kubeadm(members)
				f.onNode()
				for _, m := range f.Members {
					m.Status.Version = "3.6.4"
				}
				f.Members[0].Status.Version = first
				f.ControlPlane.Value = append(f.ControlPlane.Value,
					cluster.ControlNode{Name: "new", RunsEtcd: true, Version: "3.7.3"}, cluster.ControlNode{Name: "b", RunsEtcd: true, Version: stray})
				old := first != "" && strayMinor < firstMinor && (members == 1 || strayMinor < 6)
				said := words(f.judge())
				if strings.Contains(said, "member add") == old || strings.Contains(said, "first upgrade etcd on b ") != old ||
					strings.Contains(said, stray+" is too old") != old || strings.Contains(said, "if b has the data") != (old && members == 1) {
					t.Errorf("%q beside %d members, the first of which runs %q: %s", stray, members, first, said)
				}
			}
		}
	}
}
