package source

import (
	"context"
	"errors"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// baseHistory is how far back a base may reach. API servers compact etcd every 5 minutes, and keep one interval.
const baseHistory = 15 * time.Minute

// planIn finds a moment in a timeline. No segment dates the minutes before the first base, but that base contains them,
// and its Leases show their times. So a backup that has just begun can go back as far as a snapshot can.
func (a archive) planIn(ctx context.Context, t *timeline, m Moment) (*restore.ArchivePlan, error) {
	plan, err := restore.PlanArchive(ctx, t.Archive, t.contents, m.when())
	if !errors.Is(err, store.ErrNoBase) || !m.hasTime() || len(t.contents.Bases) == 0 {
		return plan, err
	}
	first := t.contents.Bases[0]
	if early := first.Time.Sub(m.at); early <= 0 || early > baseHistory {
		return nil, err
	}
	revision, searchErr := a.revisionInBase(ctx, t, first, m.at)
	switch {
	case errors.Is(searchErr, past.ErrForgotten), errors.Is(searchErr, past.ErrNoClock), errors.Is(searchErr, past.ErrNoPrefix):
		return nil, err
	case searchErr != nil:
		return nil, searchErr
	}
	return restore.PlanArchive(ctx, t.Archive, t.contents, restore.When{Revision: revision})
}

func (a archive) revisionInBase(ctx context.Context, t *timeline, base store.Base, at time.Time) (segment.Revision, error) {
	scratch, err := ScratchDir(a.Scratch)
	if err != nil {
		return 0, err
	}
	plan, err := restore.PlanArchive(ctx, t.Archive, t.contents, restore.When{Revision: base.Info.Last})
	if err != nil {
		return 0, err
	}
	a.notice("that time is before the first full backup, so it is looked for in that backup's own history")
	records, err := past.OpenArchive(ctx, t.Archive, plan, scratch)
	if err != nil {
		return 0, err
	}
	defer records.Close() //nolint:errcheck // only read
	revision, _, err := a.revisionAt(ctx, records, at)
	return segment.Revision(revision), err
}
