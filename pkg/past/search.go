package past

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// fetchBase copies the base of a plan into an encrypted temporary file, which the caller closes.
func fetchBase(ctx context.Context, a *store.Archive, plan *archive.ReadPlan, scratchDir string) (*durable.Scratch, error) {
	if err := restore.CheckBaseSpace(plan.Chain.Base, cmp.Or(scratchDir, os.TempDir())); err != nil {
		return nil, err
	}
	base, err := durable.NewScratch(scratchDir)
	if err != nil {
		return nil, err
	}
	stream, err := a.ReadBase(ctx, plan.Timeline.ID, plan.Chain.Base)
	if err != nil {
		return nil, errors.Join(err, base.Close())
	}
	if err := errors.Join(parallel.Copy(ctx, stream, base), stream.Close()); err != nil { // the stream verifies itself at its end
		return nil, errors.Join(fmt.Errorf("read base: %w", err), base.Close())
	}
	return base, nil
}

// ArchivedKey returns a key at the revision of a plan, or nil if it did not exist. It reads only the segments that may
// change the key, and the base if none does.
func ArchivedKey(ctx context.Context, a *store.Archive, plan *archive.ReadPlan, key string, keys registry.Keys, scratchDir string) (*KeyValue, error) {
	segments := a.MayChange(ctx, plan.Timeline, plan.Chain.Segments, key)
	slices.Reverse(segments)
	for changes, err := range changesOf(ctx, a, plan.Timeline.ID, segments, key, keys) {
		if err != nil {
			return nil, fmt.Errorf("read changes: %w", err)
		}
		for _, change := range slices.Backward(changes) {
			switch {
			case change.ModRevision > int64(plan.Revision):
			case change.Deleted:
				return nil, nil
			default:
				return &change.KeyValue, nil
			}
		}
	}
	kv, gone, err := keyInBase(ctx, a, plan, key, keys, scratchDir)
	if gone {
		return nil, err
	}
	return kv, err
}

// keyInBase returns the last version of a key in a base, up to the plan's revision, and whether it was deleted by then.
func keyInBase(ctx context.Context, a *store.Archive, plan *archive.ReadPlan, key string, keys registry.Keys, scratchDir string,
) (found *KeyValue, gone bool, err error) {
	base, err := fetchBase(ctx, a, plan, scratchDir)
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, base.Close()) }()
	db, err := snapshot.OpenDatabase(ctx, base, base.Size())
	if err == nil {
		err = db.Records(ctx, 0, int64(plan.Revision), func(r snapshot.Record, _ []byte) error {
			switch {
			case string(r.Key) != key:
			case r.Tombstone:
				gone = true
			default:
				gone = false
				found = new(decrypted{keys: keys}.decrypt(KeyValue{Key: key, Value: bytes.Clone(r.Value), CreateRevision: r.Created, ModRevision: r.Revision, Lease: r.Lease}))
			}
			return nil
		})
	}
	if err != nil {
		return nil, false, fmt.Errorf("read base: %w", err)
	}
	return found, gone, nil
}
