package collect

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// TestCollectFromKubernetes: the API server's metrics count the objects, and a pod that was not
// counted is still treated as a possible member.
func TestCollectFromKubernetes(t *testing.T) {
	api := apiserver.New()
	api.Page("/metrics", "apiserver_resource_objects{group=\"\",resource=\"pods\"} 7\n")
	client, err := kubernetes.NewForConfig(&rest.Config{Host: api.Start(t)})
	if err != nil {
		t.Fatal(err)
	}
	notes := []string{"etcd-node2 is not counted"}
	k := &Kubernetes{
		Cluster: &connect.Cluster{Kubernetes: &connect.Kubernetes{Client: client, Found: discover.Found{Uncounted: notes}}},
		Agents:  func(context.Context) []health.Agent { return nil },
	}
	found := k.Collect(t.Context())
	if found.Counts.Value["pods"] != 7 || !slices.Equal(found.Uncounted, notes) {
		t.Errorf("%+v, want 7 pods; uncounted %q", found.Counts, found.Uncounted)
	}
}

// An API server that has just started may not have counted everything; if it has been running for a
// long time, its counting has failed.
func TestCountsAfterTheStart(t *testing.T) {
	now := time.Now()
	for _, test := range []struct {
		name  string
		since time.Duration
		crds  int
		want  string // why the counts are unknown; empty if they are known
	}{
		{"all counted", 40 * time.Second, 3, ""},
		{"not yet", 40 * time.Second, -1, "has just started"},
		{"it can't", 4 * time.Minute, -1, ""},
	} {
		page := fmt.Sprintf("process_start_time_seconds %d\napiserver_resource_objects{group=\"\",resource=\"pods\"} 7\n"+
			"apiserver_resource_objects{group=\"apiextensions.k8s.io\",resource=\"customresourcedefinitions\"} %d\n", now.Add(-test.since).Unix(), test.crds)
		metrics, err := etcd.ReadMetrics(strings.NewReader(page), now)
		if err != nil {
			t.Fatal(err)
		}
		counts := countsOf(health.Known(metrics))
		if counts.Known() != (test.want == "") || !strings.Contains(counts.Reason, test.want) {
			t.Errorf("%s: %+v", test.name, counts)
		}
		if got := counts.Value["customresourcedefinitions.apiextensions.k8s.io"]; counts.Known() && got != int64(test.crds) {
			t.Errorf("%s: %d", test.name, got)
		}
	}
}

func TestAgents(t *testing.T) {
	describe := func(b agent.Backup) (string, command.Text) { return "state of " + b.Name, command.Text{} }
	if found := Agents([]agent.Backup{{State: agent.None}}, describe); found != nil {
		t.Errorf("without agents: %v", found)
	}
	for state, want := range map[agent.State]health.Level{
		agent.Good: health.OK, agent.Unknown: health.Unmeasured, agent.Damaged: health.Critical, agent.Late: health.Warning,
	} {
		found := Agents([]agent.Backup{{Namespace: "ops", Name: "a", State: state}}, describe)
		if len(found) != 1 || found[0].Level != want || found[0].Name != "ops/a" || found[0].Text != "state of a" {
			t.Errorf("%s: %+v, want %s", state, found, want)
		}
	}
}
