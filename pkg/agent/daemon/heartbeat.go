package daemon

import (
	"context"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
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

// Single is a continuous backup that is no agent. It has the agents' verdict and heartbeat, without proofs.
type Single struct {
	Options backup.ArchiveOptions

	mu       sync.Mutex
	progress progress
}

// now reads the clock that has dated the writer's notices.
func (s *Single) now() time.Time {
	if s.Options.Now == nil {
		return time.Now()
	}
	return s.Options.Now()
}

// Verdict judges the backup as it is now.
func (s *Single) Verdict() verdict.Verdict {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := agent.Report{Flush: s.Options.Flush, Every: s.Options.Every, Writes: true}
	if len(s.progress.ahead) == 0 { // without an agent's looks at the store, only the idle marks confirm an idle etcd
		r.Flush += backup.IdleEvery
	}
	s.progress.report(&r, s.now())
	return r.Verdict()
}

// Follow is [backup.Follow], with a heartbeat. caller may be nil.
func (s *Single) Follow(ctx context.Context, caller *heartbeat.Caller) error {
	o := s.Options
	o.OnNotice = func(n backup.Notice) {
		s.Options.OnNotice(n)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.progress.see(n, s.now())
	}
	stop := startCalling(ctx, caller, func(ctx context.Context) string {
		asked := s.now()
		head, err := o.Head(ctx)
		if err != nil && o.Recorder != nil {
			return "the API server doesn't answer"
		}
		if err != nil {
			return errEtcd.Error()
		}
		s.mu.Lock()
		s.progress.sample(sample{asked, head})
		s.mu.Unlock()
		return s.Verdict().Why()
	})
	defer stop()
	return backup.Follow(ctx, o)
}
