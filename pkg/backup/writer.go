package backup

import (
	"context"
	"fmt"
	"io"

	"golang.org/x/time/rate"
)

// marked adds ErrWrite to a writer's errors, because no other member could fix them.
type marked struct{ io.Writer }

func (m marked) Write(p []byte) (int, error) {
	n, err := m.Writer.Write(p)
	if err != nil {
		return n, fmt.Errorf("%w: %w", ErrWrite, err)
	}
	return n, nil
}

// cancelableWriter is a writer whose Write returns when its context ends, even if the reader at the
// other end of a pipe has stopped: such a write can't be interrupted. Its goroutine is left behind
// and ends with the process.
type cancelableWriter struct {
	w     io.Writer
	ctx   context.Context
	begun bool // something was written, or may have been
}

// withContext sets the context and returns o.
func (o *cancelableWriter) withContext(ctx context.Context) io.Writer {
	o.ctx = ctx
	return o
}

type written struct {
	n   int
	err error
}

func (o *cancelableWriter) Write(p []byte) (int, error) {
	o.begun = true
	done := make(chan written, 1)
	go func() {
		n, err := o.w.Write(p)
		done <- written{n, err}
	}()
	select {
	case result := <-done:
		return result.n, result.err
	case <-o.ctx.Done():
		return 0, context.Cause(o.ctx)
	}
}

// throttled writes at a limited rate.
type throttled struct {
	ctx     context.Context
	w       io.Writer
	limiter *rate.Limiter // nil means no limit
}

func limiter(perSecond int64) *rate.Limiter {
	if perSecond <= 0 {
		return nil
	}
	return rate.NewLimiter(rate.Limit(perSecond), int(min(perSecond, 1<<20)))
}

func (l *throttled) Write(p []byte) (written int, err error) {
	for len(p) > 0 {
		part := p
		if l.limiter != nil {
			part = p[:min(len(p), l.limiter.Burst())]
			if err := l.limiter.WaitN(l.ctx, len(part)); err != nil {
				return written, err
			}
		}
		n, err := l.w.Write(part)
		written += n
		if err != nil {
			return written, err
		}
		p = p[n:]
	}
	return written, nil
}
