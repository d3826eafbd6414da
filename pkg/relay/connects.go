package relay

import (
	"context"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// connectEvery is the time between the starts of two connections of a series.
const connectEvery = 10 * time.Millisecond

// Connects opens count TCP connections to address, and returns how long each took: one network round trip. The
// connections overlap, so that a distant address takes hardly longer than a near one. It sends no data, and stops at the
// first error.
func Connects(ctx context.Context, address string, count int) ([]time.Duration, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var (
		all  = make([]time.Duration, max(count, 0))
		open sync.WaitGroup
	)
	for i := range all {
		open.Go(func() {
			conn, took, err := connect(ctx, address)
			if err != nil {
				fail(err)
				return
			}
			all[i] = handshakeTime(conn, took)
			_ = conn.Close() // nothing was sent
		})
		if deadline.Sleep(ctx, connectEvery) != nil {
			break
		}
	}
	open.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return all, nil
}
