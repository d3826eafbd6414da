package restore

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func TestSummarizeTheRunningCluster(t *testing.T) {
	overview := etcd.Overview{Members: []etcd.MemberView{
		{Name: "a", Member: &etcd.Member{Name: "a", PeerURLs: []string{"https://10.0.0.1:2380"}}, Status: &etcd.Status{Revision: 7}},
		{Name: "b", Member: &etcd.Member{Name: "b", PeerURLs: []string{"https://10.0.0.2:2380"}}, Error: "no answer in 5s"},
		{Name: "learner", Member: &etcd.Member{Name: "learner", Learner: true}, Status: &etcd.Status{Revision: 9}},
		{Name: "unstarted", Member: &etcd.Member{}},
		{Name: "not in the member list", Status: &etcd.Status{Revision: 8}},
	}}
	got := ReadRunning(discover.Cluster{}, overview)
	want := Running{Highest: 9, Members: []Target{
		{Name: "a", PeerURLs: []string{"https://10.0.0.1:2380"}}, {Name: "b", PeerURLs: []string{"https://10.0.0.2:2380"}},
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("a dead voter stays, a learner and an unstarted member go (-want +got):\n%s", diff)
	}
}

func TestLiveRefusesHalfAnAnswer(t *testing.T) {
	member := Target{Name: "a"}
	for _, test := range []struct {
		name  string
		given []Target
		view  etcd.Overview
		found Running
		want  string
	}{
		{"all there", nil, etcd.Overview{}, Running{Members: []Target{member}, Highest: 7}, ""},
		{"nobody answers", nil, etcd.Overview{}, Running{Members: []Target{member}}, "no member answers"},
		{"no list", nil, etcd.Overview{}, Running{Highest: 7}, "could list"},
		{"why", nil, etcd.Overview{Members: []etcd.MemberView{{Name: "a", Error: "no answer in 5s"}}}, Running{Highest: 7}, "a: no answer in 5s"},
		{"no list, but they are given", []Target{member}, etcd.Overview{}, Running{Highest: 7}, ""},
		{"two lists", nil, etcd.Overview{Disagree: true}, Running{Members: []Target{member}, Highest: 7}, "disagree"},
	} {
		err := test.found.Check(test.view, test.given)
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", test.name, err, test.want)
		}
	}
}

// A snapshot of one etcd of a control plane is not restored over another.
func TestRunningFitsTheSnapshot(t *testing.T) {
	whole, events, foreign := etcd.Contents{Kubernetes: true}, etcd.Contents{Kubernetes: true, Partial: true}, etcd.Contents{}
	controlPlane := func(name string) discover.Cluster { return discover.Cluster{Name: name, ControlPlane: true} }
	for _, test := range []struct {
		cluster  discover.Cluster
		contents etcd.Contents
		want     string // empty: it fits
	}{
		{controlPlane("main"), whole, ""},
		{controlPlane("main"), events, "the snapshot contains no namespaces, so it is not from the main etcd"},
		{controlPlane("events"), events, ""},
		{controlPlane("events"), whole, "and events does not, so it is from the main etcd"},
		{controlPlane("main"), foreign, ""},
		{controlPlane("events"), foreign, ""},
		{discover.Cluster{Name: "shop"}, events, ""},
		{discover.Cluster{Name: "10.0.0.1:2379"}, whole, ""}, // --endpoints
	} {
		err := ReadRunning(test.cluster, etcd.Overview{}).checkContents(test.contents)
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%+v in %s: %v, want %q", test.contents, test.cluster.Name, err, test.want)
		}
	}
}
