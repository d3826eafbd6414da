package past

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// CompactionInterval is the default interval at which API servers compact etcd. They keep the revisions of
// one interval.
const CompactionInterval = 5 * time.Minute

// ErrNoClock means that there is no Lease to find the time of a revision with.
var ErrNoClock = hint.New("there is no Kubernetes Lease that shows the time",
	hint.Plain.Say("replace the time with a revision number, below the current one; this shows the current one: %s", hint.SeeRevision))

// Clock converts between times and revisions. etcd stores no times, but Kubernetes writes the time into the Leases that
// it renews. Those of the leading controllers are renewed every two seconds.
type Clock struct {
	source    Source
	witnesses map[string]time.Time // the control plane's Leases, and when each was last renewed
	clocks    map[string]time.Time // among the Leases in use, the last one renewed and those that disagree with it
	Key       string               // of the Lease
	Now       time.Time            // when it was last renewed: the time by the cluster's clock
}

// FindClock finds the Lease that was renewed last. It compares revisions, because an abandoned Lease may have any time.
// Control plane Leases are preferred: the others may be written on a worker node, by its clock. Node Leases, which any
// node may write for itself, count only where there are no others. prefix is the prefix of all keys ("/registry/").
func FindClock(ctx context.Context, s Source, prefix string) (*Clock, error) {
	_, head, err := s.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	for _, namespace := range []string{"kube-system", "kube-node-lease"} {
		c, newest, trusted := &Clock{source: s, witnesses: map[string]time.Time{}}, int64(0), false
		renewals := map[string]int64{}
		for kv, err := range s.Range(ctx, Span{From: prefix + "leases/" + namespace + "/", End: prefix + "leases/" + namespace + "0"}, head) {
			if err != nil {
				return nil, err
			}
			own := ofControlPlane(strings.TrimPrefix(kv.Key, prefix+"leases/"))
			better := own && !trusted || own == trusted && kv.ModRevision > newest
			renewed, ok := RenewedAt(kv.Value)
			if ok && own {
				c.witnesses[kv.Key], renewals[kv.Key] = renewed, kv.ModRevision
			}
			if ok && better {
				c.Key, c.Now, newest, trusted = kv.Key, renewed, kv.ModRevision, own
			}
		}
		if c.Key != "" {
			return c, c.preferAhead(ctx, renewals)
		}
	}
	return nil, ErrNoClock
}

// preferAhead switches to the Lease that is furthest ahead among those still in use, if the nodes' clocks disagree. A
// clock that is behind would give a later state than asked for. renewals are the revisions of the witnesses.
func (c *Clock) preferAhead(ctx context.Context, renewals map[string]int64) error {
	last := *c
	c.clocks = map[string]time.Time{c.Key: c.Now}
	for key, renewed := range c.witnesses {
		if renewed.Sub(last.Now).Abs() < agreement {
			continue
		}
		switch then, err := last.TimeOf(ctx, renewals[key]); {
		case errors.Is(err, ErrForgotten), errors.Is(err, ErrNoClock): // abandoned
		case err != nil:
			return err
		case last.Now.Sub(then).Abs() < agreement:
			if c.clocks[key] = renewed; renewed.After(c.Now) {
				c.Key, c.Now = key, renewed
			}
		}
	}
	return nil
}

// ofControlPlane reports whether the control plane renews the Lease NAMESPACE/NAME.
func ofControlPlane(lease string) bool {
	own := []string{"kube-system/kube-controller-manager", "kube-system/kube-scheduler", clockLease}
	return slices.Contains(own, lease) || strings.HasPrefix(lease, "kube-system/apiserver-")
}

// ControlPlaneRenewal returns when a Lease of the control plane was renewed, and the longest usual time until its next renewal. Both
// are zero for any other key. prefix is that of all keys.
func ControlPlaneRenewal(prefix string, kv KeyValue) (at time.Time, interval time.Duration) {
	lease, isLease := strings.CutPrefix(kv.Key, prefix+"leases/")
	if !isLease || !ofControlPlane(lease) {
		return at, 0
	}
	at, renewed := RenewedAt(kv.Value)
	switch {
	case !renewed:
		return time.Time{}, 0
	case strings.HasPrefix(lease, "kube-system/apiserver-"):
		return at, 10500 * time.Millisecond
	}
	return at, 2500 * time.Millisecond
}

// TimeOf returns the last time before a revision at which the Lease was renewed.
func (c *Clock) TimeOf(ctx context.Context, revision int64) (time.Time, error) {
	kv, err := Get(ctx, c.source, c.Key, revision)
	if err != nil {
		return time.Time{}, err
	}
	if kv != nil {
		if renewed, ok := RenewedAt(kv.Value); ok {
			return renewed, nil
		}
	}
	return time.Time{}, fmt.Errorf("%w at revision %d", ErrNoClock, revision)
}

// TimesOf returns the times of revisions, as [Clock.TimeOf] does. A time is zero if it is forgotten, or no Lease shows it.
func TimesOf(ctx context.Context, s Source, prefix string, revisions ...int64) ([]time.Time, error) {
	times := make([]time.Time, len(revisions))
	unknown := func(err error) bool { return errors.Is(err, ErrNoClock) || errors.Is(err, ErrForgotten) }
	c, err := FindClock(ctx, s, prefix)
	if unknown(err) {
		return times, nil
	}
	if err != nil {
		return nil, err
	}
	queries := make([]Query, len(revisions))
	for i, revision := range revisions {
		queries[i] = Version{Key: c.Key, Revision: revision}.First()
	}
	c.source, err = Prefetch(ctx, s, queries)
	if err != nil {
		return nil, err
	}
	for i, revision := range revisions {
		times[i], err = c.TimeOf(ctx, revision)
		if err != nil && !unknown(err) {
			return nil, err
		}
	}
	return times, nil
}

