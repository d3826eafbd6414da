package health

import (
	"maps"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/logs"
)

// Evidence is what no rule asks for. Package evidence shows it, together with the rest of an [Observation].
type Evidence struct {
	Gauges   map[string]Fact[Gauges]      // of the members that answer, by source
	Logs     map[string][]logs.Digest     // of the pods, by node; a node's own are in its History
	APIFlags map[string]map[string]string // by node
}

// Gauges are from a member's metrics.
type Gauges struct {
	Started time.Time
	Ahead   time.Duration // how far its clock is ahead of the reader's, to a second
	Sync    time.Duration // the p99 of the writes to its log since it started; 0 if there were none
	Peers   []PeerGauge   // those that it is connected to
}

// PeerGauge is a connection to a peer.
type PeerGauge struct {
	ID        etcd.ID
	RoundTrip time.Duration // the median of etcd's own probes; 0 if there were none
}

// APIRead is a read through an API server that has to reach etcd.
type APIRead struct {
	Took    time.Duration
	Failure string // empty if it has worked
	Down    bool   // nothing listens at its port
}

// FailingAPIServers returns the keys of the APIReads that have failed.
func (o *Observation) FailingAPIServers() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o.APIReads)), func(node string) bool { return o.APIReads[node].Value.Failure == "" })
}

// Views returns what each node of --ssh has observed, or else o.
func (o *Observation) Views() (views []*Observation) {
	for _, visit := range o.Visits {
		if visit.Seen.Known() {
			views = append(views, visit.Seen.Value)
		}
	}
	if views == nil {
		return []*Observation{o}
	}
	return views
}

// NeedEvidence reports whether something doesn't work, or is about to fail.
func (all Findings) NeedEvidence() bool {
	return slices.ContainsFunc(all, func(f Finding) bool { return !f.isCheck() && f.State != etcd.Healthy && f.State != etcd.Attention })
}
