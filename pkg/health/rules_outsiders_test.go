package health

import (
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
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
					ControlNode{Name: "new", RunsEtcd: true, Version: "3.7.3"}, ControlNode{Name: "b", RunsEtcd: true, Version: stray})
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

func TestNoOlderStrayIsToldToJoin(t *testing.T) {
	for versions, old := range map[[3]string]bool{
		{"3.6.4", "3.6.4", "3.5.12"}: true, {"3.6.4", "3.5.12", "3.5.12"}: false, {"3.6.4", "3.6.4", "3.6.0"}: false, {"3.5.12", "3.5.12", "3.6.4"}: false,
	} {
		f := kubeadm(3)
		for i, version := range versions {
			f.Members[i].Status.Version = version
		}
		f.Disagree, f.Members[2].Status.ClusterID = true, 8
		said := words(f.judge())
		if strings.Contains(said, "upgrade etcd on node2 to the version that node0 has") != old || strings.Contains(said, "stop etcd on node2") == old {
			t.Errorf("%v: %s", versions, said)
		}
	}
}

func TestOfTwoClustersTheOlderMayBeKept(t *testing.T) {
	f := kubeadm(2)
	f.onNode()
	f.Members[0].Status.Version, f.Members[1].Status.Version = "3.7.3", "3.6.16"
	f.Disagree, f.Members[1].Status.ClusterID, f.Members[1].Status.Leader = true, 8, f.Members[1].ID()
	said := words(Evaluate(f.at(distro.K3s, advice.OnNode).Observation).Verdict(f.Tally))
	for _, want := range []string{"first upgrade k3s on node1", "if node1 has the data that you want to keep"} {
		if !strings.Contains(said, want) {
			t.Errorf("lacks %q: %s", want, said)
		}
	}
}

func TestNoMemberIsReplacedBesideALearner(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*facts)
		says   string
	}{
		"another is down":     {func(f *facts) { f.stop(1) }, "start etcd on node1"},
		"this one is damaged": {func(f *facts) { f.onNode().Data.Damaged = true; f.stop(0) }, "member promote node3"},
		"and so is the learner": {func(f *facts) {
			f.onNode().Data.Damaged = true
			f.stop(0)
			f.Members[3].Status, f.Members[3].Healthy = nil, false
		}, "member remove node3"},
	} {
		f := kubeadm(4)
		f.learner(time.Second, 0)
		f.Members[3].Member.Learner = true
		c.change(f)
		if said := words(f.judge()); strings.Contains(said, "member replace") || !strings.Contains(said, c.says) {
			t.Errorf("%s: %s", name, said)
		}
	}
}
