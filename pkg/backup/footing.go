package backup

import (
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// A bucket that was wiped still takes segments, and none of them can be restored. This file lets the writer notice that.

// newestBase returns the last base of a timeline; nil if it has none. c may be nil.
func newestBase(c *store.Contents) *store.Base {
	if c == nil || len(c.Bases) == 0 {
		return nil
	}
	return &c.Bases[len(c.Bases)-1]
}

// lostFooting reports, once, that the last base was deleted. It costs one read while the base is there. A store that
// fails shows nothing, and the uploads report it.
func (s *session) lostFooting(ctx context.Context) bool {
	if s.footing == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, putTimeout)
	defer cancel()
	if err := s.options.Archive.ProbeBase(ctx, s.timeline, *s.footing); !errors.Is(err, store.ErrNotFound) {
		return false
	}
	left, err := s.options.Archive.Own().Contents(ctx, store.Timeline{ID: s.timeline})
	if err != nil { // such as a share that is not mounted
		return false
	}
	if b := newestBase(left); b != nil && b.Refused == nil && b.Info.Last >= s.footing.Info.Last { // another writer's, which has pruned
		s.footing = b
		return false
	}
	s.footing = nil
	gone := warning.Advisory(warning.Endless, "the last full backup is gone from the archive, so a new one is taken; find out what has deleted it")
	s.notify(Notice{BaseGone: true, Warning: gone})
	return true
}
