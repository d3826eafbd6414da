//go:build tools

package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestToolFindsWhatOnlyATestCalls(t *testing.T) {
	if _, err := os.ReadFile("tool/go.mod"); err != nil { // the test cache sees only the files that this process opens
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":             "module example.com/m\n",
		"cmd/m/main.go":      "package main\nimport \"example.com/m/pkg/a\"\nfunc main() { a.Used() }\n",
		"pkg/a/a.go":         "package a\nfunc Used() {}\nfunc Tested() {}\n",
		"pkg/a/a_test.go":    "package a\nfunc init() { Tested() }\n",
		"pkg/a/a_windows.go": "package a\nfunc OnWindows() {}\n",
		"pkg/b/b.go":         "package b\nfunc NotImported() {}\n",
	} {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	err := run(t.Context(), dir, "tool", map[string]string{"pkg/b": "a reason"})
	if err == nil || !strings.HasPrefix(err.Error(), "pkg/a/a.go:3: the program never reaches Tested") || strings.Contains(err.Error(), "\n") {
		t.Errorf("got %v", err)
	}
}
