//go:build tools

package serve_test

import (
	"os/exec"
	"testing"
)

// TestToolShells needs bash, and also tests the other shells that are installed.
func TestToolShells(t *testing.T) {
	shells := []string{"bash"}
	for _, shell := range []string{"zsh", "fish"} {
		if _, err := exec.LookPath(shell); err != nil {
			t.Logf("%s is not installed", shell)
			continue
		}
		shells = append(shells, shell)
	}
	testShells(t, shells...)
}
