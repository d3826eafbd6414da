package node

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/wait"
)

// Lock is the name of a lock among this node's processes. It is an abstract socket, so it ends with its process.
type Lock string

// Restarting is held by the process that restarts this node's member for tune --apply.
const Restarting Lock = Home + "/rollout.json/work"

// RestartObstacle is the kind of obstacle that a recovery reports while [Restarting] is held.
const RestartObstacle = "restart"

// Held reports whether a process has the lock. It takes a free lock for a moment.
func (l Lock) Held() bool {
	unlock, err := l.Take(context.Background(), 0)
	if err == nil {
		unlock()
	}
	return errors.Is(err, syscall.EADDRINUSE)
}

// Take returns an error if another process has the lock for longer than limit.
func (l Lock) Take(ctx context.Context, limit time.Duration) (unlock func(), err error) {
	for began := time.Now(); ; {
		socket, err := (&net.ListenConfig{}).Listen(ctx, "unix", "@"+string(l))
		if err == nil {
			return func() { _ = socket.Close() }, nil
		}
		if time.Since(began) >= limit || wait.Sleep(ctx, time.Second/10) != nil {
			return nil, err
		}
	}
}
