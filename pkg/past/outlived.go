package past

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// This part of the package finds the objects of a backup that the running etcd has not lost.

// OutlivedKeys returns those of the keys whose object in a backup, at a revision, is still in the running etcd, and is not being deleted.
func OutlivedKeys(ctx context.Context, backup, running Source, revision int64, keys []string) (same []string, err error) {
	wanted := make([]Version, len(keys))
	for i, key := range keys {
		wanted[i] = Version{Key: key, Revision: revision}
	}
	before, err := GetAll(ctx, backup, wanted)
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
		intact := exists && (object == nil || object.DeletionTimestamp == nil)
		if intact && before[i] != nil && SameObject(*before[i], kv) {
			same = append(same, key)
		}
	}
	return same, nil
}
