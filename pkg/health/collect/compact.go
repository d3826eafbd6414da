package collect

import (
	"cmp"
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
	Member  *connect.Member // one that answers
	Keep    time.Duration   // how much history stays; if 0, the facts have no Moment
	Now     func() time.Time
}

// compactLimit is enough for the thirty runs of etcdctl that finding a time may take.
const compactLimit = 3 * time.Minute

// Collect returns the facts, with overview among them.
func (c Compact) Collect(ctx context.Context, overview etcd.Overview) (facts maintain.CompactFacts, err error) {
	ctx, cancel := context.WithTimeout(ctx, compactLimit)
	defer cancel()
	facts.Overview = overview
	if facts.Compacted, facts.Head, err = c.bounds(ctx); err != nil {
		return facts, err
	}
	prefix := cmp.Or(KeyPrefix(c.Cluster), "/registry")
	if client := c.Member.Client; client != nil {
		prefix = keyPrefix(ctx, c.Cluster, client)
	}
	if facts.Kubernetes, err = c.containsKubernetes(ctx, prefix); err != nil {
		return facts, err
	}
	if c.Keep > 0 {
		facts.Moment, err = c.moment(ctx, prefix, facts)
	}
	return facts, err
}

// bounds returns the revision of the last compaction, or 0, and the newest. With a client, that needs no quorum.
func (c Compact) bounds(ctx context.Context) (compacted, head int64, err error) {
	client := c.Member.Client
	if client == nil {
		compacted, head, err = c.Member.Etcdctl.Bounds(ctx)
		if compacted == 1 {
			compacted = 0
		}
		return compacted, head, err
	}
	status, err := client.Status(ctx)
	if err != nil {
		return 0, 0, err
	}
	compacted, err = client.CompactRevision(ctx)
	return compacted, status.Revision, err
}

// containsKubernetes reports whether API servers use this etcd: they record their compactions in it
// (k8s.io/apiserver storage/etcd3/compact.go), or store their objects there.
func (c Compact) containsKubernetes(ctx context.Context, prefix string) (found bool, err error) {
	member := etcd.ControlOf(c.Member.Source)
	for _, r := range []etcd.Range{{From: "compact_rev_key"}, etcd.Prefix(prefix + "/")} {
		r.Limit, r.KeysOnly, r.Serializable = 1, true, true
		batch, err := member.Get(ctx, r)
		if err != nil {
			return false, fmt.Errorf("read %s: %w", r.From, err)
		}
		if len(batch.Records) > 0 {
			return true, nil
		}
	}
	return false, nil
}

// moment returns the newest revision that is older than Keep. It counts back from the last renewal of a Lease if
// this machine's clock is later: a wrong clock would delete history that must stay.
func (c Compact) moment(ctx context.Context, prefix string, facts maintain.CompactFacts) (*maintain.Moment, error) {
	lease, err := past.FindClock(ctx, past.Live{Client: c.Member.Keys()}, prefix+"/")
	if errors.Is(err, past.ErrNoClock) {
		return nil, fmt.Errorf("%w: %s", maintain.ErrNoClock, err.Error())
	}
	if err != nil {
		return nil, err
	}
	age := c.Keep + max(lease.Now.Sub(c.Now()), 0)
	revision, since, err := lease.RevisionAgo(ctx, age)
	if errors.Is(err, past.ErrForgotten) { // all that is older was compacted, or the cluster is younger
		revision = facts.Compacted
	} else if err != nil {
		return nil, err
	}
	at, err := lease.TimeOf(ctx, revision)
	if revision == 0 || errors.Is(err, past.ErrNoClock) || errors.Is(err, past.ErrForgotten) {
		return nil, fmt.Errorf("%w: %s has nothing from before %s", maintain.ErrNoClock, lease.Key, since.UTC().Format(time.RFC3339))
	}
	return &maintain.Moment{Revision: revision, At: at, By: lease.Key}, err
}
