package recover

import (
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// SendFile gives a node a snapshot from [source.ForNode].
func SendFile(ctx context.Context, to *Remote, from *source.Restorable) (*Review, error) {
	file, err := from.Open()
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	return to.Send(ctx, RemoteBackup{Snapshot: file, Size: from.File.Size, Revision: from.Revision})
}

// SendArchive gives a node the base and the changes of a plan. The node keeps nothing of a backup that broke off.
func SendArchive(ctx context.Context, to *Remote, from *store.Archive, p *restore.ArchivePlan) (*Review, error) {
	base, err := from.ReadBase(ctx, p.Timeline.ID, p.Chain.Base)
	if err != nil {
		return nil, err
	}
	defer base.Close() //nolint:errcheck // reading it to its end has checked it
	changes := restore.ReadChain(ctx, from, p.Timeline.ID, p.Chain)
	info := p.Chain.Base.Info
	review, err := to.Send(ctx, RemoteBackup{
		Snapshot: base, Size: info.Size, Changes: changes.Next, Revision: int64(p.Revision), Voters: len(info.Identity.Members),
	})
	return review, errors.Join(err, changes.Close())
}
