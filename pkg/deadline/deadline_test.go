package deadline_test

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

func TestScale(t *testing.T) {
	const usual = 2 * time.Second
	if got := deadline.Scale(t.Context(), usual); got != usual {
		t.Errorf("without a timeout: got %s, want %s", got, usual)
	}
	for timeout, want := range map[time.Duration]time.Duration{
		-time.Second:     usual,
		time.Second:      usual,
		deadline.Default: usual,
		7 * time.Second:  2800 * time.Millisecond,
		30 * time.Second: 12 * time.Second,
		math.MaxInt64:    576 * time.Minute,
	} {
		ctx := context.WithoutCancel(deadline.With(t.Context(), timeout)) // as for a call that cleans up
		if got := deadline.Scale(ctx, usual); got != want {
			t.Errorf("with %s: got %s, want %s", timeout, got, want)
		}
	}
}
