package backup

import (
	"bytes"
	"context"
	"os"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// clusterUIDs returns the UIDs of the namespaces kube-system in a plain snapshot file, or the one in the header of an encrypted
// file. It leaves out an encrypted namespace.
func clusterUIDs(ctx context.Context, path string) (uids []string, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	if uid := ClusterOfAgeFile(file); uid != "" {
		return []string{uid}, nil
	}
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	db, err := snapshot.OpenDatabase(ctx, file, info.Size())
	if err != nil {
		return nil, err
	}
	err = db.Records(ctx, 0, db.Revision, func(r snapshot.Record, _ []byte) error {
		if !bytes.HasSuffix(r.Key, []byte("/namespaces/kube-system")) {
			return nil
		}
		if object, err := registry.Metadata(r.Value); err == nil && object.UID != "" {
			uids = append(uids, string(object.UID))
		}
		return nil
	})
	return uids, err
}
