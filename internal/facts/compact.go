package facts

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// Compact collects the facts for a compaction.
type Compact struct {
	Cluster *connect.Cluster
	Client  *etcd.Client  // of a member that answers
	Keep    time.Duration // how much history stays; if 0, the facts have no Moment
	Now     func() time.Time
}

// Collect returns the facts, with overview among them. It takes at most a minute.
func (c Compact) Collect(ctx context.Context, overview etcd.Overview) (maintain.CompactFacts, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	facts := maintain.CompactFacts{Overview: overview}
	status, err := c.Client.Status(ctx)
	if err != nil {
		return facts, err
	}
	facts.Head = status.Revision
	if facts.Compacted, err = c.Client.CompactRevision(ctx); err != nil {
		return facts, err
	}
	prefix := keyPrefix(ctx, c.Cluster, c.Client)
	if facts.Kubernetes, err = containsKubernetes(ctx, c.Client, prefix); err != nil {
		return facts, err
	}
	if c.Keep > 0 {
		facts.Moment, err = c.moment(ctx, prefix, facts)
	}
	return facts, err
}

// containsKubernetes reports whether API servers use this etcd: they record their compactions in it
// (k8s.io/apiserver storage/etcd3/compact.go), or store their objects there.
func containsKubernetes(ctx context.Context, client *etcd.Client, prefix string) (found bool, err error) {
	value, _, err := client.ValueAt(ctx, "compact_rev_key", 0)
	if err != nil || value != nil {
		return value != nil, err
	}
	err = client.Scan(ctx, prefix+"/", 1, 1, func(etcd.KeyValue) bool { found = true; return false })
	return found, err
}

// moment returns the newest revision that is older than Keep. It counts back from the last renewal of a Lease if
// this machine's clock is later: a wrong clock would delete history that must stay.
func (c Compact) moment(ctx context.Context, prefix string, facts maintain.CompactFacts) (*maintain.Moment, error) {
	lease, err := past.FindClock(ctx, past.Live{Client: c.Client}, prefix+"/")
	if errors.Is(err, past.ErrNoClock) {
		return nil, fmt.Errorf("%w: %s", maintain.ErrNoClock, err.Error())
	}
	if err != nil {
		return nil, err
	}
	now := c.Now()
	if lease.Now.Before(now) {
		now = lease.Now
	}
	// Not beyond what the other Leases allow: this one's clock may have been set since then.
	if facts.Head, _, err = lease.RevisionAgo(ctx, c.Keep); err != nil && !errors.Is(err, past.ErrForgotten) {
		return nil, err
	}
	return maintain.Clock{Key: lease.Key, TimeOf: past.RenewedAt}.RevisionAt(ctx, c.Client, facts, now.Add(-c.Keep))
}
