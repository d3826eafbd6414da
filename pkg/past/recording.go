package past

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// A recording has the objects that an API server has shown, under the keys that they have in etcd, and two keys of its own.
const (
	// RecordingPrefix begins the keys of its objects.
	RecordingPrefix = "/registry/"
	// ClockKey is a Lease that shows the time. It takes the place of the cluster's Leases, which are not recorded.
	ClockKey   = RecordingPrefix + "leases/" + clockLease
	clockLease = "kube-system/kubectl-etcd-recording"
	// CoverageKey has a [Coverage] as JSON.
	CoverageKey = "/kubectl-etcd/coverage"

	// Unseen is the CreateRevision of an object whose creation the recording doesn't have. etcd's first write has revision 2.
	Unseen = 1
)

// Coverage says which objects a recording has. A nil Coverage is that of a backup of etcd, which has all.
type Coverage struct {
	Namespace string    `json:"namespace,omitempty"` // the only one; empty for all
	LeftOut   []LeftOut `json:"leftOut,omitempty"`
	// Gaps are the types of which only the result of some changes is known, from comparing two lists.
	Gaps []string `json:"gaps,omitempty"`
	// Delays are the times in which the writer didn't see changes as they happened. Those are dated too late.
	Delays []Delay `json:"delays,omitempty"`
}

// Delay is a time by the writer's clock.
type Delay struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// LeftOut is a type that is not recorded.
type LeftOut struct {
	Type       string `json:"type"` // as kubectl accepts it
	Keys       string `json:"keys"` // what its keys begin with
	Namespaced bool   `json:"namespaced,omitempty"`
	// Elsewhere means that an aggregated API server has it.
	Elsewhere bool `json:"elsewhere,omitempty"`
	// Failure is empty if the type is left out on purpose, or for a reason that lasts.
	Failure string `json:"failure,omitempty"`
}

// Has reports whether an object would be in the recording, if it had a key.
func (c *Coverage) Has(key string) bool {
	if c == nil {
		return true
	}
	o, isObject := registry.ParseKey([]byte(key))
	inside := c.Namespace == "" || o.Namespace == c.Namespace || o == registry.Object{Resource: "namespaces", Name: c.Namespace}
	return isObject && inside && !slices.ContainsFunc(c.LeftOut, func(l LeftOut) bool { return strings.HasPrefix(key, l.Keys) })
}

// Unread returns the types that are missing in an answer. If that is about a namespace, the cluster-scoped ones don't count.
func (c *Coverage) Unread(ofNamespace bool) (types []string) {
	if c == nil {
		return nil
	}
	for _, l := range c.LeftOut {
		matters := l.Namespaced || !ofNamespace && c.Namespace == ""
		if matters && !l.Elsewhere {
			types = append(types, l.Type)
		}
	}
	return types
}

// Strict returns a source that fails with an [UnreadError] for what the recording lacks, where s would show that there is nothing.
func (c *Coverage) Strict(s Source) Source {
	if c == nil {
		return s
	}
	return strict{s, c}
}

type strict struct {
	Source
	coverage *Coverage
}

var errNotRecorded = errors.New("they were not recorded")

// Range implements [Source]. A type that was left out for a part of the time may lack any of its objects.
func (s strict) Range(ctx context.Context, span Span, revision int64) iter.Seq2[KeyValue, error] {
	for _, l := range s.coverage.LeftOut {
		if strings.HasPrefix(span.From, l.Keys) {
			return func(yield func(KeyValue, error) bool) {
				yield(KeyValue{}, &UnreadError{Type: l.Type, Namespaced: l.Namespaced, Err: errNotRecorded})
			}
		}
	}
	return s.Source.Range(ctx, span, revision)
}

// ReadCoverage returns what all revisions of a source have, with the gaps from a revision on. It is nil unless that is a recording.
func ReadCoverage(ctx context.Context, s Source, since int64) (all *Coverage, err error) {
	_, head, err := s.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	for change, err := range s.Changes(ctx, CoverageKey, 1, head) {
		if err != nil {
			return nil, err
		}
		var one Coverage
		if err := json.Unmarshal(change.Value, &one); err != nil {
			return nil, fmt.Errorf("read which types were recorded: %w", err)
		}
		if change.ModRevision < since {
			one.Gaps, one.Delays = nil, nil
		}
		all = one.Join(all)
	}
	return all, nil
}

// Join returns what both c and another Coverage have, which may be nil.
func (c *Coverage) Join(other *Coverage) *Coverage {
	if other == nil {
		return c
	}
	both := &Coverage{Namespace: c.Namespace, LeftOut: slices.Clone(other.LeftOut), Delays: slices.Concat(other.Delays, c.Delays)}
	both.Gaps = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Gaps, other.Gaps))))
	for _, l := range c.LeftOut {
		if !slices.ContainsFunc(both.LeftOut, func(known LeftOut) bool { return known.Keys == l.Keys }) {
			both.LeftOut = append(both.LeftOut, l)
		}
	}
	return both
}

// asRecording makes records those of a recording, which ends at a revision. Its writer keeps no objects, so it knows a CreateRevision
// only at the creation. The later versions get it here.
func (r *Records) asRecording(head int64) {
	r.recording, r.head = true, max(r.head, head)
	for i := 1; i < len(r.versions); i++ {
		if v, before := &r.versions[i], r.versions[i-1]; v.created == Unseen && before.key == v.key {
			v.created = max(before.created, Unseen)
		}
	}
}
