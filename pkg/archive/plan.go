package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// ReadPlan says what a restore reads from an archive.
type ReadPlan struct {
	Timeline store.Timeline
	Revision segment.Revision
	Chain    store.Chain
	// Rest are the segments after Revision: what a restore undoes.
	Rest []store.Segment
	// Newest is the last revision of the timeline that can be restored, and NewestTime is the last time it was still
	// the current revision.
	Newest     segment.Revision
	NewestTime time.Time
	Bytes      int64 // size of what will be read
}

// chainTo returns the base and the segments that lead to a revision. It avoids refused or damaged
// ones if others lead there too. Otherwise anyone who can write to the bucket could prevent every
// restore, with one segment whose name covers all others. read caches the segments whose envelopes
// are already checked.
func chainTo(ctx context.Context, a *store.Archive, c *store.Contents, revision segment.Revision, read map[store.Segment]bool) (store.Chain, error) {
	chain, err := c.Chain(revision)
	if err != nil {
		return chain, err
	}
	covering := &store.Contents{Timeline: c.Timeline, Segments: slices.DeleteFunc(slices.Clone(chain.Segments), func(s store.Segment) bool {
		i := sort.Search(len(chain.Redundant), func(i int) bool { return chain.Redundant[i].Last >= s.First })
		return !covers(s, chain.Redundant[i:])
	})}
	if _, _, err := a.RealSegments(ctx, covering, read); err != nil {
		return chain, err
	}
	bad := slices.DeleteFunc(covering.Segments, func(s store.Segment) bool { return read[s] })
	var refused []store.Mark
	if chain.Base.Refused != nil {
		refused = []store.Mark{chain.Base.Mark}
	} else if len(c.Bases) > 1 { // other errors come again when the base is read
		if err := a.ProbeBase(ctx, c.Timeline.ID, chain.Base); errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrNotFound) {
			refused = []store.Mark{chain.Base.Mark}
		}
	}
	if len(bad)+len(refused) > 0 {
		if other, err := chainTo(ctx, a, c.Without(refused, bad), revision, read); err == nil {
			return other, nil
		}
	}
	return chain, chain.Base.Refused
}

// covers reports whether s contains all revisions of one of others, which ascend by last revision.
func covers(s store.Segment, others []store.Segment) bool {
	for _, o := range others {
		if o.Last > s.Last {
			break
		}
		if s.First <= o.First {
			return true
		}
	}
	return false
}

// Plan finds what to read to restore a moment. Errors are store.ErrNoBase, store.ErrGap,
// store.ErrOrigin, ErrClocks and the store's.
func Plan(ctx context.Context, a *store.Archive, c *store.Contents, t When) (*ReadPlan, error) {
	p := &ReadPlan{Timeline: c.Timeline}
	p.Newest, p.NewestTime = c.Latest()
	var err error
	switch {
	case p.Newest == 0:
		return nil, fmt.Errorf("%w: timeline %s has no full backup", store.ErrNoBase, c.Timeline.ID)
	case t.Latest:
		p.Revision = p.Newest
	case t.Revision > 0:
		p.Revision = t.Revision
	default:
		p.Revision, err = revisionAt(ctx, a, c, t)
	}
	if err != nil {
		return nil, err
	}
	p.Chain, err = chainTo(ctx, a, c, p.Revision, map[store.Segment]bool{})
	if err != nil {
		return nil, err
	}
	p.Rest = c.From(p.Revision + 1)
	p.Bytes = p.Chain.Base.Info.StoredSize
	for _, s := range p.Chain.Segments {
		p.Bytes += s.Size
	}
	return p, nil
}
