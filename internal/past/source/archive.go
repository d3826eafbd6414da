package source

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// archive is an archive as a source. location.go finds it, timeline.go chooses its timeline, and plan.go the base and
// the segments for a moment.
type archive struct{ Spec }

func (a archive) open(ctx context.Context, m Moment) (_ *State, err error) {
	scratch, err := ScratchDir(a.Scratch)
	if err != nil {
		return nil, err
	}
	if m.deleted != "" {
		return a.openDeleted(ctx, m.deleted, scratch)
	}
	p, err := PlanArchive(ctx, a.Spec, m)
	if err != nil {
		return nil, err
	}
	defer p.Close() //nolint:errcheck // only read
	var records *past.Records
	err = p.WithBase(ctx, func() (err error) {
		records, err = past.OpenArchive(ctx, p.Archive, p.ArchivePlan, scratch)
		return err
	})
	if err != nil {
		return nil, err
	}
	state := &State{Source: past.Decrypt(records, a.Keys), Time: m.at, close: records.Close}
	if !m.IsZero() {
		state.Revision = int64(p.Revision)
	}
	return state, nil
}

// openDeleted opens the state before the deletion of a key.
func (a archive) openDeleted(ctx context.Context, key, scratch string) (*State, error) {
	t, err := a.openGenuine(ctx)
	if err != nil {
		return nil, err
	}
	defer t.Close() //nolint:errcheck // only read
	exists := false // a deletion that has not ended is the one to find
	if a.Etcd != nil {
		if exists, err = intact(ctx, a.Etcd.Source, key, 0); err != nil {
			return nil, err
		}
	}
	records, revision, err := past.OpenDeleted(ctx, t.Archive, t.contents, key, exists, a.Keys, scratch)
	if err != nil {
		return nil, err
	}
	state := &State{Source: past.Decrypt(records, a.Keys), Revision: revision, close: records.Close}
	// A deletion that no segment has may be in the base's own history. If not, the plan says what is missing.
	if err := state.backToIntact(ctx, key); err != nil && !errors.Is(err, past.ErrNotDeleted) {
		return nil, errors.Join(err, state.Close())
	}
	return state, nil
}

func (a archive) snapshot(ctx context.Context, m Moment, dir string, r *Restorable) (err error) {
	if err := a.plan(ctx, m, r); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make the target's folder: %w", err)
	}
	if err := r.createScratch(dir); err != nil {
		return err
	}
	if r.File, r.Made, err = r.Plan.write(ctx, r.scratch); err != nil {
		return err
	}
	r.Revision = r.Made.Moment.Revision
	r.label(r.Plan.Archive.Location(), r.Revision, nil)
	return nil
}

// plan fills in r with what would be read, and with what a restore would undo.
func (a archive) plan(ctx context.Context, m Moment, r *Restorable) (err error) {
	if r.Plan, err = PlanArchive(ctx, a.Spec, m); err != nil {
		return err
	}
	if r.Loss, err = r.Plan.Loss(ctx); err == nil || ctx.Err() != nil {
		return err
	}
	// Damage after the restore point does not prevent the restore.
	a.notice("warning: can't list the changes that the restore undoes: %v; the restore itself goes on", err)
	return nil
}
