package restore

import (
	"context"
	"errors"
	"fmt"
	"os"

	bolt "go.etcd.io/bbolt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Raise raises the revision in a snapshot itself, for tools that restore it as it is. The file must be open for
// writing. Bump and HighestKnown of the options count. It returns the new revision, after it has read the file back.
// After an error, the caller deletes the file.
func Raise(ctx context.Context, f *snapshot.File, options Options) (int64, error) {
	plan := &Plan{Snapshot: *f}
	if err := plan.setRevision(options); err != nil || plan.Bump == 0 {
		return plan.NewRevision, err
	}
	if err := plan.raise(ctx, f); err != nil {
		return 0, fmt.Errorf("raise the revision to %d: %w", plan.NewRevision, err)
	}
	return plan.NewRevision, nil
}

func (p *Plan) raise(ctx context.Context, f *snapshot.File) error {
	file, err := f.Unseal()
	if err == nil {
		err = f.ListFreePages(file)
	}
	if err == nil {
		err = bumpFile(file, p.NewRevision)
	}
	if err == nil {
		err = p.readBackFile(ctx, file, func(d *snapshot.Database) error { return p.proveCopied(ctx, d) })
	}
	if err != nil {
		return err
	}
	return snapshot.Seal(ctx, file)
}

func bumpFile(file *os.File, revision int64) error {
	again := func(string, int, os.FileMode) (*os.File, error) { return durable.DupTemp(file) } // it may have no name
	db, err := bolt.Open(file.Name(), 0o600, &bolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, OpenFile: again})
	if err != nil {
		return err
	}
	return errors.Join(db.Update(func(tx *bolt.Tx) error { return bump(tx, revision) }), db.Close())
}
