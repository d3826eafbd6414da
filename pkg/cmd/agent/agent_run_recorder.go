package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
)

// record is run for --through-api: backup --follow, with the pages of an agent.
func (o *agentRunOptions) record(ctx context.Context) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", ":"+strconv.Itoa(o.port))
	if err != nil {
		return fmt.Errorf("use --agent-port %d: %w", o.port, err)
	}
	server := &http.Server{ReadHeaderTimeout: 5 * time.Second}
	var serving sync.WaitGroup
	defer serving.Wait()
	defer server.Close() //nolint:errcheck // the process ends
	err = o.RunRecording(ctx, func(writer *daemon.Single, location string) {
		server.Handler = writer.Handler(agent.Report{Pod: o.Getenv(agent.PodEnv), Node: o.Getenv(agent.NodeEnv), Version: o.Version, Archive: location})
		serving.Go(func() { _ = server.Serve(listener) }) // if it ends early, the pod is not ready
	})
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil // a pod that is told to stop has not failed
	}
	return err
}
