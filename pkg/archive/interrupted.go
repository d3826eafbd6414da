package archive

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// usualDoubt is how long a connected writer may go without an answer from etcd.
const usualDoubt = 12 * time.Second

// Interruption is a time in which a writer heard nothing from etcd. It has dated all changes of that time by its end.
type Interruption struct{ From, Until time.Time }

// InterruptionAt returns the interruption in which the time that the plan was made for lies, or nil if there is none. The plan's
// revision is then that of its beginning.
func (p *ReadPlan) InterruptionAt(ctx context.Context, a *store.Archive, at time.Time) (*Interruption, error) {
	if len(p.Rest) == 0 {
		return nil, nil
	}
	r, err := a.OpenSegment(ctx, p.Timeline.ID, p.Rest[0])
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	for {
		record, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		if next, ok := record.(segment.Change); ok && next.Revision > p.Revision {
			long := !next.Lower.IsZero() && next.Upper.Sub(next.Lower) > usualDoubt
			if long && next.Lower.Before(at) && at.Before(next.Upper) {
				return &Interruption{next.Lower, next.Upper}, nil
			}
			return nil, nil
		}
	}
}
