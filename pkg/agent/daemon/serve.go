package daemon

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Report returns the agent's state.
func (a *Agent) Report() agent.Report {
	a.mu.Lock()
	defer a.mu.Unlock()
	now, o, p := time.Now(), a.options, a.progress
	r := agent.Report{
		Pod: o.Pod, Node: o.Node, Version: o.Version, Archive: o.Location, Name: o.Backup.Archive.ID().String(),
		Flush: o.Backup.Flush, Every: o.Backup.Every, ProveEvery: o.ProveEvery,
		Writes: a.turn != nil, Writer: a.other, Proofs: a.proofs.aged(now),
	}
	r.Proofs.Off = o.ProveEvery == 0
	if o.Files != nil {
		r.NodeFiles = o.Files.Report()
	}
	problem := cmp.Or(a.blind.err, a.ended)
	if r.TakingOver = problem == nil && r.Writes && !a.turn.started; problem == nil && !a.joined {
		r.Problem = errStarting.Error()
	}
	r.Ready = problem == nil && a.joined
	if r.Writes {
		r.Since = now.Sub(a.turn.began)
		r.Ready = r.Ready && !p.stuck(a.ticks(stuckAfter), now)
		problem = cmp.Or(problem, p.problem())
		if a.unpruned != nil {
			r.NotPruned = a.unpruned.Error()
		}
	}
	if problem != nil {
		r.Problem, r.OtherCluster = problem.Error(), errors.Is(problem, store.ErrOtherCluster)
	}
	if p.report(&r, now); r.Writes && o.Heartbeat != nil {
		r.Heartbeat = o.Heartbeat.State(whySilent(r))
	}
	return r
}

// Handler serves the agent's pages, except for its metrics. It asks for no login, so it is only for the loopback
// address.
func (a *Agent) Handler() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+agent.ReportPath, func(w http.ResponseWriter, _ *http.Request) { answer(w, a.Report(), nil) })
	mux.HandleFunc("POST "+agent.ProvePath, func(w http.ResponseWriter, r *http.Request) {
		result, err := a.Prove(r.Context())
		answer(w, result, err)
	})
	mux.HandleFunc("POST "+agent.BasePath, func(w http.ResponseWriter, r *http.Request) {
		_, err := a.OwnBase(r.Context())
		answer(w, a.Report(), err)
	})
	mux.HandleFunc("GET "+agent.ReadyPath, func(w http.ResponseWriter, _ *http.Request) {
		if r := a.Report(); !r.Ready {
			http.Error(w, r.Problem, http.StatusServiceUnavailable)
		}
	})
	// A restart doesn't bring back etcd or the store, and would end the capture meanwhile. It only helps a loop that hangs.
	mux.HandleFunc("GET "+agent.LivePath, func(w http.ResponseWriter, _ *http.Request) {
		a.mu.Lock()
		still := time.Since(a.looked)
		a.mu.Unlock()
		if still > a.ticks(hangsAfter) {
			http.Error(w, fmt.Sprintf("the agent has done nothing for %s", still.Round(time.Second)), http.StatusServiceUnavailable)
		}
	})
	return mux
}

func answer[T agent.Report | agent.Proof](w http.ResponseWriter, value T, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // the caller has gone
}
