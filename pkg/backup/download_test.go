package backup

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestASlowDownloadStopsBeforeTheQuota(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Quota: 48 << 20})
	cluster.Fill(100, 100<<10)
	line, sources := overLine(cluster)
	line.Pace(64 << 10)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	var writing sync.WaitGroup
	defer writing.Wait()
	defer cancel()
	writer := cluster.Open(0).Raw()
	writing.Go(func() {
		for deadline.Sleep(ctx, 250*time.Millisecond) == nil {
			_, _ = writer.Put(ctx, "large", strings.Repeat("x", 1<<20)) // it fails at the quota
		}
	})
	_, _, stopped := Download{Client: sources[0].Client, Silence: time.Minute}.Open(ctx, 10<<20, t.TempDir())
	if !errors.Is(stopped, ErrQuota) || errors.Is(stopped, context.Canceled) {
		t.Errorf("got %v, want ErrQuota", stopped)
	}
}
