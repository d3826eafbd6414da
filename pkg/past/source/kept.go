package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// keptState is a state that an archive has even if the changes after it are gone: a full backup, or the last change
// before a gap.
type keptState struct {
	revision segment.Revision
	time     time.Time
	covered  bool // segments have all that this state shows, and what followed
}

// keptStates returns those of a timeline, the newest first.
func keptStates(c *store.Contents) (states []keptState) {
	bases := slices.DeleteFunc(slices.Clone(c.Bases), func(b store.Base) bool { return b.Refused != nil })
	for i, b := range bases {
		own := c.From(b.Info.Floor + 1)
		states = append(states, keptState{b.Info.Last, b.Time, len(own) > 0 && own[len(own)-1].Last > b.Info.Last})
		after := c.From(b.Info.Last + 1)
		if len(after) == 0 {
			continue
		}
		if end := after[len(after)-1]; i == len(bases)-1 || bases[i+1].Info.Last > end.Last {
			states = append(states, keptState{revision: end.Last, time: end.Time})
		}
	}
	slices.Reverse(states)
	return slices.CompactFunc(states, func(a, b keptState) bool { return a.revision == b.revision })
}

// keptBefore returns the last state that a timeline has kept before a time.
func keptBefore(c *store.Contents, at time.Time) (keptState, bool) {
	for _, kept := range keptStates(c) {
		if !kept.time.After(at) {
			return kept, true
		}
	}
	return keptState{}, false
}

// notKeptError means that an archive lacks the changes around a time, but has an earlier state.
type notKeptError struct {
	Err      error
	Revision int64 // of the last state before that time
	Time     time.Time
}

func (e *notKeptError) Error() string { return e.Err.Error() }
func (e *notKeptError) Unwrap() error { return e.Err }

// openKept opens a kept state of a timeline.
func (l *lineage) openKept(ctx context.Context, c *store.Contents, kept keptState) (*State, error) {
	scratch, err := ScratchDir(l.spec.Scratch)
	if err != nil {
		return nil, err
	}
	l.spec.step("reading the backup of %s", stamp(kept.time))
	var records *past.Records
	plan, err := archive.Plan(ctx, l.Archive, c, archive.When{Revision: kept.revision})
	if err == nil {
		records, err = past.OpenArchive(ctx, l.Archive, plan, scratch)
	}
	if err != nil {
		return nil, fmt.Errorf("read the backup of %s: %w", stamp(kept.time), err)
	}
	return &State{Source: past.Decrypt(records, l.spec.Keys), Revision: int64(kept.revision), Kept: kept.time, close: records.Close}, nil
}

// deletedInKept returns the newest state before a timeline's last full backup that has a key, or nil.
func (l *lineage) deletedInKept(ctx context.Context, c *store.Contents, key string) (*State, error) {
	for _, kept := range keptStates(c) {
		if kept.covered || kept.revision >= c.Bases[len(c.Bases)-1].Info.Last {
			continue
		}
		state, err := l.openKept(ctx, c, kept)
		if err != nil {
			return nil, err
		}
		if err = state.backToIntact(ctx, key, l.spec.Etcd); err == nil {
			if state.Revision < int64(kept.revision) { // the backup's own history has the deletion
				state.Kept = time.Time{}
			}
			return state, nil
		}
		_ = state.Close() // only read
		if !errors.Is(err, past.ErrNotDeleted) {
			return nil, err
		}
	}
	return nil, nil
}

// Older is a state from before a stretch.
type Older struct {
	*State
	Next time.Time // of the state after it
	// Replaced means that the cluster was restored after it. What is missing since then was not deleted.
	Replaced bool
}

// EachOlder calls read with each state that an archive has kept from before the stretch, the newest first. Only one is open at
// a time. It ends with the first state that is not after from. For the zero Moment it reads all.
// Other sources have no such states.
func (s *Stretch) EachOlder(ctx context.Context, from Moment, read func(Older) error) error {
	t := s.timeline
	if t == nil {
		return nil
	}
	floor, _, err := s.Bounds(ctx)
	if err != nil {
		return err
	}
	c, next, replaced := t.contents, s.baseTime, false
	for i := slices.IndexFunc(t.line, func(own *store.Contents) bool { return own.Timeline.ID == c.Timeline.ID }); i >= 0; i-- {
		for _, kept := range keptStates(c) {
			if c == t.contents && int64(kept.revision) >= floor {
				continue
			}
			state, err := t.openKept(ctx, c, kept)
			if err != nil {
				return err
			}
			t.spec.narrow(state)
			if err := errors.Join(read(Older{State: state, Next: next, Replaced: replaced}), state.Close()); err != nil {
				return err
			}
			if int64(kept.revision) < from.revision || !kept.time.After(from.at) {
				return nil
			}
			next, replaced = kept.time, false
		}
		if i > 0 {
			replaced = restored(t.line[i-1], t.line[i])
			c, err = t.genuine(ctx, t.line[i-1])
			if err != nil {
				return err
			}
		}
	}
	return nil
}
