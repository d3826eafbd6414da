package backup

import (
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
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
	err := expected.Check(ctx, sources)
	if errors.As(err, new(backup.UnexpectedError)) {
		return cli.WithHint(err, "nothing was saved. Check that the kubeconfig or the addresses lead to the right etcd; to back up this one anyway: %s",
			rerun.Without("--cluster-uid", "--overwrite"))
	}
	return explainBackup(ctx, c, err)
}
