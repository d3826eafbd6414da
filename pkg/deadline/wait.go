package deadline

import (
	"context"
	"time"
)

// This part of the package has the pause that a context ends, and the limit for a silent command. To poll a condition, use
// k8s.io/apimachinery/pkg/util/wait.

// Sleep waits for d, or until ctx ends. It returns ctx's error, even if d has passed too.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
