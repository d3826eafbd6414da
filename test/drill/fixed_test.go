//go:build linux && drills

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fixedSeeds are the drills of CI. They run side by side, and together may take three minutes.
const fixedSeeds = "1000,1008,1013,1018,1030"

func TestFixedSeeds(t *testing.T) {
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", dir, ".", "../../cmd/kubectl-etcd").CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	out, err := exec.CommandContext(t.Context(), filepath.Join(dir, "drill"), "-program", filepath.Join(dir, "kubectl-etcd"), "-seed", fixedSeeds).CombinedOutput()
	if t.Logf("\n%s", out); err != nil {
		t.Error(err)
	}
	t.Run("etcd 3.5.12", func(t *testing.T) {
		if strings.Contains(string(out), notServed) {
			t.Skip(notServed)
		}
	})
}
