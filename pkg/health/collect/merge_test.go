package collect

import (
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// answerOf returns the answer of a node that knows only its own settings and API server.
func answerOf(name string, healthy int) Answer {
	found := health.Facts{Kubernetes: &health.Kubernetes{Servers: []health.APIServer{{Node: name}}}}
	found.Observation = &health.Observation{Own: name, Node: &nodecheck.State{LocalCluster: discover.LocalCluster{MemberName: name}}}
	found.Observation.Tally.Healthy = healthy
	for _, source := range []string{"a", "b"} {
		view := etcd.MemberView{Source: source, Node: "host of " + name}
		found.Members = append(found.Members, health.Member{View: view, Settings: health.Known(map[string]string{"read on": name})})
	}
	return Answer{Login: name, Clusters: []health.RecordedCluster{{Name: "main", Notes: []string{"a note"}, Facts: found}}}
}

func TestMerge(t *testing.T) {
	merged := Merge([]Answer{{Login: "c", Reason: "no route"}, answerOf("a", 0), answerOf("b", 2), answerOf("a", 0)})
	if len(merged) != 1 || !slices.Equal(merged[0].Notes, []string{"on a and b: a note"}) {
		t.Fatalf("got %+v", merged)
	}
	found := merged[0].Facts
	if seen := found.Observation; seen.Own != "b" || len(seen.Visits) != 3 || seen.Visits[0].Seen.Reason != "no route" || len(found.Kubernetes.Servers) != 2 {
		t.Errorf("seen from %s, with %+v and %+v", seen.Own, seen.Visits, found.Kubernetes.Servers)
	}
	for _, m := range found.Members {
		if m.Settings.Value["read on"] != m.View.Source || m.View.Node != "host of "+m.View.Source {
			t.Errorf("%s has the settings %v, on the %s", m.View.Source, m.Settings.Value, m.View.Node)
		}
	}
}

// Members that serve only their own machines are healthy if, and only if, each node says so of its own.
func TestMergeOfMembersOnLoopback(t *testing.T) {
	names := []string{"a", "b", "c"}
	for well := range 1 << len(names) {
		var answers []Answer
		for i, own := range names {
			answer := answerOf(own, 1)
			seen := answer.Clusters[0].Facts.Observation
			for j, name := range names {
				row := etcd.MemberView{Name: name, Member: &etcd.Member{ID: etcd.ID(j + 1), Name: name}, NotAsked: i != j}
				if i == j {
					row.Source, row.Status, row.Healthy = name, &etcd.Status{MemberID: row.Member.ID, Leader: 1}, well&(1<<i) != 0
					row.Read = etcd.ReadPassed
				}
				seen.Members = append(seen.Members, row)
			}
			answers = append(answers, answer)
		}
		for _, visit := range Merge(answers)[0].Facts.Observation.Visits {
			if v := health.VerdictOf(visit.Seen.Value.Overview); (v.State == etcd.Healthy) != (well == 0b111) {
				t.Errorf("%03b, on %s: %+v", well, visit.Login, v)
			}
		}
	}
}
