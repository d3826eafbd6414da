package source

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// APIServer is what differs if the running etcd is read through an API server.
type APIServer interface {
	// Bracket finds a time that no Lease shows.
	Bracket(ctx context.Context, at time.Time) (past.Bracket, error)
	// Ahead returns how far its clock is ahead of this machine's.
	Ahead() time.Duration
	// Covers reports whether it would show an object that has a key.
	Covers(key string) bool
}

func exactly(revision int64) past.Bracket {
	return past.Bracket{Earliest: revision, Latest: revision, Covered: true}
}

// bracket finds a time in the running etcd, and sets the state's Time. An API server may hide its Leases, and its watch cache
// may reach further back than they do.
func (r running) bracket(ctx context.Context, m Moment, state *State) (past.Bracket, error) {
	err := r.findByLeases(ctx, m, state)
	hasArchive := r.Archive.Location != "" || len(r.Archive.Identities) > 0 // that has the times
	noClock, older := errors.Is(err, past.ErrNoClock), errors.Is(err, past.ErrForgotten) && !hasArchive
	if r.APIServer == nil || !noClock && !older {
		return exactly(state.Revision), err
	}
	state.Time = m.at
	if m.meaning == age {
		state.Time = m.at.Add(r.APIServer.Ahead())
	}
	b, err := r.APIServer.Bracket(ctx, state.Time)
	if err != nil {
		return b, err
	}
	floor, _, err := state.Bounds(ctx)
	b.Covered = b.Covered || noClock && m.now.Sub(m.at) <= past.CompactionInterval
	if lacks := b.Latest < floor || hasArchive && !b.Covered; lacks && err == nil {
		err = furtherBack(state.Time)
	}
	return b, err
}

func furtherBack(at time.Time) error {
	return fmt.Errorf("%w: the time %s is further back, as far as the objects show", past.ErrForgotten, stamp(at))
}

// findTime sets the state's revision to the last one at a time. Changes without a time may be on either side of it. To look,
// the state is the one before them. If it may get into the cluster, it is the one after them, so that no more is undone than
// was asked for.
func (r running) findTime(ctx context.Context, m Moment, state *State) error {
	b, err := r.bracket(ctx, m, state)
	if err != nil {
		return err
	}
	state.Revision = b.Latest
	undo := rerun.Set("--at", rerun.From(&b.Earliest)).Without("--yes")
	switch at := stamp(state.Time); {
	case !b.Covered:
		return furtherBack(state.Time)
	case b.Earliest == b.Latest:
	case !r.WritesBack:
		state.Revision = b.Earliest
		r.warn(warning.Note(warning.Scope, "some changes, such as deletions, show no time; they count as later than %s, but may be earlier", at))
	case len(b.Deleted) > 0:
		r.warn(warning.Shortfall("left out, because the deletion shows no time and may be before %s: %s; to go back before that: %s", at, nameKeys(b.Deleted), undo))
	default:
		r.warn(warning.Note(warning.Scope, "some changes show no time, and count as earlier than %s; to go back before them: %s", at, undo))
	}
	return nil
}

// nameKeys returns the objects of the first few keys, and how many more there are.
func nameKeys(keys []string) string {
	const few = 5
	var names []string
	for _, key := range keys[:min(len(keys), few)] {
		o, _ := registry.ParseKey([]byte(key))
		names = append(names, o.String())
	}
	if len(keys) > few {
		names = append(names, fmt.Sprint(len(keys)-few, " more"))
	}
	return strings.Join(names, ", ")
}

// narrow takes the objects out of a backup that the API server doesn't show. They would all count as deleted.
func (s Spec) narrow(backup *State) {
	if s.APIServer != nil {
		backup.Source = narrowed{backup.Source, s.APIServer.Covers}
	}
}

// narrowed is a source whose reads of several keys have only some of them.
type narrowed struct {
	past.Source
	has func(key string) bool
}

// Range implements [past.Source].
func (n narrowed) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	if span.End == span.From+"\x00" {
		return n.Source.Range(ctx, span, revision)
	}
	return func(yield func(past.KeyValue, error) bool) {
		count := int64(0)
		for kv, err := range n.Source.Range(ctx, past.Span{From: span.From, End: span.End, KeysOnly: span.KeysOnly}, revision) {
			if err == nil && !n.has(kv.Key) {
				continue
			}
			count++
			if !yield(kv, err) || count == span.Limit {
				return
			}
		}
	}
}

// Changes implements [past.Source].
func (n narrowed) Changes(ctx context.Context, key string, from, to int64) iter.Seq2[past.Change, error] {
	return func(yield func(past.Change, error) bool) {
		for change, err := range n.Source.Changes(ctx, key, from, to) {
			wanted := err != nil || change.Key == key || n.has(change.Key)
			if wanted && !yield(change, err) {
				return
			}
		}
	}
}
