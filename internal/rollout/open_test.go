package rollout

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/nodeprogram"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

func TestOpenWhileAnAPIServerRestarts(t *testing.T) {
	for _, c := range []struct {
		failure, want error
		lasts         time.Duration
	}{
		{tunnel.ErrUnreachable, nil, time.Minute},
		{tunnel.ErrUnreachable, tunnel.ErrUnreachable, time.Hour},
		{fs.ErrPermission, fs.ErrPermission, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			shell := func(_ context.Context, _ string, request io.Reader, answer io.Writer) (err error) {
				if time.Since(began) < c.lasts {
					return c.failure
				}
				if request != nil {
					_, err = io.WriteString(answer, "{}")
				}
				return err
			}
			if _, err := Open(t.Context(), map[string]nodeprogram.Shell{"node0": shell}, &nodeprogram.Program{}, func(string) {}); !errors.Is(err, c.want) {
				t.Errorf("%v for %s: got %v, want %v", c.failure, c.lasts, err, c.want)
			}
		})
	}
}
