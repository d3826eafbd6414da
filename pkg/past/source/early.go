package source

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// baseHistory is how far back a base may reach. API servers compact etcd every 5 minutes, and keep one interval.
const baseHistory = 15 * time.Minute

// planIn finds a moment in a timeline. kept is as in [State].
func (a archiveReader) planIn(ctx context.Context, t *timeline, m Moment) (_ *archive.ReadPlan, kept time.Time, err error) {
	plan, err := a.planExactly(ctx, t, m)
	between := errors.Is(err, archive.ErrAfterLatest) && t.contents != t.end()
	if !errors.Is(err, store.ErrGap) && !between {
		return plan, kept, err
	}
	before, found := keptBefore(t.contents, m.at)
	switch {
	case !found:
		return nil, kept, err
	case !m.orKept:
		return nil, kept, &notKeptError{Err: err, Revision: int64(before.revision), Time: before.time}
	}
	plan, err = archive.Plan(ctx, t.Archive, t.contents, archive.When{Revision: before.revision})
	return plan, before.time, err
}

// planExactly also finds a time in the minutes before a base. No segment may date them, but the base contains them, and its
// Leases show their times. So a backup that has just begun can go back as far as a snapshot can.
func (a archiveReader) planExactly(ctx context.Context, t *timeline, m Moment) (*archive.ReadPlan, error) {
	plan, err := t.plan(ctx, m)
	missing := errors.Is(err, store.ErrNoBase) || errors.Is(err, store.ErrGap)
	if !missing || !m.hasTime() {
		return plan, err
	}
	next := slices.IndexFunc(t.contents.Bases, func(b store.Base) bool { return b.Time.After(m.at) })
	if next < 0 || t.contents.Bases[next].Time.Sub(m.at) > baseHistory {
		return nil, err
	}
	revision, end, searchErr := t.revisionByLeases(ctx, archive.When{Revision: t.contents.Bases[next].Info.Last}, m.at)
	switch {
	case searchErr == nil && m.at.Sub(end) > leaseLag: // no Lease shows whether its last changes are before that time
		return nil, err
	case errors.Is(searchErr, past.ErrForgotten), errors.Is(searchErr, past.ErrNoClock), errors.Is(searchErr, past.ErrNoPrefix):
		return nil, err
	case searchErr != nil:
		return nil, searchErr
	}
	return archive.Plan(ctx, t.Archive, t.contents, archive.When{Revision: revision})
}
