package restore

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/pipeline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Advanced is a verified snapshot that was made from a base and changes.
type Advanced struct {
	File   *snapshot.File
	Moment *Moment
	Proof  *Proof
}

// Advance is [SnapshotAtInPlace], [Prove] and [snapshot.OpenFile], overlapped on all cores. It may read changes beyond
// the revision. The caller still has to sync the file. changes is nil if there are none.
func Advance(ctx context.Context, base *snapshot.File, revision int64, changes Changes, voters int) (*Advanced, error) {
	if last := base.Contents.Revision; changes == nil && (revision == last || revision == 0) {
		return &Advanced{base, &Moment{Revision: last, Base: last}, &Proof{Voters: voters, Reason: noHashes}}, nil
	}
	if err := checkFloor(base, revision); err != nil {
		return nil, err
	}
	file, err := base.Unseal()
	if err != nil {
		return nil, fmt.Errorf("open the base: %w", err)
	}
	if changes == nil {
		changes = noChanges
	}
	next, stop := changes.Ahead()
	a := &Advanced{}
	a.Moment, err = replay(ctx, base, revision, next, file)
	if stop(); err != nil {
		return nil, err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(file.Sync) // so that the caller's sync has only the sha256 left
	group.Go(func() (err error) {
		a.File, err = snapshot.OpenSealed(ctx, file)
		return err
	})
	group.Go(func() (err error) {
		a.Proof, err = Prove(ctx, file, a.Moment.Attestations, voters)
		return err
	})
	return a, group.Wait()
}

// Ahead returns the same changes, which another goroutine reads a little in advance. stop waits for it to end.
func (c Changes) Ahead() (_ Changes, stop func()) {
	return pipeline.Ahead(c, func(r segment.Record) int { return int(sizeOf(r)) })
}

// replay changes the base's database in file to the state at a revision.
func replay(ctx context.Context, base *snapshot.File, revision int64, changes Changes, file *os.File) (*Moment, error) {
	m := &Moment{Revision: revision, Base: base.Contents.Revision}
	err := base.ListFreePages(file)
	if err == nil {
		err = m.write(ctx, file, floor(base), LeaveRoom(changes, filepath.Dir(file.Name())))
	}
	if err != nil {
		return nil, fmt.Errorf("write revision %d: %w", revision, err)
	}
	return m, nil
}

func noChanges() (segment.Record, error) { return nil, io.EOF }

// sizeOf estimates the bytes of a record, in memory or in a database.
func sizeOf(record segment.Record) int64 {
	size := int64(64)
	switch r := record.(type) {
	case segment.Change:
		for _, event := range r.Events {
			size += int64(len(event.Record)) + 64
		}
	case segment.Leases:
		size += 8 * int64(len(r.IDs))
	}
	return size
}
