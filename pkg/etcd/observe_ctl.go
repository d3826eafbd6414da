package etcd

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// readPatiently is read, but tells a slow etcdctl from a silent member. On a busy node, starting the process can take
// the whole timeout. A member that is known to run gets a second try, of twice that time.
func readPatiently(ctx context.Context, source Source, timeout time.Duration) reading {
	ctl, ok := source.Reader.(*Ctl)
	if !ok || ctl.MetricsPage == nil {
		return read(ctx, source, timeout)
	}
	r, slow := ctl.readBesidePage(ctx, source, timeout)
	if slow && ctx.Err() == nil {
		r, slow = ctl.readBesidePage(ctx, source, 2*timeout)
	}
	if slow && r.status == nil {
		r.err = slowCtlError{r.err}
	}
	return r
}

// readBesidePage reports whether etcdctl timed out while the member's own page said that it is healthy. It never waits
// for the page, so a silent member takes no longer.
func (c *Ctl) readBesidePage(ctx context.Context, source Source, timeout time.Duration) (r reading, slow bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var healthy atomic.Bool
	ask := time.AfterFunc(timeout/4, func() { // most reads end earlier, and need no port-forward
		page, err := c.MetricsPage(ctx, "/health?exclude=NOSPACE")
		healthy.Store(err == nil && page.Status == http.StatusOK)
	})
	defer ask.Stop()
	r = read(ctx, source, timeout)
	return r, healthy.Load() && errors.Is(errors.Join(r.err, r.health), context.DeadlineExceeded)
}

// slowCtlError is the timeout of etcdctl beside a member that is healthy by its own page.
type slowCtlError struct{ error }

func (e slowCtlError) Unwrap() []error { return []error{e.error, deadline.ErrSlowCtl} }

// HiddenByCtl reports whether the member has no status only because etcdctl in its pod is too slow. It is known to run.
func (v MemberView) HiddenByCtl() bool {
	return errors.Is(v.Err, deadline.ErrSlowCtl)
}

// Hidden reports whether the member has no status for a reason that does not show it to be down. [PastKubelet] is the
// next step.
func (v MemberView) Hidden() bool { return v.HiddenByKubelet() || v.HiddenByCtl() }
