package restore

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Advanced is a verified snapshot that was made from a base and changes.
type Advanced struct {
	File   *snapshot.File
	Moment *Moment
	Proof  *Proof
}

// Advance changes the file of a base into the snapshot of a revision, and verifies it. It removes later records, or adds
// the changes byte for byte as the source's database had them. Revision 0 means the last captured one. It may read changes
// beyond the revision; changes is nil if there are none. The caller still has to sync the file.
//
// It needs a few MiB of memory, plus 60 bytes for each key with a lease and 100 for each lease. Errors are ErrGap,
// archive.ErrFork, ErrNotCaptured, ErrHash, and those of changes and of the file.
func Advance(ctx context.Context, base *snapshot.File, revision int64, changes Changes, voters int) (*Advanced, error) {
	if last := base.Contents.Revision; changes == nil && (revision == last || revision == 0) {
		return &Advanced{base, &Moment{Revision: last, Base: last}, &Proof{Voters: voters, Reason: noHashes}}, nil
	}
	if err := checkFloor(base.Contents.CompactRevision, revision); err != nil {
		return nil, err
	}
	file, err := base.Unseal()
	if err != nil {
		return nil, fmt.Errorf("open the base: %w", err)
	}
	next, stop := orNone(changes).Ahead()
	a := &Advanced{}
	a.Moment, err = replayIn(ctx, file, revision, next)
	if stop(); err != nil {
		return nil, err
	}
	var syncing errgroup.Group
	syncing.Go(file.Sync) // so that the caller's sync has only the sha256 left
	err = a.verify(ctx, voters, func(asked []snapshot.HashRange) (*snapshot.File, error) {
		return snapshot.OpenSealed(ctx, file, asked...)
	})
	return a, cmp.Or(err, syncing.Wait())
}

// verify sets File with open, whose pass over the records also finds the hash for the Proof.
func (a *Advanced) verify(ctx context.Context, voters int, open func(asked []snapshot.HashRange) (*snapshot.File, error)) (err error) {
	a.File, err = open(rangesOf(groupHashes(a.Moment.Attestations)))
	if err != nil {
		return err
	}
	a.Proof, err = Prove(ctx, a.File, a.Moment.Attestations, voters)
	return err
}

// Ahead returns the same changes, which another goroutine reads a little in advance. stop waits for it to end.
func (c Changes) Ahead() (_ Changes, stop func()) {
	return parallel.Ahead(c, func(r segment.Record) int { return int(sizeOf(r)) })
}

func orNone(changes Changes) Changes {
	if changes == nil {
		return func() (segment.Record, error) { return nil, io.EOF }
	}
	return changes
}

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
