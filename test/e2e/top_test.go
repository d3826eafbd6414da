//go:build e2e

package e2e

import "testing"

// TestTopNeedsNothing needs a cluster because it reads through the etcdctl in a member's pod.
func TestTopNeedsNothing(t *testing.T) {
	got := run(t, "top", "--limit", "0", "--timeout", "30s")
	got.wantExit(t, 0)
	got.wantStdout(t, "live data", "free pages", "clusterroles", "leases")
}
