package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/errno"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// drainTime is how long an API server may go on after it has closed its port, to finish the requests that it has.
const drainTime = 2 * time.Second

// leaveTime is how long etcd may go on after it has closed the port of its health page.
const leaveTime = time.Second

// kubeletTime is how long the kubelet may take to stop a pod. At worst, it reads the manifests every 20 seconds.
const kubeletTime = 25 * time.Second

var errNoKubelet = errors.New("the control plane does not stop: check the kubelet")

// stop stops API server, controller manager and scheduler, and then etcd, which they write to until they end.
func (r *run) stop(ctx context.Context) (done bool, err error) {
	if done, err = r.halt(ctx, &r.since.clientsHeld, clientParts...); !done {
		return false, cmp.Or(err, r.killDrained(ctx))
	}
	done, err = r.halt(ctx, &r.since.etcdHeld, node.Etcd)
	if done || err != nil {
		r.since.etcdClosed = time.Time{}
		return done, err
	}
	return false, r.killLeaving(ctx)
}

// halt holds parts, and kills them if the kubelet doesn't: one that has not reached an API server since it started stops no
// pod. If the kubelet is dead, they are left alone, because nothing would start them again.
func (r *run) halt(ctx context.Context, held *time.Time, parts ...node.Part) (done bool, err error) {
	done, err = r.Runner().Hold(parts...)
	if done || err != nil {
		*held = time.Time{}
		return done, err
	}
	if passed(held) < kubeletTime {
		return false, nil
	}
	if !r.Runner().Pod(parts[0]) {
		r.say("%s has not stopped; killing it", r.Service.Unit)
		return false, r.Runner().Kill(parts...)
	}
	if err := r.AskKubelet(ctx); err != nil {
		return false, fmt.Errorf("%w: %w", errNoKubelet, err)
	}
	r.say("the kubelet has not stopped %s; killing what still runs", strings.Trim(fmt.Sprint(parts), "[]"))
	return false, r.Runner().Kill(parts...)
}

// killLate kills pods that have started although they are held. A kubelet may still start a pod just after its manifest is
// gone, most likely after a restart of the node.
func (n *Node) killLate(phase Phase) error {
	if phase > Stopped { // etcd has the new data
		return n.Runner().Kill(clientParts...)
	}
	return n.Runner().Kill(allParts...)
}

// killDrained kills an API server that no longer accepts requests. It would wait for its watches, which never end, until
// the kubelet kills it half a minute later. One that still listens is left alone: its kubelet may be dead, and then
// nothing would start it again.
func (r *run) killDrained(ctx context.Context) error {
	if !r.Runner().Pod(node.APIServer) { // it is one process with etcd
		return nil
	}
	if closedFor(ctx, r.APIServer, &r.since.closed) < drainTime {
		return nil
	}
	return r.Runner().Kill(node.APIServer)
}

// killLeaving kills an etcd that has closed its port. A leader would try to hand over to a member that is stopping too, for
// 5 seconds and two election timeouts (Stop in server/etcdserver/server.go). All that it has confirmed is in its log.
// An etcd that is starting has no port either, so it is left alone if its kubelet is dead.
func (r *run) killLeaving(ctx context.Context) error {
	if !r.Runner().Pod(node.Etcd) { // a unit would count as failed, and run its OnFailure
		return nil
	}
	health, err := url.Parse(r.Health)
	if err != nil {
		return err
	}
	if closedFor(ctx, health.Host, &r.since.etcdClosed) >= leaveTime && r.AskKubelet(ctx) == nil {
		return r.Runner().Kill(node.Etcd)
	}
	return nil
}

// closedFor returns for how long an address has refused connections. first keeps when that began.
func closedFor(ctx context.Context, address string, first *time.Time) time.Duration {
	connection, err := (&net.Dialer{Timeout: deadline.Scale(ctx, time.Second)}).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = connection.Close() // nothing was sent
	}
	if !errno.Is(err, syscall.ECONNREFUSED) {
		*first = time.Time{}
		return 0
	}
	return passed(first)
}
