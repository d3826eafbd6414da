// Package outlived finds the objects of a backup that the running etcd has not lost.
package outlived

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Keys returns those of the keys whose object in a backup, at a revision, is still in the running etcd, and is not being deleted.
func Keys(ctx context.Context, backup, running past.Source, revision int64, keys []string) (same []string, err error) {
	wanted := make([]past.Version, len(keys))
	for i, key := range keys {
		wanted[i] = past.Version{Key: key, Revision: revision}
	}
	before, err := past.GetAll(ctx, backup, wanted)
	if err != nil {
		return nil, err
	}
	now, err := running.Newest(ctx, keys)
	if err != nil {
		return nil, err
	}
	for i, key := range keys {
		kv, exists := now[key]
		object, _ := registry.Metadata(kv.Value) // nil if it is encrypted
		if exists && before[i] != nil && before[i].CreateRevision == kv.CreateRevision && (object == nil || object.DeletionTimestamp == nil) {
			same = append(same, key)
		}
	}
	return same, nil
}
