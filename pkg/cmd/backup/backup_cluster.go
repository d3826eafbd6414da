package backup

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// checkClusterUID refuses an etcd that is not known to be the one of --cluster-uid.
func (o *Options) checkClusterUID(ctx context.Context, c *connect.Cluster, sources []etcd.Source) error {
	if o.uid == "" {
		return nil
	}
	expected := backup.Expected{UID: o.uid, IsMain: len(o.URLs) > 0 || c.Name == "main", ToArchive: o.toArchive(), From: o.from}
	if c.Kubernetes != nil {
		expected.FromAPI, _ = c.Kubernetes.UID(ctx) // without it, etcd has to show the UID
	}
	if o.toArchive() && o.archiveEtcd != "" {
		expected.IsMain = o.archiveEtcd == "main"
	}
	return explainBackup(ctx, c, expected.Check(ctx, sources))
}
