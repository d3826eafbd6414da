//go:build slow

package mutants

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestMutantsAreSeen runs the property test on each mutant, with seeds that pass without it.
func TestMutantsAreSeen(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mutants {
		t.Run(m.name, func(t *testing.T) {
			out, err := propertyTest(t, root, overlay(t, root, m))
			if err == nil {
				t.Fatal("the property test passes all the same")
			}
			if !strings.Contains(out, "--- FAIL: TestRandomWork") || strings.Contains(out, "panic:") {
				t.Fatalf("the property test did not see it, but broke: %v\n%s", err, out)
			}
		})
	}
}

func propertyTest(t *testing.T, root, overlay string) (string, error) {
	t.Helper()
	c := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-failfast", "-overlay", overlay, "-run", "TestRandomWork", "./test/property")
	c.Dir, c.WaitDelay = root, time.Second
	c.Env = append(os.Environ(), "SEED=1", "SEEDS=6")
	out, err := c.CombinedOutput()
	return string(out), err
}

// overlay returns a file for go's -overlay that replaces the source file by the mutant.
func overlay(t *testing.T, root string, m mutant) string {
	t.Helper()
	path := filepath.Join(root, filepath.FromSlash(m.file))
	dir := t.TempDir()
	mutated, list := filepath.Join(dir, "mutant.go"), filepath.Join(dir, "overlay.json")
	b, err := json.Marshal(map[string]map[string]string{"Replace": {path: mutated}})
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{mutated: m.apply(t, path), list: b} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return list
}
