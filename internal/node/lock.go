package node

import (
	"context"
	"net"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/wait"
)

// Lock is the name of a lock among this node's processes. It is an abstract socket, so it ends with its process.
type Lock string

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
