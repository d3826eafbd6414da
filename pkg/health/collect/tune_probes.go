package collect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
)

// probesEvery is the time between two readings of etcd's own probes.
const probesEvery = 4 * time.Second

// Probes follows etcd's own probes between the voters that answer.
type Probes struct {
	voters []prober
	left   time.Duration // until every prober must have reported
}

type prober struct {
	view        etcd.MemberView
	source      *connect.Member
	first, last *etcd.Metrics
}

// NewProbes begins with the metrics that were collected.
func NewProbes(c *connect.Cluster, collected *health.Facts) *Probes {
	p := &Probes{left: ProbePeriod}
	for _, m := range collected.Members {
		if m.View.Member == nil || m.View.Member.Learner {
			continue
		}
		at := slices.IndexFunc(c.Members, func(source *connect.Member) bool { return source.Name == m.View.Source })
		if at < 0 || m.View.Status == nil {
			p.left = 0 // its round trips stay unknown, so waiting decides nothing
			continue
		}
		p.voters = append(p.voters, prober{m.View, c.Members[at], cmp.Or(m.Before.Value, m.Now.Value), m.Now.Value})
	}
	return p
}

// Limits returns the upper limits of round trips that are known. pending reports whether [Probes.Next] may find better ones.
func (p *Probes) Limits() (limits []tune.RTT, pending bool) {
	for _, from := range p.voters {
		for _, to := range p.voters {
			if from.source == to.source {
				continue
			}
			secure := !slices.ContainsFunc(to.view.Member.PeerURLs, func(url string) bool { return !strings.HasPrefix(url, "https:") })
			limit := readProbes(from.first, from.last, to.view.Member.ID, secure)
			pending = pending || limit.Pending && p.left > 0
			if limit.AtMost == 0 {
				continue
			}
			unknown := tune.Unknown[time.Duration]("only an upper limit is known")
			limits = append(limits, tune.RTT{
				From: from.view.Name, To: to.view.Name, P50: unknown, P99: unknown, AtMost: limit.AtMost, Samples: limit.Observations, Method: tune.MethodMetric,
			})
		}
	}
	return limits, pending
}

// Next waits a few seconds, and reads the metrics again. A member that doesn't answer then gives no limits.
func (p *Probes) Next(ctx context.Context, timeout time.Duration) {
	began := time.Now()
	if deadline.Sleep(ctx, probesEvery) != nil {
		p.left = 0
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	p.voters = parallel.Map(p.voters, func(v prober) prober {
		v.last, _ = v.source.Metrics(ctx) // nil has no values
		v.first = cmp.Or(v.first, v.last)
		return v
	})
	p.left -= time.Since(began)
}
