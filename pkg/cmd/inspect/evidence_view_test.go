package inspect

import (
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/logs"
)

// unexplainedStatus has a member that is slow since it got a CPU limit, so that its API server fails.
func unexplainedStatus() clusterStatus {
	c := healthyStatus()
	seen := &health.Observation{
		Overview: c.Overview, Kubeadm: true, Kubernetes: true, System: distro.Of("kubeadm"),
		Pods: map[string]*discover.Pod{}, APIReads: map[string]health.Fact[health.APIRead]{},
		Evidence: &health.Evidence{Gauges: map[string]health.Fact[health.Gauges]{}, Logs: map[string][]logs.Digest{}},
	}
	for i, m := range seen.Members {
		gauges := health.Gauges{Sync: 3 * time.Millisecond}
		for j, peer := range seen.Members {
			gauges.Peers = append(gauges.Peers, health.PeerGauge{ID: peer.ID(), RoundTrip: []time.Duration{1, 2, 900}[j] * time.Millisecond})
		}
		seen.Members[i].Source, seen.Members[i].Read, seen.Members[i].Healthy = m.Node, etcd.ReadPassed, true
		seen.Pods[m.Node], seen.APIReads[m.Node] = &discover.Pod{Name: m.Pod, Node: m.Node, NodeReady: true}, health.Known(health.APIRead{})
		seen.Evidence.Gauges[m.Node], seen.Evidence.Logs[m.Node] = health.Known(gauges), []logs.Digest{{Program: logs.Etcd}, {Program: logs.APIServer}}
	}
	began := clitest.Noon.Add(-3 * time.Minute)
	seen.Tally, seen.Pods["node2"].CPULimit = etcd.TallyOf(seen.Members), 0.1
	seen.APIReads["node2"] = health.Known(health.APIRead{Failure: "its /readyz says [-]etcd failed"})
	own := seen.Evidence.Logs["node2"]
	own[0].Events = []logs.Event{{At: began, Kind: logs.Stopped}, {At: began.Add(2 * time.Second), Kind: logs.Started}}
	own[0].Messages = []logs.Message{{Text: "apply request took too long", Count: 812, First: began, Last: clitest.Noon, Longest: 4 * time.Second}}
	own[1].Messages = []logs.Message{{Text: "Failed to update lease", Example: "context deadline exceeded", Count: 34, First: began, Last: clitest.Noon}}
	c.Verdict, c.diagnosis = health.Evaluate(seen).Verdict(seen.Tally), diagnose(seen, false)
	return c
}
