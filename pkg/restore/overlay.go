package restore

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Replay takes the overlay of a base to a revision, as [Advance] does with its file. It may read changes beyond the
// revision. changes is nil if there are none.
func Replay(ctx context.Context, over *snapshot.Overlay, revision int64, changes Changes) (*Moment, error) {
	next, stop := orNone(changes).Ahead()
	defer stop()
	return replay(ctx, over, over.Size(), revision, LeaveRoom(next, over.Dir()))
}

// Fetch is [FetchBase] and [Advance] for a result that need not exist as a snapshot: file gets only the base, and the
// changes are laid over it. The caller closes the Overlay of the result's File. onChanges is called before they are read.
func Fetch(ctx context.Context, a *store.Archive, p *archive.ReadPlan, file *os.File, onChanges func()) (*Advanced, error) {
	b, dir := p.Chain.Base, filepath.Dir(file.Name())
	voters := len(b.Info.Identity.Members)
	if len(p.Chain.Segments) == 0 && p.Revision == b.Info.Last {
		base, err := FetchBase(ctx, a, p.Timeline.ID, b, file)
		if err != nil {
			return nil, err
		}
		return Advance(ctx, base, 0, nil, voters)
	}
	result, over := &Advanced{}, snapshot.NewOverlay(file, b.Info.Size, dir)
	err := fetchBase(ctx, a, p.Timeline.ID, b, file, func(ctx context.Context) (err error) {
		onChanges()
		reading := archive.ReadChain(ctx, a, p.Timeline.ID, p.Chain)
		result.Moment, err = Replay(ctx, over, int64(p.Revision), reading.Next)
		if err := errors.Join(err, reading.Close()); err != nil {
			return err
		}
		return result.verify(ctx, voters, func(asked []snapshot.HashRange) (*snapshot.File, error) {
			return snapshot.OpenOverlay(ctx, over, asked...)
		})
	})
	if err != nil {
		return nil, errors.Join(err, over.Close())
	}
	return result, nil
}
