package recover

import (
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// OpenFile sets File to the snapshot that Source names, and verifies it. The caller closes it, unless there is an error.
func (r *Request) OpenFile(ctx context.Context) error {
	file, err := source.ForNode(ctx, r.Source, r.Moment)
	if err != nil {
		return err
	}
	r.Progress.warnOf(file.File.Warnings)
	if file.File.Contents.Partial {
		_ = file.Close() // only read
		return ErrPartial
	}
	r.File = file
	return nil
}

// Send gives a node the request's file, or the archive's state if archive is not nil.
func (r Request) Send(ctx context.Context, to *Remote, archive *source.Plan) (*Review, error) {
	r.Progress.Step(fmt.Sprintf("sending the backup to %s, and checking it there", to.Member))
	if archive == nil {
		return sendFile(ctx, to, r.File)
	}
	var review *Review
	err := archive.WithBase(ctx, func() (err error) {
		review, err = sendArchive(ctx, to, archive.Archive, archive.ReadPlan)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := archive.RefuseDamage(review.Damage); err != nil { // only the node has put the snapshot together
		return nil, errors.Join(err, to.Discard(ctx))
	}
	return review, nil
}

// sendFile gives a node a snapshot from [source.ForNode].
func sendFile(ctx context.Context, to *Remote, from *source.Restorable) (*Review, error) {
	file, err := from.Open()
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	return to.Send(ctx, RemoteBackup{Snapshot: file, Size: from.File.Size, Revision: from.Revision})
}

// sendArchive gives a node the base and the changes of a plan. The node keeps nothing of a backup that broke off.
func sendArchive(ctx context.Context, to *Remote, from *store.Archive, p *archive.ReadPlan) (*Review, error) {
	base, err := from.ReadBase(ctx, p.Timeline.ID, p.Chain.Base)
	if err != nil {
		return nil, err
	}
	defer base.Close() //nolint:errcheck // reading it to its end has checked it
	changes := archive.ReadChain(ctx, from, p.Timeline.ID, p.Chain)
	info := p.Chain.Base.Info
	review, err := to.Send(ctx, RemoteBackup{
		Snapshot: base, Size: info.Size, Changes: changes.Next, Revision: int64(p.Revision), Voters: len(info.Identity.Members),
	})
	return review, errors.Join(err, changes.Close())
}