// RevisionAt returns the revision of the last renewal before any Lease shows a later time. So it is never newer than
// the time, even if one node's clock was behind then, and older by at most the time between two renewals.
func (c *Clock) RevisionAt(ctx context.Context, at time.Time) (int64, error) {
	floor, head, err := c.source.Bounds(ctx)
	if err != nil {
		return 0, err
	}
	if at.Sub(c.Now) > agreement { // the source ended long before
		return head, c.checkEnd(ctx, floor, head)
	}
	low, quick := floor, *c
	for high, step := head, 0; low < high; step++ {
		if step%stepsAhead == 0 {
			quick.source, err = Prefetch(ctx, c.source, c.nextSteps(low, high, stepsAhead))
			if err != nil {
				return 0, err
			}
		}
		middle := middleOf(low, high)
		switch renewed, _, err := quick.latest(ctx, middle); {
		case errors.Is(err, ErrForgotten): // etcd was compacted just now
			low = middle
		case err != nil:
			return 0, err
		case renewed.After(at):
			high = middle - 1
		default:
			low = middle
		}
	}
	renewed, revision, err := quick.latest(ctx, low)
	if err == nil && revision > 0 && renewed.After(at) {
		return 0, fmt.Errorf("%w: the time %s is further back than %s, revision %d", ErrForgotten, at.UTC().Format(time.RFC3339), renewed.UTC().Format(time.RFC3339), floor)
	}
	if err != nil && !errors.Is(err, ErrForgotten) {
		return 0, err
	}
	if err != nil || revision == 0 {
		return 0, fmt.Errorf("%w: the time %s is further back", ErrForgotten, at.UTC().Format(time.RFC3339))
	}
	return max(revision, floor), nil
}

// The search for a time reads the first leasesAhead Leases for all that its next stepsAhead steps may need.
const (
	stepsAhead  = 5
	leasesAhead = 16
)

func middleOf(low, high int64) int64 { return low + (high-low+1)/2 }

// nextSteps returns the queries that some steps of a search between two revisions may need.
func (c *Clock) nextSteps(low, high int64, steps int) []Query {
	if low >= high || steps == 0 {
		return nil
	}
	_, span := c.agreeing()
	span.Limit = leasesAhead
	middle := middleOf(low, high)
	return slices.Concat([]Query{{Span: span, Revision: middle}}, c.nextSteps(low, middle-1, steps-1), c.nextSteps(middle, high, steps-1))
}

// checkEnd returns ErrNoClock if Now is not the time of head: the Leases are no longer in use, or their clock was set back.
func (c *Clock) checkEnd(ctx context.Context, floor, head int64) error {
	_, renewal, err := c.latest(ctx, head)
	if err != nil {
		return err
	}
	first, _, err := c.latest(ctx, floor)
	if err == nil && (renewal < floor || first.Sub(c.Now) > agreement) {
		return fmt.Errorf("%w at revision %d", ErrNoClock, head)
	}
	return err
}

// Differs returns the time of a node whose clock disagrees with now, if there is one.
func (c *Clock) Differs(now time.Time) (time.Time, bool) {
	for _, shown := range c.clocks {
		if shown.Sub(now).Abs() > agreement {
			return shown, true
		}
	}
	return now, false
}

// RevisionAgo is RevisionAt for an age, and also returns the time. If the nodes' clocks disagree, one may have been
// adjusted in the meantime, so it counts back on each clock, and returns the earliest result.
func (c *Clock) RevisionAgo(ctx context.Context, age time.Duration) (int64, time.Time, error) {
	at, revision := slices.MinFunc(slices.Collect(maps.Values(c.clocks)), time.Time.Compare).Add(-age), int64(math.MaxInt64)
	for key, now := range c.clocks {
		one := Clock{source: c.source, witnesses: c.witnesses, Key: key, Now: now}
		found, err := one.RevisionAt(ctx, now.Add(-age))
		if err != nil {
			return 0, at, err
		}
		revision = min(revision, found)
	}
	return revision, at, nil
}

// agreement is how much the last renewals of two Leases may differ, if both are in use and their clocks are right.
const agreement = time.Minute

// agreeing returns the clock's Lease and those of the control plane that agree with it now, and a span that has them.
func (c *Clock) agreeing() ([]string, Span) {
	keys := []string{c.Key}
	for key, renewed := range c.witnesses {
		if renewed.Sub(c.Now).Abs() < agreement {
			keys = append(keys, key)
		}
	}
	return keys, Span{From: slices.Min(keys), End: slices.Max(keys) + "~"} // etcdctl's arguments can't contain the byte 0
}

// latest returns the latest time at a revision, and the last renewal, among the agreeing Leases. Both are zero if none of
// them existed.
func (c *Clock) latest(ctx context.Context, revision int64) (at time.Time, renewal int64, err error) {
	keys, span := c.agreeing()
	for kv, err := range c.source.Range(ctx, span, revision) {
		if err != nil {
			return at, 0, err
		}
		if renewed, ok := RenewedAt(kv.Value); ok && slices.Contains(keys, kv.Key) {
			if renewal = max(renewal, kv.ModRevision); renewed.After(at) {
				at = renewed
			}
		}
	}
	return at, renewal, nil
}

// RenewedAt is when a stored Lease was renewed.
func RenewedAt(value []byte) (time.Time, bool) {
	lease, err := registry.Decode(value)
	if err != nil {
		return time.Time{}, false
	}
	text, _, _ := unstructured.NestedString(lease.Object, "spec", "renewTime")
	at, err := time.Parse(time.RFC3339Nano, text)
	return at, err == nil
}
