//go:build e2e

package e2e

import (
	"os/exec"
	"strings"
	"testing"
)

// TestNodesAreFenced: what the plugin sends to a node's address must not leave this machine.
func TestNodesAreFenced(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "ip", "route", "show", "match", shared.Nodes()[0].IP).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "unreachable") {
		t.Errorf("the routes to a node: %s, %v", out, err)
	}
}
