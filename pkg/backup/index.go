package backup

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// index adds the keys of an uploaded segment to the index.
func (u *uploader) index(ctx context.Context, timeline store.TimelineID, keys segment.IndexPart) {
	if u.indexer == nil {
		u.indexer = u.archive.NewIndexer(timeline, u.identity)
	}
	u.tryIndex(ctx, func(ctx context.Context) error { return u.indexer.Add(ctx, keys) })
}

// endIndex stores the index of the last segments.
func (u *uploader) endIndex(ctx context.Context) {
	if u.indexer != nil {
		u.tryIndex(ctx, u.indexer.Flush)
	}
}

// tryIndex gives an index one short try, because no change may wait for it. It goes on for that long after ctx has ended.
func (u *uploader) tryIndex(ctx context.Context, put func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deadline.Scale(ctx, callTimeout))
	defer cancel()
	if err := put(ctx); err != nil {
		u.notify(Notice{Warning: warning.Advisory(warning.Detour, "an index was not stored, so history is slower for that time; no change is lost: %s", err.Error())})
	}
}
