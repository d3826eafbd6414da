package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Restorable is a verified snapshot of a moment, and how it came about.
type Restorable struct {
	File     *snapshot.File
	Label    string // to show in place of the path, if File is a temporary file
	Name     string // Label without its revision
	Revision int64  // of the moment; 0 if it is all of a snapshot file or a data directory
	// ID recognizes a snapshot file when a command runs again: it is the hash of the user's file.
	ID string

	Made     *Made               // nil unless an archive was read, or a snapshot file was rewound
	Salvaged *restore.Salvaged   // of a data directory
	Plan     *Plan               // of an archive
	Loss     *restore.LossReport // of an archive; nil if the changes after the moment can't be read

	scratch *os.File  // has no name; nil if File is the user's own
	own     *unpacked // the user's file; nil for other sources
}

// Snapshot returns the state of a backup at a moment. If a file has to be built for that, it is in dir, unencrypted and
// without a name. The caller closes the result.
func Snapshot(ctx context.Context, s Spec, m Moment, dir string) (*Restorable, error) {
	return s.build(ctx, func(r *Restorable) error { return s.backup().snapshot(ctx, m, dir, r) })
}

// Preview is [Snapshot] for a dry run. It makes no copy of a snapshot file that it can read in place.
func Preview(ctx context.Context, s Spec, m Moment, dir string) (*Restorable, error) {
	if f, ok := s.backup().(file); ok {
		return s.build(ctx, func(r *Restorable) error { return f.inPlace(ctx, m, dir, r) })
	}
	return Snapshot(ctx, s, m, dir)
}

// ForNode is [Snapshot] of the snapshot file that s names, for a node that goes back to Restorable.Revision itself. The
// snapshot stays as it is, so no unencrypted copy is made here.
func ForNode(ctx context.Context, s Spec, m Moment) (*Restorable, error) {
	return s.build(ctx, func(r *Restorable) error { return s.file().whole(ctx, m, "", r) })
}

// ReadyFile returns the path of the snapshot file that s names, if it is not packed, and all of it is the state at a moment.
// Otherwise it returns "", and [Snapshot] has to build one. The caller verifies the file, and calls [Spec.RefuseDamage].
func ReadyFile(s Spec, m Moment) string {
	if s.WrongChecksum || s.file().gardenerName().full { // only Snapshot has the warnings for these
		return ""
	}
	if f, ok := s.backup().(file); ok && m.when().Latest && snapshot.LooksPlain(f.path) {
		return f.path
	}
	return ""
}

// build returns what fill has made, unless its data is damaged.
func (s Spec) build(ctx context.Context, fill func(*Restorable) error) (*Restorable, error) {
	r := &Restorable{}
	err := fill(r)
	if err == nil && r.Plan == nil { // a Plan has checked what it fetched
		err = s.RefuseDamage(r.File.Damage())
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	if f, ok := s.backup().(file); ok {
		r.File.Warnings = append(r.File.Warnings, f.unappliedChanges(ctx)...)
	}
	return r, nil
}

func (r *Restorable) createScratch(dir string) (err error) {
	if r.scratch, err = durable.CreateTemp(dir); err != nil {
		return fmt.Errorf("make a scratch file: %w", err)
	}
	return nil
}

// label describes File, which was built from a revision of the backup called name. It keeps the warnings about that
// backup.
func (r *Restorable) label(name string, revision int64, warnings []warning.Warning) {
	r.Name, r.Label = name, fmt.Sprintf("%s, revision %d", name, revision)
	for _, w := range warnings {
		if !w.In(r.File.Warnings) {
			r.File.Warnings = append(r.File.Warnings, w)
		}
	}
}

// Temporary reports whether File is a temporary file, which a restore may use up.
func (r *Restorable) Temporary() bool { return r.scratch != nil }

// Open returns the bytes of File, unless it is an overlay: then they exist only through Write.
func (r *Restorable) Open() (io.ReadCloser, error) {
	if r.File.Overlay() != nil {
		return nil, fmt.Errorf("read %s as a file: %w", r.Label, errors.ErrUnsupported)
	}
	if r.scratch != nil {
		return io.NopCloser(io.NewSectionReader(r.scratch, 0, r.File.Size)), nil
	}
	return io.NopCloser(io.NewSectionReader(r.own, 0, r.File.Size)), nil
}

// Write copies File into an empty file, and raises its revision by bump, which may be 0. It returns the
// raised revision, or 0.
func (r *Restorable) Write(ctx context.Context, to *os.File, bump int64) (raisedTo int64, err error) {
	if err := r.File.Copy(ctx, to); err != nil || bump == 0 {
		return 0, err
	}
	copied, err := snapshot.OpenFile(ctx, to, "")
	if err != nil {
		return 0, err
	}
	return restore.Raise(ctx, copied, restore.Options{Bump: bump})
}

// Highest returns the highest revision of all timelines in the archive, or 0 without an archive.
func (r *Restorable) Highest() int64 {
	if r.Plan == nil {
		return 0
	}
	return r.Plan.Highest
}

// Close removes the temporary file, and closes the archive.
func (r *Restorable) Close() (err error) {
	if r.scratch != nil {
		err = durable.CloseTemp(r.scratch)
	}
	if r.File != nil {
		err = errors.Join(err, r.File.Overlay().Close())
	}
	if r.own != nil {
		err = errors.Join(err, r.own.close())
	}
	if r.Plan != nil {
		err = errors.Join(err, r.Plan.Close())
	}
	return err
}
