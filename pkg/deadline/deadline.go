// Package deadline derives the limits of short remote calls from --timeout. The root command puts the flag's value on
// the context, and each call says how long it may take with the default value:
//
//	ctx, cancel := context.WithTimeout(ctx, Scale(ctx, 2*time.Second))
//
// Code that has the timeout in its options uses that instead.
package deadline

import (
	"context"
	"time"
)

// Default is the default of --timeout.
const Default = 5 * time.Second

// longest is the timeout above which limits stop growing, so that they can't overflow.
const longest = 24 * time.Hour

type key struct{}

// With returns a context that carries the user's timeout. It sets no deadline.
func With(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, key{}, timeout)
}

// Timeout returns the timeout that ctx carries, or 0.
func Timeout(ctx context.Context) time.Duration {
	timeout, _ := ctx.Value(key{}).(time.Duration)
	return timeout
}

// Scale is [ScaleTo] for the timeout that ctx carries.
func Scale(ctx context.Context, usual time.Duration) time.Duration {
	return ScaleTo(Timeout(ctx), usual)
}

// ScaleTo returns usual, multiplied by how much longer timeout is than [Default]. It never returns less than usual: a
// user who wants a quick answer about a dead member must not weaken the checks before a change.
func ScaleTo(timeout, usual time.Duration) time.Duration {
	if timeout <= Default {
		return usual
	}
	return time.Duration(float64(usual) * float64(min(timeout, longest)) / float64(Default)).Round(time.Millisecond)
}
