package etcd

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

func TestASilentEtcdctlIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := NewEtcdctl(func(ctx context.Context, _ io.Reader, _ io.Writer, _ ...string) error {
			<-ctx.Done()
			return ctx.Err()
		})
		if _, _, err := silent.Bounds(t.Context()); !errors.Is(err, deadline.ErrSilent) || strings.Contains(err.Error(), "not known") {
			t.Errorf("a read: %v", err)
		}
		if err := silent.Remove(t.Context(), "k", 1); !errors.Is(err, deadline.ErrSilent) || !strings.Contains(err.Error(), "not known") {
			t.Errorf("a write: %v", err)
		}
	})
}
