package inspect

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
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

// observeArgument makes the command for nodes answer a nodeRequest. Both sides are the same version.
const observeArgument = "observe"

// nodeRequest is sent on stdin, because other users of a node can read a command line.
type nodeRequest struct {
	Etcd           string
	Timeout        time.Duration
	User, Password string

	Measure    bool // it is for health, and so is the rest
	Sample     time.Duration
	Deep, Keys bool
}

// nodeAnswer is one line of JSON. It has a recording, so the node's secrets stay there.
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
	request, _ := json.Marshal(r) // it has only plain values
	var out answerBuffer
	if err := program.Run(ctx, limit, bytes.NewReader(request), &out, rollout.ServeCommand, observeArgument); err != nil {
		return a, err
	}
	text := bytes.TrimSpace(out)
	if err := json.Unmarshal(text[bytes.LastIndexByte(text, '\n')+1:], &a); err != nil { // a login script may have printed other lines
		return a, fmt.Errorf("read the node's answer: %w", err)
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

// answerBuffer refuses more than a recording can have.
type answerBuffer []byte

func (b *answerBuffer) Write(p []byte) (int, error) {
	if len(*b) > health.MaxRecordingSize {
		return 0, health.ErrLargeRecording
	}
	*b = append(*b, p...)
	return len(p), nil
}

// serveObservation is the node's side of askNode.
func serveObservation(ctx context.Context, s *cli.Session) error {
	var r nodeRequest
	if err := json.NewDecoder(io.LimitReader(s.In, 1<<20)).Decode(&r); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	ctx = deadline.With(ctx, r.Timeout)
	s.HintFlags.Cluster = []string{"--on-node"} // the hints are for a person who logs in here
	s.HintFlags.Typed = command.Line{Command: []string{"status"}, Flags: [][]string{s.HintFlags.Cluster}}
	t := &cli.Target{Session: s, Name: r.Etcd, Timeout: r.Timeout, OnNode: true, NodeRoot: "/"}
	options, err := t.ConnectOptions()
	if err != nil {
		return err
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
	if err != nil {
		return err
	}
	line, err := json.Marshal(a)
	if err == nil {
		_, err = fmt.Fprintf(s.Out, "\n%s\n", line)
	}
	return err
}

// collect drops the errors of Collect, which are about Kubernetes' rights, or a caller that has gone.
func (r nodeRequest) collect(ctx context.Context, t *cli.Target, c *connect.Cluster) health.Facts {
	observer := collect.Observer{Cluster: c, NodeRoot: t.NodeRoot, Timeout: t.Timeout, Deep: r.Measure && r.Deep}
	if r.Measure {
		newest := t.NewestBackup(&cli.ArchiveFlags{}, c, time.Now)
		found, _ := observer.Collect(ctx, &collect.Measurement{Sample: r.Sample, Keys: r.Deep && r.Keys, Archive: newest})
		return found
	}
	found, _ := observer.Collect(ctx, nil)
	found.Snapshots = collect.Snapshots(ctx, c, t.NodeRoot, t.Timeout)
	return found
}
