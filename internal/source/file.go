package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// file is a snapshot file as a source.
type file struct {
	Spec
	path string
}

func (f file) open(ctx context.Context, m Moment) (_ *State, err error) {
	records, err := past.OpenSnapshot(ctx, f.path)
	if err != nil {
		return nil, err
	}
	state := &State{Source: past.Decrypt(records, f.Keys), Revision: m.revision, Time: m.at, close: records.Close}
	switch {
	case m.hasTime():
		state.Revision, _, err = f.revisionAt(ctx, state, m.at)
	case m.deleted != "":
		state.Revision, err = lastIntact(ctx, state, m.deleted)
	case m.latest:
		_, state.Revision, err = state.Bounds(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, state.Close())
	}
	return state, nil
}

// revisionAt returns the last revision of a database at a time, and the time of its end, both by the Leases in it.
func (s Spec) revisionAt(ctx context.Context, database past.Source, at time.Time) (revision int64, end time.Time, err error) {
	prefix, err := s.prefix(ctx, database)
	if err != nil {
		return 0, end, err
	}
	clock, err := past.FindClock(ctx, database, prefix)
	if err != nil {
		return 0, end, err
	}
	revision, err = clock.RevisionAt(ctx, at)
	return revision, clock.Now, err
}

// lastIntact returns the last revision of a database at which the object of a key exists and is not being deleted.
func lastIntact(ctx context.Context, database past.Source, key string) (int64, error) {
	_, head, err := database.Bounds(ctx)
	if err != nil {
		return 0, err
	}
	there, err := past.Get(ctx, database, key, head)
	if err != nil {
		return 0, err
	}
	if there != nil {
		if object, _ := registry.Metadata(there.Value); object == nil || object.DeletionTimestamp == nil { // nil: encrypted
			return head, nil
		}
	}
	deletion, err := past.FindDeletion(ctx, database, key)
	if err != nil {
		return 0, err
	}
	return deletion.Whole, nil
}

// restorePoint returns the revision of the file that a restore goes back to, or 0 for all of it. name is the file's name
// in notices.
func (f file) restorePoint(ctx context.Context, m Moment, name string) (_ int64, err error) {
	if !m.hasTime() {
		return m.revision, nil
	}
	if err := m.CheckPast(); err != nil {
		return 0, err
	}
	records, err := past.OpenSnapshot(ctx, f.path)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, records.Close()) }()
	revision, end, err := f.revisionAt(ctx, records, m.at)
	if errors.Is(err, past.ErrNoPrefix) || errors.Is(err, past.ErrNoClock) {
		err = ErrNoTimes
	}
	switch {
	case err != nil:
		return 0, fmt.Errorf("find %s in %s: %w", m.text, name, err)
	case m.at.After(end):
		f.notice("warning: %s ends at %s, before %s, so the restore goes back to its end, revision %d", name, stamp(end), stamp(m.at), revision)
	default:
		f.notice("%s had revision %d at %s", name, revision, stamp(m.at))
	}
	return revision, nil
}

// whole fills in r with the file as it is, and with the revision of a moment in it.
func (f file) whole(ctx context.Context, m Moment, r *Restorable) (err error) {
	if r.File, err = snapshot.Open(ctx, f.path); err != nil {
		return err
	}
	r.ID = r.File.SHA256
	if r.Revision, err = f.restorePoint(ctx, m, f.path); err != nil {
		return err
	}
	if last := r.File.Contents.Revision; r.Revision > last {
		return fmt.Errorf("%w: %s ends at revision %d", restore.ErrNotCaptured, f.path, last)
	}
	return nil
}

func (f file) snapshot(ctx context.Context, m Moment, dir string, r *Restorable) error {
	if err := f.whole(ctx, m, r); err != nil || r.Revision == 0 {
		return err
	}
	if err := r.createScratch(dir); err != nil {
		return err
	}
	noChanges := func() (segment.Record, error) { return nil, io.EOF }
	moment, err := restore.SnapshotAt(ctx, r.File, r.Revision, noChanges, r.scratch)
	if err != nil {
		return err
	}
	r.Made = &Made{Moment: moment, Proof: &restore.Proof{Reason: "a snapshot file contains none"}}
	return r.openScratch(ctx, f.path, r.Revision)
}
