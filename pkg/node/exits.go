package node

import (
	"context"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// Run is the latest start of a part.
type Run struct {
	PID int    // 0 if it doesn't run
	Log string // the file with its output, or its ID in systemd's log; empty if there is none
}

// Exits counts how often a part exits. It is safe for concurrent use.
type Exits struct {
	// Within is how soon after its start a run must end to count; 0 counts all.
	Within time.Duration

	mu          sync.Mutex
	last        Run
	began       time.Time // of the last run
	watched     bool
	ended, logs int
	longest     time.Duration // of the runs that have ended
}

// Watch counts until ctx ends. It looks often, because a run may last for a fraction of a second. While a run lasts, it
// looks only at that process, because the starting part needs the CPU.
func (e *Exits) Watch(ctx context.Context, host Host, p Part) {
	var run Run
	for {
		looked := time.Now()
		if !running(run.PID) {
			run = host.Latest(p)
		}
		e.see(run, looked)
		if deadline.Sleep(ctx, max(20*time.Millisecond, 4*time.Since(looked))) != nil {
			return
		}
	}
}

func (e *Exits) see(run Run, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.watched && run.Log != "" && run.Log != e.last.Log { // also a run that was too short to be seen has a log
		e.logs++
	}
	if lasted := now.Sub(e.began); run.PID != e.last.PID && e.last.PID != 0 {
		e.ended, e.longest = e.ended+1, max(e.longest, lasted)
		if e.Within > 0 && lasted > e.Within {
			e.ended, e.logs, e.longest = 0, 0, 0
		}
	}
	if run.PID != e.last.PID {
		e.began = now
	}
	if run.Log == "" {
		run.Log = e.last.Log
	}
	e.last, e.watched = run, true
}

// Repeated reports whether the part has exited three times, and has not run for much longer since. A part that is
// slow, or that the kubelet has not started yet, doesn't exit.
func (e *Exits) Repeated(now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.last.PID == 0 {
		return max(e.ended, e.logs) >= 3
	}
	return max(e.ended, e.logs-1) >= 3 && now.Sub(e.began) < 2*e.longest+time.Second
}
