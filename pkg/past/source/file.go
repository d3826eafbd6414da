package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// file is a snapshot file as a source.
type file struct {
	Spec
	path string
}

func (f file) open(ctx context.Context, m Moment) (*State, error) {
	u, err := f.unpack(ctx, "")
	if err != nil {
		return nil, err
	}
	records, err := past.OpenDatabase(ctx, u, u.Size())
	if err != nil {
		return nil, errors.Join(f.failed(err), u.close())
	}
	if u.Bare {
		f.warn(f.bareWarning(u))
	}
	for _, w := range f.unappliedChanges(ctx) {
		f.warn(w)
	}
	return f.stateOf(ctx, records, u.close, m)
}

// stateOf returns the state of a database at a moment. It calls closeFile if it fails.
func (s Spec) stateOf(ctx context.Context, records *past.Records, closeFile func() error, m Moment) (_ *State, err error) {
	state := &State{Source: past.Decrypt(records, s.Keys), Revision: m.revision, Time: m.at, close: closeFile}
	switch {
	case m.hasTime():
		state.Revision, err = s.revisionOrEnd(ctx, state, m.at, "the backup")
	case m.deleted != "":
		if _, state.Revision, err = state.Bounds(ctx); err == nil {
			err = state.backToIntact(ctx, m.deleted, s.Etcd)
		}
	case m.latest:
		_, state.Revision, err = state.Bounds(ctx)
	default:
		err = checkUnitIn(ctx, state, m)
	}
	if err != nil {
		return nil, errors.Join(err, state.Close())
	}
	return state, nil
}

