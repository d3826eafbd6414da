package deadline

import (
	"context"
	"time"
)

// This part of the package has the clock that dates backups. A context carries it, so that a test of a whole command can let days pass.

type clockKey struct{}

// ShiftClock returns a context whose clock is ahead of the machine's by offset, which may be negative.
func ShiftClock(ctx context.Context, offset time.Duration) context.Context {
	return context.WithValue(ctx, clockKey{}, offset)
}

// ClockOf returns the clock of a context.
func ClockOf(ctx context.Context) func() time.Time {
	offset, _ := ctx.Value(clockKey{}).(time.Duration)
	return func() time.Time { return time.Now().Add(offset) }
}
