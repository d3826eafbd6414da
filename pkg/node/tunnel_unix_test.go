//go:build unix

package node

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestATunnelThatFailsSaysWhy(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits for a process")
	if _, err := Shell(Local).Dial(t.Context(), "echo not allowed >&2; exit 1"); err == nil || err.Error() != "not allowed" {
		t.Errorf("got %v", err)
	}
}
