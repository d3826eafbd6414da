package backup

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// origin is where a session gets its bases and changes: from etcd, or through the API server. All that follows is the same for both.
type origin interface {
	identify(ctx context.Context) (identity, error)
	// chooseTip is the session's picker.
	chooseTip(ctx context.Context, tips []*tip, current *tip) (*tip, error)
	// resume sets the timeline, and the point at which the changes begin. The session has its tip.
	resume(ctx context.Context) error
	capture(ctx context.Context, take func(segment.Record) error) error
	storeBase(ctx context.Context) (*BaseNotice, error)
}

func originOf(s *session) origin {
	if s.options.Recorder != nil {
		return apiOrigin{s}
	}
	return etcdOrigin{s}
}

// Head returns the present revision of what is backed up.
func (o ArchiveOptions) Head(ctx context.Context) (segment.Revision, error) {
	if o.Recorder != nil {
		return o.Recorder.Head(ctx)
	}
	head, _, err := Head(ctx, o.Sources, max(o.Snapshot.Timeout, deadline.Scale(ctx, callTimeout)))
	return head, err
}

// etcdOrigin reads the members in ArchiveOptions.Sources.
type etcdOrigin struct{ *session }

func (s etcdOrigin) identify(ctx context.Context) (identity, error) { return identify(ctx, s.options) }

func (s etcdOrigin) chooseTip(ctx context.Context, tips []*tip, current *tip) (*tip, error) {
	return s.pick(ctx, tips, current)
}

func (s etcdOrigin) capture(ctx context.Context, take func(segment.Record) error) error {
	options := s.captureOptions(ctx, s.options.Flush, s.captureEvent)
	options.Hashes, options.Now = true, s.options.Now
	return Capture(ctx, s.point, options, take)
}

func (s etcdOrigin) storeBase(ctx context.Context) (*BaseNotice, error) { return s.base().take(ctx) }
