// Package clock has the clock that dates backups. A context carries it, so that a test of a whole command can let days pass.
package clock

import (
	"context"
	"time"
)

type key struct{}

// Shift returns a context whose clock is ahead of the machine's by offset, which may be negative.
func Shift(ctx context.Context, offset time.Duration) context.Context {
	return context.WithValue(ctx, key{}, offset)
}

// Of returns the clock of a context.
func Of(ctx context.Context) func() time.Time {
	offset, _ := ctx.Value(key{}).(time.Duration)
	return func() time.Time { return time.Now().Add(offset) }
}
