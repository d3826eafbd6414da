package backup

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"golang.org/x/time/rate"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// guard ends an attempt that would fill the member's quota, or whose member sends nothing any more.
//
// While a snapshot is open, etcd can't reuse the pages that it reads, so the member's database
// grows as they change. (bbolt does reuse pages that are allocated and freed after the snapshot
// began.) At its quota the whole cluster becomes read-only.
//
// The limit is AbortAtQuota of the quota. A database that is above it from the start needs a backup
// most: it may grow by half of what is left. At the quota there is nothing left to protect.
type guard struct {
	attempt *attempt
	meter   *meter
	begin   int64 // the database's size at the start
	quota   int64
	limit   int64 // 0 means none
	note    string
	warned  bool          // already warned that the size is unknown
	pace    *rate.Limiter // of the stream; it may be nil
}

func (a *attempt) newGuard(ctx context.Context, meter *meter) *guard {
	if status, err := a.status(ctx, a.candidate.Client); err == nil {
		a.candidate.status = status // newer than when it was chosen
	}
	g := &guard{attempt: a, meter: meter, begin: a.candidate.status.DBSize}
	if g.quota = cmp.Or(a.candidate.status.DBSizeQuota, a.candidate.Quota); g.quota == 0 {
		bounded, cancel := context.WithTimeout(ctx, a.options.Timeout)
		defer cancel()
		g.quota = a.candidate.Client.Quota(bounded, a.candidate.status)
	}
	if a.options.AbortAtQuota < 0 || g.quota <= 0 { // there is no quota, or it is not known
		return g
	}
	share := float64(g.begin) / float64(g.quota) * 100
	g.limit = int64(a.options.AbortAtQuota * float64(g.quota))
	switch {
	case g.begin >= g.quota:
		g.limit = 0
		g.note = fmt.Sprintf("%s is at its quota already (%.0f%%)", a.candidate.Name, share)
	case g.begin >= g.limit:
		g.limit = g.begin + (g.quota-g.begin)/2
		g.note = fmt.Sprintf("%s uses %.0f%% of its quota already; the snapshot stops if it grows to %.0f%%",
			a.candidate.Name, share, float64(g.limit)/float64(g.quota)*100)
	}
	return g
}

// watch returns the reason to end the attempt, or nil once ctx ends.
func (g *guard) watch(ctx context.Context) error {
	poller := &poller{attempt: g.attempt}
	defer poller.close()
	for last := g.begin; deadline.Sleep(ctx, g.attempt.options.PollEvery) == nil; {
		if quiet := g.meter.silence(); quiet > g.attempt.options.StallAfter {
			return fmt.Errorf("%w: no data for %s", ErrStalled, quiet.Round(time.Second))
		}
		if g.limit == 0 {
			g.hurry()
			continue
		}
		slow := time.AfterFunc(slowAnswer, g.hurry)
		size, err := poller.size(ctx)
		slow.Stop()
		if err != nil || size-g.begin > (g.limit-g.begin)/10 {
			g.hurry()
		}
		if err != nil {
			g.warnUnwatched(ctx, err)
			continue
		}
		if size+2*(size-last) >= g.quota { // the next poll would come too late
			g.limit = min(g.limit, size-1)
		}
		last = size
		if err := g.check(size); err != nil {
			return err
		}
	}
	return nil
}

// slowAnswer is after how long a member that doesn't name its size may be waiting for the snapshot to end.
const slowAnswer = time.Second

// hurry ends the pace, which must not be the reason that a database gets near its limit. It also ends if the size is not watched,
// or the member doesn't answer: a defragmentation blocks all requests until the open snapshots are closed.
func (g *guard) hurry() {
	if g.pace != nil {
		g.pace.SetLimit(rate.Inf)
	}
}

// warnUnwatched warns, once, that the quota isn't watched. The snapshot continues.
func (g *guard) warnUnwatched(ctx context.Context, err error) {
	if g.warned || ctx.Err() != nil {
		return
	}
	g.warned = true
	g.meter.report(Event{Note: warning.AdvisoryLine(warning.Detour, "the size of %s's database is unknown (%v): until it is known again, "+
		"the backup can't stop before the quota is reached",
		g.attempt.candidate.Name, err)})
}

// check returns ErrQuota if the database has reached the limit.
func (g *guard) check(size int64) error {
	if g.limit == 0 || size < g.limit || size <= g.begin {
		return nil
	}
	return fmt.Errorf("%w: its database grew from %d to %d bytes meanwhile, %.0f%% of its quota of %d",
		ErrQuota, g.begin, size, float64(size)/float64(g.quota)*100, g.quota)
}

// poller asks the member for its size over a separate connection, opened when first needed. On the
// snapshot's connection the answers would wait behind the stream.
type poller struct {
	attempt *attempt
	client  *etcd.Client
}

// size returns the current size of the member's database.
func (p *poller) size(ctx context.Context) (int64, error) {
	if p.client == nil {
		client, err := p.attempt.candidate.Client.Clone()
		if err != nil {
			return 0, err
		}
		p.client = client
	}
	// without a limit, a silent member would also keep watch from noticing that the stream stalls
	ctx, cancel := context.WithTimeout(ctx, p.attempt.options.StallAfter)
	defer cancel()
	status, err := p.attempt.status(ctx, p.client)
	return status.DBSize, err
}

func (p *poller) close() {
	if p.client != nil {
		_ = p.client.Close() // it only read
	}
}

func (a *attempt) status(ctx context.Context, client *etcd.Client) (etcd.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, a.options.Timeout)
	defer cancel()
	return client.Status(ctx)
}
