package source

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// State is the cluster at a moment.
type State struct {
	past.Source
	// Revision is the moment's revision. It is 0 if the caller has to search the source: for the zero Moment, and for
	// [BeforeDeletion] in the running etcd.
	Revision int64
	// End is set for [BeforeDeletion] if the object was created again before this, the backup's last revision, and still
	// exists. What belongs to it may have been lost at either time.
	End int64
	// Time is the moment's time, by the cluster's clock if the running etcd is read. It is zero unless the moment is a
	// time or an age.
	Time time.Time
	// Kept is set if the archive lacks the changes up to the moment. It is the time of the earlier state that was opened
	// instead. That happens only for [BeforeDeletion] and [Moment.OrKept].
	Kept   time.Time
	Prefix string // of all keys: "/registry/"
	// Coverage is nil unless the source is a recording.
	Coverage *past.Coverage

	close  func() error // nil if nothing is open
	pinned bool
}

// Close releases the files of a backup. It leaves the running etcd open.
func (s *State) Close() error {
	if s.close == nil {
		return nil
	}
	return s.close()
}

// Pin says that the caller has acted on this state, so that [Open] tries no other source.
func (s *State) Pin() { s.pinned = true }

// Open opens the state at a moment, and calls read with it. If the source is the running etcd, and read fails because
// etcd has forgotten what it needs, Open calls read again with an archive: the default one, or else the agent's. It
// returns the state with which read succeeded, and the caller closes it.
func Open(ctx context.Context, s Spec, m Moment, read func(*State) error) (state *State, err error) {
	err = s.withFallback(ctx, m, func(r reader) (again bool, err error) {
		if state, err = s.open(ctx, r, m); err != nil {
			return true, err
		}
		if err := read(state); err != nil {
			return !state.pinned, errors.Join(err, state.Close())
		}
		return false, nil
	})
	if err != nil {
		return nil, err
	}
	return state, nil
}

func (s Spec) open(ctx context.Context, r reader, m Moment) (*State, error) {
	_, live := r.(running)
	if !live {
		if err := s.compareClocks(ctx, m); err != nil {
			return nil, err
		}
	}
	state, err := r.open(ctx, m)
	if err == nil && s.WritesBack && m.hasTime() && m.meaning == age { // only now is it known by which clock it counts
		s.detail("the time %s means %s", m.text, stamp(cmp.Or(state.Time, m.at)))
	}
	if err == nil && !live {
		if err := s.readCoverage(ctx, state, math.MaxInt64); err != nil {
			return nil, errors.Join(err, state.Close())
		}
		s.narrow(state)
	}
	if err != nil || state.Prefix != "" {
		return state, err
	}
	if state.Prefix, err = s.PrefixIn(ctx, state); err != nil {
		return nil, errors.Join(err, state.Close())
	}
	return state, nil
}

// PrefixIn returns the prefix of the API servers' keys: the known one, or else the one that they have in a source. Of
// several clusters, it takes the user's.
func (s Spec) PrefixIn(ctx context.Context, in past.Source) (string, error) {
	if s.Prefix != "" {
		return s.Prefix, nil
	}
	prefix, err := past.FindPrefix(ctx, in)
	several, ok := errors.AsType[*past.SeveralPrefixesError](err)
	if !ok || s.ClusterUID == nil {
		return prefix, err
	}
	uid, err := s.ClusterUID(ctx)
	if err != nil {
		s.warn(warning.Note(warning.Verdict, "your kubeconfig can't say which cluster you mean: %s", etcd.Shorten(err)))
	}
	return several.Choose(uid)
}
