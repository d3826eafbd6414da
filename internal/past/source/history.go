package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Edits are the changes of an object between two revisions.
type Edits struct {
	From, To int64 // the oldest and the newest revision that was read
	List     []past.Edit
}

// History returns the changes of a key that keep accepts, between two moments, including both. The zero Moment sets no
// limit. Like [Open], it reads an archive if the running etcd has forgotten a moment.
func History(ctx context.Context, s Spec, key string, from, to Moment, keep func(past.Edit) bool) (found Edits, err error) {
	err = s.withFallback(ctx, cmp.Or(from, to), func(r reader) (again bool, err error) {
		if a, ok := r.(archive); ok {
			found, err = a.history(ctx, key, from, to, keep)
		} else {
			found, err = s.history(ctx, r, key, from, to, keep)
		}
		return !from.IsZero() || !to.IsZero(), err
	})
	return found, err
}

// history is History for a source that has all its revisions in one database.
func (s Spec) history(ctx context.Context, r reader, key string, from, to Moment, keep func(past.Edit) bool) (found Edits, err error) {
	state, err := s.open(ctx, r, from)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, state.Close()) }()
	if found.From, found.To, err = state.Bounds(ctx); err != nil {
		return found, err
	}
	switch {
	case from.IsZero():
	case state.Revision < found.From:
		return found, fmt.Errorf("%w: its history begins at revision %d", past.ErrForgotten, found.From)
	case state.Revision > found.To:
		found.From = found.To
	case from.revision > 0: // with the change of that revision
		found.From = max(found.From, from.revision-1)
	default:
		found.From = state.Revision
	}
	if !to.IsZero() {
		_, live := r.(running)
		end := &Stretch{State: state, Running: live}
		switch err := s.findEnds(ctx, end, Moment{}, to); {
		case err != nil:
			return found, err
		case end.Last < found.From && from.IsZero():
			return found, fmt.Errorf("%w: its history begins at revision %d", past.ErrForgotten, found.From)
		case end.Last < found.From:
			return found, &OrderError{From: found.From + 1, To: end.Last}
		}
		found.To = min(found.To, end.Last)
	}
	found.List, err = collect(past.History(ctx, state, key, found.From, found.To), keep)
	return found, err
}

func (a archive) history(ctx context.Context, key string, from, to Moment, keep func(past.Edit) bool) (found Edits, err error) {
	scratch, err := ScratchDir(a.Scratch)
	if err != nil {
		return found, err
	}
	t, err := a.openGenuine(ctx)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	within := newBounds(from, to)
	segments := within.choose(t.contents.Cover(), time.Now())
	if len(segments) == 0 {
		return found, ErrNoChanges
	}
	found.From, found.To = int64(segments[0].First), int64(segments[len(segments)-1].Last)
	size := int64(0)
	for i, s := range segments {
		size += s.Size
		if i > 0 && s.First > segments[i-1].Last+1 {
			a.notice("warning: revisions %d to %d are not in the archive, so changes may be missing here; nothing to do", segments[i-1].Last+1, s.First-1)
		}
	}
	a.notice("searching %s of changes, %s", etcd.Count(len(segments), "segment"), etcd.Size(size))
	found.List, err = collect(past.ArchivedHistory(ctx, t.Archive, t.contents, segments, key, a.Keys, scratch), func(edit past.Edit) bool {
		return within.has(segment.Change{Revision: segment.Revision(edit.Revision), Lower: edit.At, Upper: edit.At}) && keep(edit)
	})
	return found, err
}

func collect(edits iter.Seq2[past.Edit, error], keep func(past.Edit) bool) (list []past.Edit, err error) {
	for edit, err := range edits {
		if err != nil {
			return nil, err
		}
		if keep(edit) {
			list = append(list, edit)
		}
	}
	return list, nil
}
