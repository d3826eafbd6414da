//go:build unix

package node

import "testing"

func TestATunnelThatFailsSaysWhy(t *testing.T) {
	t.Parallel()
	if _, err := Shell(Local).Dial(t.Context(), "echo not allowed >&2; exit 1"); err == nil || err.Error() != "not allowed" {
		t.Errorf("got %v", err)
	}
}
