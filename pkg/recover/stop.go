package recover

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"
)

// drainTime is how long an API server may go on after it has closed its port, to finish the requests that it has.
const drainTime = 2 * time.Second

// stop stops API server, controller manager and scheduler, and then etcd, which they write to until they end.
func (r *run) stop(ctx context.Context) (done bool, err error) {
	if done, err = r.hold(append([]string{apiServerPod}, controllerPods...)...); err != nil {
		return false, err
	}
	if !done {
		return false, r.killDrained(ctx)
	}
	return r.hold(etcdPod)
}

// killDrained kills an API server that no longer accepts requests. It would wait for its watches, which never end, until
// the kubelet kills it half a minute later. One that still listens is left alone: its kubelet may be dead, and then
// nothing would start it again.
func (r *run) killDrained(ctx context.Context) error {
	connection, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", r.APIServer)
	if err == nil {
		_ = connection.Close() // nothing was sent
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		r.since.closed = time.Time{}
		return nil
	}
	if passed(&r.since.closed) < drainTime {
		return nil
	}
	pids, err := r.processes(apiServerPod)
	for _, pid := range pids {
		if p, err := os.FindProcess(pid); err == nil {
			_ = p.Kill() // it may have ended, and otherwise the kubelet does it
		}
	}
	return err
}
