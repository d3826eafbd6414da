package daemon

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Single is a continuous backup that takes no turns with others: backup --follow, or a recorder. It has the agents' verdict and
// heartbeat, without proofs.
type Single struct {
	Options backup.ArchiveOptions
	// Heartbeat is nil for none.
	Heartbeat *heartbeat.Caller

	mu       sync.Mutex
	progress progress
	unpruned error
}

// now reads the clock that has dated the writer's notices.
func (s *Single) now() time.Time {
	if s.Options.Now == nil {
		return time.Now()
	}
	return s.Options.Now()
}

// Verdict judges the backup as it is now.
func (s *Single) Verdict() verdict.Verdict { return s.report().Verdict() }

func (s *Single) report() agent.Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := agent.Report{Flush: s.Options.Flush, Every: s.Options.Every, Writes: true, Proofs: agent.Proofs{Off: true}}
	if len(s.progress.ahead) == 0 { // without an agent's looks at the store, only the idle marks confirm an idle etcd
		r.Flush += backup.IdleEvery
	}
	if problem := s.progress.problem(); problem != nil {
		r.Problem, r.OtherCluster = problem.Error(), errors.Is(problem, store.ErrOtherCluster)
	}
	if s.unpruned != nil {
		r.NotPruned = s.unpruned.Error()
	}
	s.progress.report(&r, s.now())
	return r
}

// recorderReport returns the report of a recorder's pod. It writes once it has stored all objects, because nothing that it has stored
// before can be read.
func (s *Single) recorderReport(self agent.Report) agent.Report {
	r := s.report()
	r.Pod, r.Node, r.Version, r.Archive, r.Name = self.Pod, self.Node, self.Version, self.Archive, s.Options.Archive.ID().String()
	if s.Heartbeat != nil {
		r.Heartbeat = s.Heartbeat.State(r.Verdict().Why())
	}
	r.Writes = r.Base != nil && r.Base.Writer != 0
	r.Ready, r.TakingOver = r.Writes, !r.Writes && r.Problem == ""
	if !r.Writes {
		r.Problem = cmp.Or(r.Problem, "it is storing all objects")
	}
	return r
}

// Handler serves the pages of a recorder. self has its Pod, Node, Version and Archive. The kubelet comes through the pod's network,
// so anyone may ask whether it is ready and alive. The other pages are only for the loopback address, at which a port-forward arrives.
func (s *Single) Handler(self agent.Report) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+agent.ReportPath, func(w http.ResponseWriter, _ *http.Request) { answer(w, s.recorderReport(self), nil) })
	mux.HandleFunc("POST "+agent.BasePath, func(w http.ResponseWriter, request *http.Request) {
		r, err := s.recorderReport(self), errNotWriter
		if r.Writes {
			err = agent.CheckStored(request.Context(), s.Options.Archive, r)
		}
		answer(w, r, err)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		switch from, _ := netip.ParseAddrPort(request.RemoteAddr); {
		case request.URL.Path == agent.LivePath:
			s.report() // it returns unless the writer hangs with the lock
		case request.URL.Path != agent.ReadyPath && slices.Contains([]string{"127.0.0.1", "::1"}, from.Addr().Unmap().String()):
			mux.ServeHTTP(w, request) // not for all of 127.0.0.0/8: Istio passes on the requests of others from 127.0.0.6
		case request.URL.Path != agent.ReadyPath:
			w.WriteHeader(http.StatusForbidden)
		case !s.recorderReport(self).Ready:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
}

// Follow is [backup.Follow], with the heartbeat.
func (s *Single) Follow(ctx context.Context) error {
	o := s.Options
	if prune := o.AfterBase; prune != nil {
		o.AfterBase = func(ctx context.Context) error {
			err := prune(ctx)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.unpruned = err
			return err
		}
	}
	o.OnNotice = func(n backup.Notice) {
		s.Options.OnNotice(n)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.progress.see(n, s.now())
	}
	stop := startCalling(ctx, s.Heartbeat, func(ctx context.Context) string {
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
