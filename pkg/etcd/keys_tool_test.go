//go:build tools

package etcd_test

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

func TestToolKeysThroughEtcdctl(t *testing.T) {
	t.Parallel()
	dir, err := binaries.Ensure(t.Context(), t.Output(), binaries.Etcd37)
	if err != nil {
		t.Fatal(err)
	}
	checkKeys(t, func(c *etcdtest.Cluster) etcd.Keys {
		return etcd.Etcdctl(func(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error {
			var stderr strings.Builder
			run := exec.CommandContext(ctx, filepath.Join(dir, "etcdctl"), append([]string{"--endpoints", c.Members[0].ClientURL}, args...)...)
			run.Env, run.Stdin, run.Stdout, run.Stderr = []string{}, stdin, stdout, &stderr
			if err := run.Run(); err != nil {
				return fmt.Errorf("%w: %s", err, &stderr)
			}
			return nil
		})
	})
}
