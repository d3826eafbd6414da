package relay

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

func TestReadingFromASilentHelperEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := helper{options: HelperOptions{Exec: func(ctx context.Context, _, _, _ string, _ []string, _ io.Writer) error {
			<-ctx.Done()
			return context.Cause(ctx)
		}}}
		if _, err := h.read(t.Context(), &instance{}, "ca"); !errors.Is(err, deadline.ErrSilent) {
			t.Error(err)
		}
	})
}
