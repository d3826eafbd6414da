package inspect

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
)

// observeArgument makes the command for nodes answer a nodeRequest.
const observeArgument = "observe"

var observeCall = node.Call[nodeRequest, nodeAnswer]{Args: []string{rollout.ServeCommand, observeArgument}}

// nodeRequest asks a node what it sees.
type nodeRequest struct {
	Etcd           string
	User, Password string

	Measure    bool // it is for health, and so is the rest
	Sample     time.Duration
	Deep, Keys bool
}

// nodeAnswer has a recording, so the node's secrets stay there.
type nodeAnswer struct {
	Recording json.RawMessage
	Agents    map[string][]agent.Agent // by the name of their etcd

	clusters []health.RecordedCluster // of Recording; at least one
}

func (a nodeAnswer) first() *health.Observation { return a.clusters[0].Facts.Observation }

// How long a node may take, beyond the sample. They end the wait for one whose disk hangs.
const (
	observeTime = 2 * time.Minute
	deepTime    = time.Hour
)

func askNode(ctx context.Context, program *node.TemporaryProgram, r nodeRequest) (a nodeAnswer, err error) {
	limit := r.Sample + max(observeTime, deadline.Scale(ctx, observeTime))
	if r.Measure && r.Deep {
		limit += deepTime
	}
	a, err = observeCall.Ask(ctx, program.Callee(), limit, r)
	if err != nil {
		return a, err
	}
	seen, _, err := health.ReadRecording(bytes.NewReader(a.Recording))
	if err != nil {
		return a, fmt.Errorf("read the node's answer: %w", err)
	}
	if seen.Failure != nil {
		return a, errorOf(seen.Failure)
	}
	a.clusters = seen.Clusters
	return a, nil
}

// serveObservation is the node's side of askNode.
func serveObservation(ctx context.Context, s *cli.Session) error {
	return observeCall.Serve(ctx, s.In, s.Out, func(ctx context.Context, r nodeRequest) (nodeAnswer, error) { return r.observe(ctx, s) })
}

func (r nodeRequest) observe(ctx context.Context, s *cli.Session) (nodeAnswer, error) {
	s.HintFlags.Cluster = []string{"--on-node"} // the hints are for a person who logs in here
	s.HintFlags.Typed = command.Line{Command: []string{"status"}, Flags: [][]string{s.HintFlags.Cluster}}
	t := &cli.Target{Session: s, Name: r.Etcd, Timeout: deadline.Timeout(ctx), OnNode: true, NodeRoot: "/"}
	options, err := t.ConnectOptions()
	if err != nil {
		return nodeAnswer{}, err
	}
	options.Username, options.Password = r.User, r.Password
	reached, err := connect.Open(ctx, options)
	defer connect.Close(reached) //nolint:errcheck // they were only read
	seen := health.Recording{Failure: failure(s, err)}
	seen.Clusters = parallel.Map(reached, func(c *connect.Cluster) health.RecordedCluster { return observed(t, c, r.collect(ctx, t, c)) })
	a := nodeAnswer{Agents: map[string][]agent.Agent{}}
	for _, c := range reached {
		for _, b := range collect.Backups(ctx, c, t.NodeRoot, t.Timeout) {
			a.Agents[c.Name] = append(a.Agents[c.Name], b.Agents...)
		}
	}
	a.Recording, err = health.MarshalRecording(seen, r.Password)
	return a, err
}

// collect drops the errors of Collect, which are about Kubernetes' rights, or a caller that has gone.
func (r nodeRequest) collect(ctx context.Context, t *cli.Target, c *connect.Cluster) health.Facts {
	observer := collect.Observer{Cluster: c, NodeRoot: t.NodeRoot, Timeout: t.Timeout, Deep: r.Measure && r.Deep, Evidence: true}
	if r.Measure {
		newest := t.NewestBackup(&cli.ArchiveFlags{}, c, time.Now)
		found, _ := observer.Collect(ctx, &collect.Measurement{Sample: r.Sample, Keys: r.Deep && r.Keys, Archive: newest})
		return found
	}
	found, _ := observer.Collect(ctx, nil)
	found.Snapshots = collect.Snapshots(ctx, c, t.NodeRoot, t.Timeout)
	return found
}
