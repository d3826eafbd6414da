package relay

import (
	"context"
	"crypto/tls"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// activity records when a relay last transferred a byte, and whether callers are connected.
type activity struct {
	mu      sync.Mutex
	last    time.Time
	open    int  // connections of callers
	visited bool // a caller has connected at least once
}

func (a *activity) touch() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = time.Now()
}

// connected records that a caller has connected. Call disconnected when it has left.
func (a *activity) connected() (disconnected func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.open++
	a.visited, a.last = true, time.Now()
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.open--
		a.last = time.Now()
	}
}

// remaining returns how long the relay may still run without traffic.
func (a *activity) remaining(idle, alone time.Duration) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	limit := idle
	if a.visited && a.open == 0 {
		limit = min(idle, alone)
	}
	return limit - time.Since(a.last)
}

// awaitIdle waits until the relay has been idle for too long, and returns errIdle. If ctx ends
// before that, it returns ctx's error.
func (a *activity) awaitIdle(ctx context.Context, idle, alone time.Duration) error {
	for a.remaining(idle, alone) > 0 {
		if err := deadline.Sleep(ctx, min(idle, alone, 4*time.Second)/4); err != nil {
			return err
		}
	}
	return errIdle
}

// meteredConn records every transfer as activity.
type meteredConn struct {
	*tls.Conn
	activity *activity
}

func (c *meteredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.activity.touch()
	}
	return n, err
}

func (c *meteredConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if n > 0 {
		c.activity.touch()
	}
	return n, err
}
