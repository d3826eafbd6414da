package tunnel

import (
	"context"
	"time"
)

// headStart is how long to wait for a server before the next one is tried as well. On most networks,
// a connection is open before that.
const headStart = time.Second

// race tries several API servers, and uses the first that opens a session. If a server is slow, race
// doesn't give up on it, but tries the next one at the same time, as RFC 8305 does with addresses. Two
// port-forwards do no harm.
type race struct {
	dialer  *Dialer
	target  target
	order   []int   // indexes of the servers
	lanes   []*lane // those started so far, in this order
	running int     // number of lanes without a result
	refused bool    // a server refused, and the others would do the same
	reports chan *lane
}

// lane is the attempt to open a session through one server.
type lane struct {
	server  server
	index   int // of server
	cancel  context.CancelFunc
	session *session
	err     error
}

// firstSession returns the session of the first server that opens one. It starts them in the same
// order as eachServer.
func (d *Dialer) firstSession(ctx context.Context, target target) (*session, error) {
	limited, cancel := context.WithTimeout(ctx, setupLimit)
	defer cancel()
	r := &race{dialer: d, target: target, order: d.order(), reports: make(chan *lane)}
	defer r.end(ctx)
	pause := d.pause(limited)
	for r.start(limited); r.running > 0; r.start(limited) {
		select {
		case <-time.After(pause):
		case l := <-r.reports:
			if r.take(ctx, l); l.err == nil {
				d.used.Store(int32(l.index))
				return l.session, nil
			}
		}
	}
	return nil, r.failure(ctx)
}

// pause returns headStart, or less if otherwise ctx would end before all servers have been tried.
func (d *Dialer) pause(ctx context.Context) time.Duration {
	end, _ := ctx.Deadline()
	return max(min(d.headStart, time.Until(end)/time.Duration(len(d.servers)+1)), time.Millisecond)
}

// start starts the next lane, unless there is none or a server has refused.
func (r *race) start(ctx context.Context) {
	begun := len(r.lanes)
	if begun == len(r.order) || r.refused || begun > 0 && ctx.Err() != nil {
		return
	}
	index := r.order[begun]
	ctx, cancel := context.WithCancel(ctx)
	l := &lane{server: r.dialer.servers[index], index: index, cancel: cancel}
	r.lanes = append(r.lanes, l)
	r.running++
	go func() {
		l.session, l.err = l.server.open(ctx, r.target)
		l.err = deadlineExceeded(l.err)
		r.reports <- l
	}()
}

// take handles the result of l. If the server refused, take cancels only the lanes after l. A server
// before it may be a proxy, and only the proxy may understand the kubeconfig's credentials.
func (r *race) take(ctx context.Context, l *lane) {
	r.running--
	l.cancel()
	if l.err != nil && !tryNext(l.err) {
		r.refused = true
		for i := len(r.lanes) - 1; r.lanes[i] != l; i-- {
			r.lanes[i].cancel()
		}
	}
	r.dialer.log.DebugContext(ctx, "reach pod", "server", l.server.url.String(), "error", l.err)
}

// end cancels the other lanes, waits for them, and closes sessions that they have opened.
func (r *race) end(ctx context.Context) {
	for _, l := range r.lanes {
		l.cancel()
	}
	for r.running > 0 {
		l := <-r.reports
		if r.take(ctx, l); l.session != nil {
			l.session.close()
		}
	}
}

// failure returns the errors of the servers, up to the one that refused.
func (r *race) failure(ctx context.Context) error {
	failure := &setupFailure{ctx: ctx.Err()}
	for _, l := range r.lanes {
		failure.errs = append(failure.errs, l.err)
		if !tryNext(l.err) {
			break
		}
	}
	return failure
}
