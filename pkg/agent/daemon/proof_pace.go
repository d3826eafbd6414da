package daemon

import (
	"context"
	"io"

	"golang.org/x/time/rate"
)

// pace spreads reads over time, so that a proof takes little from etcd on the same node.
type pace func(bytes int) error

func newPace(ctx context.Context, bytesPerSecond int) pace {
	const burst = 4 << 20
	limiter := rate.NewLimiter(rate.Limit(bytesPerSecond), burst)
	return func(bytes int) error { return limiter.WaitN(ctx, min(bytes, burst)) }
}

type slowStream struct {
	wait pace
	r    io.Reader
}

func (s slowStream) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if err == nil {
		err = s.wait(n)
	}
	return n, err
}
