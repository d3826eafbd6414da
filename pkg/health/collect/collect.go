package collect

import (
	"context"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// Measurement says what health needs beyond the observation of status.
type Measurement struct {
	Sample time.Duration // as in health.Sources
	Keys   bool          // read every key
	// Archive returns the newest backup.
	Archive func(context.Context) health.Fact[health.Archive]
	// Describe puts a backup's state and its fix into words.
	Describe func(agent.Backup) (string, command.Text)
}

// Collect returns all that status and health judge. If m is nil, the facts have only their Observation. The error is
// that of [connect.Cluster.Observe]; there are facts in any case.
func (o Observer) Collect(ctx context.Context, m *Measurement) (found health.Facts, err error) {
	overview := sync.OnceValue(func() (overview etcd.Overview) {
		overview, err = o.Cluster.Observe(ctx, o.Timeout)
		return overview
	})
	survey := sync.OnceValue(func() health.Fact[etcd.ObjectSurvey] { return o.Objects(ctx) })
	if m != nil { // before the rest, whose reads would count as etcd's load
		addStoredSettings(ctx, o.Cluster, o.Timeout)
		sources := o.sources(m, survey)
		sources.Overview = func(context.Context) etcd.Overview { return overview() }
		found = *health.Collect(ctx, sources)
	}
	found.Observation = o.Observe(ctx, overview(), health.NeedsCauses|health.NeedsHashes)
	found.System = found.Observation.System
	if m != nil && m.Keys {
		found.Observation.Objects = survey()
	}
	return found, err
}

func (o Observer) sources(m *Measurement, survey func() health.Fact[etcd.ObjectSurvey]) health.Sources {
	c := o.Cluster
	s := health.Sources{
		Members: Members(c), Timeout: o.Timeout, Sample: m.Sample, Deep: o.Deep, Now: time.Now, Archive: m.Archive,
		WithoutKubernetes: "etcd was reached without Kubernetes",
	}
	s.HandMade = func(ctx context.Context) health.Fact[[]health.HandEdits] {
		return handMade(ctx, c, o.NodeRoot, o.Timeout)
	}
	s.Snapshots = func(ctx context.Context) health.Fact[source.NativeSet] {
		return Snapshots(ctx, c, o.NodeRoot, o.Timeout)
	}
	k := &Kubernetes{Cluster: c, Deep: m.Keys, Timeout: o.Timeout, Objects: survey}
	switch {
	case c.Kubernetes != nil:
		k.Agents = func(ctx context.Context) []health.Agent {
			return Agents(AskAgents(ctx, c.Kubernetes, c.Cluster, o.Timeout), m.Describe)
		}
		s.Kubernetes = k.Collect
	case c.Node != nil && c.Node.APIServer != nil && c.Name == "main":
		s.Kubernetes = func(ctx context.Context) *health.Kubernetes { return k.CollectOnNode(ctx, o.NodeRoot) }
	}
	return s
}
