package daemon

import (
	"context"
	"sync"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
)

// A continuous backup calls its heartbeat while the verdict on it doesn't fail. Only the writer calls. One that takes over
// inherits the proofs, so it calls as soon as the archive is current.

// whySilent returns why the agent of a report must not call, or "". A call promises a proven backup, unless proofs are off.
func whySilent(r agent.Report) string {
	if !r.Writes {
		return "this agent doesn't write"
	}
	facts := r.Facts()
	facts.Writer.Proofs.Required = !r.Proofs.Off
	return verdict.Judge(facts).Why()
}

// startCalling runs the heartbeat, if there is one, until stop is called.
func (a *Agent) startCalling(ctx context.Context) (stop func()) {
	return startCalling(ctx, a.options.Heartbeat, func(context.Context) string { return whySilent(a.Report()) })
}

func startCalling(ctx context.Context, caller *heartbeat.Caller, whySilent func(context.Context) string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var calling sync.WaitGroup
	if caller != nil {
		calling.Go(func() { caller.Run(ctx, whySilent) })
	}
	return func() {
		cancel()
		calling.Wait()
	}
}

// proveForHeartbeat runs a proof at the start of a turn, if the heartbeat would be silent until the usual one.
func (a *Agent) proveForHeartbeat(t *turn) {
	err := a.await(t.ctx, func() (bool, error) { return t.started && a.progress.stored > 0, nil })
	if err != nil {
		return
	}
	if r := a.Report(); r.Proofs.Passed == nil || r.Proofs.Failing() || r.Verdict().Has(verdict.Unproven) {
		_, _ = a.Prove(t.ctx) // it logs its result
	}
}
