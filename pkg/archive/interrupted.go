package archive

import (
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// usualDoubt is how long a connected writer may go without an answer from etcd.
const usualDoubt = 12 * time.Second

// Interruption is a time in which a writer heard nothing from etcd. It has dated all changes of that time by its end.
type Interruption struct{ From, Until time.Time }

// InterruptionAt returns the interruption in which the time that the plan was made for lies. The plan's revision is then that of
// its beginning. It reports false if there is none, or if the next change can't be read.
func (p *ReadPlan) InterruptionAt(ctx context.Context, a *store.Archive, at time.Time) (Interruption, bool) {
	if len(p.Rest) == 0 {
		return Interruption{}, false
	}
	r, err := a.OpenSegment(ctx, p.Timeline.ID, p.Rest[0])
	if err != nil {
		return Interruption{}, false
	}
	defer r.Close() //nolint:errcheck // only read
	for record, err := r.Next(); err == nil; record, err = r.Next() {
		if next, ok := record.(segment.Change); ok && next.Revision > p.Revision {
			long := !next.Lower.IsZero() && next.Upper.Sub(next.Lower) > usualDoubt
			return Interruption{next.Lower, next.Upper}, long && next.Lower.Before(at) && at.Before(next.Upper)
		}
	}
	return Interruption{}, false
}
