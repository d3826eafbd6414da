package maintain

import (
	"context"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// watch measures how etcd answers through one member while another is paused.
type watch struct {
	client  etcd.Control
	timeout time.Duration
	stop    context.CancelFunc
	running sync.WaitGroup
	longest time.Duration // the longest time without a successful read
	failed  int
}

// between is the pause between two reads: short enough to notice a stall, long enough to cause no
// load.
const between = 50 * time.Millisecond

// watchThrough starts a watch. Without a client it measures nothing.
func watchThrough(ctx context.Context, client etcd.Control, timeout time.Duration) *watch {
	ctx, stop := context.WithCancel(ctx)
	w := &watch{client: client, timeout: timeout, stop: stop}
	if client != nil {
		w.running.Go(func() { w.look(ctx) })
	}
	return w
}

func (w *watch) look(ctx context.Context) {
	for waiting := time.Now(); ; {
		bounded, cancel := context.WithTimeout(ctx, w.timeout)
		err := w.client.Health(bounded)
		cancel()
		w.longest = max(w.longest, time.Since(waiting)) // also for a read that was interrupted
		if err != nil && ctx.Err() == nil {
			w.failed++
		}
		if deadline.Sleep(ctx, between) != nil {
			return
		}
		if err == nil {
			waiting = time.Now()
		}
	}
}

// end stops the watch, and returns the longest time without a successful read and how many reads
// failed.
func (w *watch) end() (longest time.Duration, failed int) {
	w.stop()
	w.running.Wait()
	return w.longest, w.failed
}