// revisionAt returns the last revision of a database at a time, and the time of its end, both by the Leases in it.
func (s Spec) revisionAt(ctx context.Context, database past.Source, at time.Time) (revision int64, end time.Time, err error) {
	prefix, err := s.PrefixIn(ctx, database)
	if several, ok := errors.AsType[*past.SeveralPrefixesError](err); ok && s.ClusterUID == nil {
		prefix, err = several.Newest(ctx, database), nil // all of them are restored
	}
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

// revisionOrEnd is revisionAt, but a time just after the last renewal of a Lease means the database's newest revision: it may
// have changes after that renewal. For a later time, it returns an [*endsError] with name.
func (s Spec) revisionOrEnd(ctx context.Context, database past.Source, at time.Time, name string) (int64, error) {
	revision, end, err := s.revisionAt(ctx, database, at)
	if err != nil || !at.After(end) {
		return revision, err
	}
	_, head, err := database.Bounds(ctx)
	if err == nil && at.Sub(end) > leaseLag {
		return 0, &endsError{Backup: name, Asked: at, End: end, Last: head}
	}
	return head, err
}

// revisionIn returns the revision that a restore of a database goes back to for a time. name is for notices.
func (s Spec) revisionIn(ctx context.Context, records *past.Records, m Moment, name string) (int64, error) {
	revision, err := s.revisionOrEnd(ctx, records, m.at, "it")
	if errors.Is(err, past.ErrNoPrefix) || errors.Is(err, past.ErrNoClock) {
		err = ErrNoTimes
	}
	if err != nil {
		return 0, fmt.Errorf("find %s in %s: %w", m.text, name, err)
	}
	s.detail("%s had revision %d at %s", name, revision, stamp(m.at))
	return revision, nil
}

// whole fills in r with the file as it is, and with the revision of a moment in it. dir is as for unpack.
func (f file) whole(ctx context.Context, m Moment, dir string, r *Restorable) (err error) {
	if err := m.CheckPast(); err != nil {
		return err
	}
	if r.own, err = f.unpack(ctx, dir); err != nil {
		return err
	}
	if r.File, err = r.own.Open(ctx, f.path); err != nil {
		return f.failed(err)
	}
	if r.own.Bare {
		switch {
		case f.SkipHashCheck, r.own.changed:
		case r.own.member != "":
			return f.failed(&packedDirError{r.own.member})
		default:
			return f.failed(snapshot.ErrNoChecksum)
		}
		r.File.Warnings = append(r.File.Warnings, f.bareWarning(r.own))
	}
	return f.findRevision(ctx, m, r.own, r)
}

// findRevision sets the revision of a moment in r.File, whose bytes are in data.
func (f file) findRevision(ctx context.Context, m Moment, data io.ReaderAt, r *Restorable) error {
	if r.ID, r.Revision = r.File.SHA256, m.revision; m.hasTime() {
		records, err := past.OpenDatabase(ctx, data, r.File.Size)
		if err != nil {
			return f.failed(err)
		}
		if r.Revision, err = f.revisionIn(ctx, records, m, f.path); err != nil {
			return err
		}
	}
	if last := r.File.Contents.Revision; r.Revision > last {
		return fmt.Errorf("%w: %s ends at revision %d", restore.ErrNotCaptured, f.path, last)
	}
	return nil
}

// snapshot copies a plain snapshot to the target's disk while it verifies it, if the restore can then use that copy. It
// may write a smaller database instead, so there must be room for both.
func (f file) snapshot(ctx context.Context, m Moment, dir string, r *Restorable) (err error) {
	info, err := os.Stat(f.path)
	if err != nil || f.path == "-" || !snapshot.LooksPlain(f.path) || m.CheckPast() != nil || restore.CheckRoom(f.path, 2*info.Size(), dir) != nil {
		return f.inPlace(ctx, m, dir, r) // it or the plan explains what is wrong
	}
	if m.when().Latest && snapshot.Shrinks(ctx, f.path) { // a copy would only be read once more, and deleted
		return f.inPlace(ctx, m, dir, r)
	}
	if r.scratch, err = durable.CreateLinkable(dir); err != nil {
		return f.inPlace(ctx, m, dir, r)
	}
	durable.WriteBack(r.scratch)
	r.File, err = snapshot.OpenCopy(ctx, f.path, r.scratch)
	if errors.Is(err, snapshot.ErrDamaged) { // it may be only the sha256
		err, r.scratch = durable.CloseTemp(r.scratch), nil
		return errors.Join(f.inPlace(ctx, m, dir, r), err)
	}
	if err != nil {
		return f.failed(err)
	}
	if err := f.findRevision(ctx, m, r.scratch, r); err != nil || r.Revision == 0 {
		return err
	}
	return f.rewind(ctx, dir, r)
}

// inPlace verifies the file where it is, and copies it only to rewind it.
func (f file) inPlace(ctx context.Context, m Moment, dir string, r *Restorable) error {
	if err := f.whole(ctx, m, dir, r); err != nil || r.Revision == 0 {
		return err
	}
	if err := r.createScratch(dir); err != nil {
		return err
	}
	durable.WriteBack(r.scratch) // it may become a member's database
	if err := r.File.Copy(ctx, r.scratch); err != nil {
		return fmt.Errorf("copy the base: %w", err)
	}
	copied, err := snapshot.OpenFile(ctx, r.scratch, r.File.SHA256)
	if err != nil {
		return err
	}
	copied.Warnings, r.File = r.File.Warnings, copied
	return f.rewind(ctx, dir, r)
}

// rewind takes the temporary copy of r.File back to r.Revision, and makes it r.File.
func (f file) rewind(ctx context.Context, dir string, r *Restorable) (err error) {
	whole, last := r.File, r.File.Contents.Revision
	r.Made = &Made{Moment: &restore.Moment{Revision: last, Base: last}, Proof: &restore.Proof{Reason: "a snapshot file contains none"}}
	if r.Revision != last {
		over := snapshot.NewOverlay(r.scratch, whole.Size, dir)
		r.Made.Moment, err = restore.Replay(ctx, over, r.Revision, nil)
		if err == nil {
			r.File, err = snapshot.OpenOverlay(ctx, over)
		}
		if err != nil {
			return errors.Join(err, over.Close())
		}
	}
	r.label(f.path, r.Revision, whole.Warnings)
	return nil
}
