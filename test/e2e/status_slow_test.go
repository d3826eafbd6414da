//go:build e2e

package e2e

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// TestSlowEtcdctl replaces etcdctl in the pod of a healthy member with a program that never ends.
func TestSlowEtcdctl(t *testing.T) {
	pause, err := binaries.Ensure(t.Context(), io.Discard, binaries.Pause)
	if err != nil {
		t.Fatal(err)
	}
	n := node(t, "node2")
	defer stop(t, cluster.Etcd, n) // the next container has the image's files again
	copyFile(t, filepath.Join(pause, "pause"), n.Path("/var/lib/etcd/pause"))
	shell(t, n, "mv /var/lib/etcd/pause /proc/$(pgrep -x etcd)/root/usr/local/bin/etcdctl")

	const slow = "etcdctl in its pod is too slow"
	for _, line := range []string{"status", "health --sample 0"} {
		got := run(t, strings.Fields(line+" --timeout 10s --fail-on warning")...)
		got.wantExit(t, 3)
		wantWords(t, got.stdout, slow, "status --on-node")
		if text := unwrapped(got.stdout); strings.Contains(text, "is down") || strings.Contains(text, "member replace") {
			t.Errorf("%s takes the member for lost:\n%s", line, got.stdout)
		}
		t.Log(got.stdout)
	}
	refused := run(t, "member", "replace", "node2", "--dry-run", "--timeout", "10s")
	refused.wantExit(t, 1)
	wantWords(t, refused.stdout+refused.stderr, "it is not lost", slow)
}
