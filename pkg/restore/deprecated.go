package restore

import (
	"context"
	"io"
	"os"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Snapshot is a verified snapshot file.
//
// Deprecated: Use [snapshot.File].
type Snapshot = snapshot.File

// Base is what an archive stores about a snapshot.
//
// Deprecated: Use [snapshot.Base].
type Base = snapshot.Base

// DataDir describes a member's data directory.
//
// Deprecated: Use [snapshot.DataDir].
type DataDir = snapshot.DataDir

var (
	// Deprecated: Use [snapshot.ErrDamaged].
	ErrDamaged = snapshot.ErrDamaged
	// Deprecated: Use [snapshot.ErrNoChecksum].
	ErrNoChecksum = snapshot.ErrNoChecksum
	// Deprecated: Use [snapshot.ErrNotSnapshot].
	ErrNotSnapshot = snapshot.ErrNotSnapshot
	// Deprecated: Use [snapshot.ErrOutside].
	ErrUnproven = snapshot.ErrOutside
)

// Open verifies a snapshot file.
//
// Deprecated: Use [snapshot.Open].
func Open(ctx context.Context, path string) (*Snapshot, error) { return snapshot.Open(ctx, path) }

// OpenFile is Open for an open file.
//
// Deprecated: Use [snapshot.OpenFile].
func OpenFile(ctx context.Context, file *os.File) (*Snapshot, error) {
	return snapshot.OpenFile(ctx, file, "")
}

// Inspect is Open for a file that was just written.
//
// Deprecated: Use [snapshot.Inspect].
func Inspect(ctx context.Context, path string, sum uint32) (etcd.Contents, error) {
	return snapshot.Inspect(ctx, path, sum)
}

// InspectBase verifies a snapshot whose sha256 is already checked.
//
// Deprecated: Use [snapshot.ReadBase].
func InspectBase(ctx context.Context, r io.ReaderAt, size int64, at segment.Revision) (*Base, error) {
	return snapshot.ReadBase(ctx, r, size, at)
}

// ReadDatabase reads the database of a member's data directory.
//
// Deprecated: Use [snapshot.ReadDataDir].
func ReadDatabase(ctx context.Context, path string) (*DataDir, error) {
	return snapshot.ReadDataDir(ctx, path)
}

// WriteMoment writes the snapshot at a revision into an empty file.
//
// Deprecated: Use [SnapshotAt].
func WriteMoment(ctx context.Context, base *Snapshot, revision int64, changes Changes, file *os.File) (*Moment, error) {
	return SnapshotAt(ctx, base, revision, changes, file)
}

// TurnInto is WriteMoment in the file of the base.
//
// Deprecated: Use [SnapshotAtInPlace].
func TurnInto(ctx context.Context, base *Snapshot, revision int64, changes Changes) (*Moment, error) {
	return SnapshotAtInPlace(ctx, base, revision, changes)
}
