package source

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// archiveReader is an archive as a source. location.go finds it, lineage.go traces the history through its timelines,
// choose.go chooses one for a moment, and plan.go the base and the segments.
type archiveReader struct{ Spec }

func (a archiveReader) open(ctx context.Context, m Moment) (_ *State, err error) {
	scratch, err := ScratchDir(a.Scratch)
	if err != nil {
		return nil, err
	}
	if m.deleted != "" {
		return a.openDeleted(ctx, m.deleted, scratch)
	}
	t, err := a.openTimeline(ctx, m)
	if err != nil {
		return nil, err
	}
	p, err := t.planMoment(ctx, a.Spec, m)
	if err != nil {
		return nil, err
	}
	defer p.Close() //nolint:errcheck // only read
	if err := p.checkRecordedAt(ctx, m); err != nil {
		return nil, err
	}
	var records *past.Records
	err = p.WithBase(ctx, func() (err error) {
		records, err = past.OpenArchive(ctx, p.Archive, p.ReadPlan, scratch)
		return err
	})
	if err != nil {
		return nil, err
	}
	state := &State{Source: past.Decrypt(records, a.Keys), Time: m.at, Kept: p.kept, close: records.Close}
	if !m.IsZero() {
		state.Revision = int64(p.Revision)
	}
	return state, nil
}

// openDeleted opens the state before the deletion of a key. If a timeline has no trace of the object, the one before it
// has its deletion, or had the object until it ended. Without the changes of that time, it opens the last backup that has it.
func (a archiveReader) openDeleted(ctx context.Context, key, scratch string) (*State, error) {
	t, err := a.openTimeline(ctx, Moment{})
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
	newest, found, err := t.deletedIn(ctx, t.contents, key, exists, scratch)
	if err != nil || found {
		return newest, err
	}
	for i := slices.Index(t.line, t.contents); i > 0; i-- {
		state, found, err := t.deletedIn(ctx, t.line[i-1], key, exists, scratch)
		if err != nil {
			return nil, errors.Join(err, newest.Close())
		}
		if found {
			if b := breakBetween(t.line[i-1], t.line[i]); b.Restored || !b.Timeline.IsRecording() { // each start of a recorder opens a timeline
				a.warn(warning.Note(warning.Detour, "the object last existed before %s, so it is read from timeline %s; nothing to do",
					b.what(), t.line[i-1].Timeline.ID))
			}
			if last, until := t.line[i-1].Latest(); state.Revision == int64(last) {
				state.Kept = until
			}
			_ = newest.Close() // only read
			return state, nil
		}
		_ = state.Close() // only read
	}
	return newest, nil // the plan says what is missing
}

// deletedIn is openDeleted for one timeline. If the object is not found, it returns the timeline's last state.
func (l *lineage) deletedIn(ctx context.Context, c *store.Contents, key string, exists bool, scratch string) (_ *State, found bool, err error) {
	if c, err = l.genuine(ctx, c); err != nil {
		return nil, false, err
	}
	records, revision, err := past.OpenDeleted(ctx, l.Archive, c, key, exists, l.spec.Keys, scratch)
	if err != nil {
		return nil, false, err
	}
	state := &State{Source: past.Decrypt(records, l.spec.Keys), Revision: revision, close: records.Close}
	// A deletion that no segment has may be in the base's own history.
	switch err = state.backToIntact(ctx, key, l.spec.Etcd); {
	case err == nil:
		return state, true, nil
	case !errors.Is(err, past.ErrNotDeleted):
		return nil, false, errors.Join(err, state.Close())
	}
	older, err := l.deletedInKept(ctx, c, key)
	if older == nil && err == nil {
		return state, false, nil
	}
	_ = state.Close() // only read
	return older, err == nil, err
}

func (a archiveReader) snapshot(ctx context.Context, m Moment, dir string, r *Restorable) (err error) {
	r.Plan, err = PlanArchive(ctx, a.Spec, m)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make the target's folder: %w", err)
	}
	if err := r.createScratch(dir); err != nil {
		return err
	}
	if base := r.Plan.Chain.Base.Info.StoredSize; r.Plan.Bytes-base < base/10 {
		// It may become a member's database. After more changes, a restore writes a smaller one, and the disk is busy with that.
		durable.WriteBack(r.scratch)
	}
	later := r.Plan.readLater(ctx, dir, 0)
	defer later.close()
	r.File, r.Made, err = r.Plan.fetch(ctx, r.scratch)
	if err != nil {
		return err
	}
	r.Revision = r.Made.Moment.Revision
	r.label(r.Plan.Archive.Location(), r.Revision, nil)
	file, size, done, err := r.File.Reader()
	if err != nil {
		return err
	}
	defer done()
	r.Loss, err = later.loss(ctx, func() (*past.Records, error) { return past.OpenDatabase(ctx, file, size) })
	if err == nil || ctx.Err() != nil {
		return err
	}
	// Damage after the restore point does not prevent the restore.
	a.warn(warning.Advisory(warning.Detour, "can't list the changes that the restore undoes: %v; the restore itself goes on", err))
	return nil
}
