package main

import (
	"os"
	"path/filepath"
	"testing"
)

// TestFindProgram tries the names that go build writes on Windows. A file that is not executable takes the
// same way on other systems as one without .exe does there.
func TestFindProgram(t *testing.T) {
	for _, c := range []struct {
		file   string
		mode   os.FileMode
		copied bool
	}{{"kubectl-etcd.exe", 0o700, false}, {"kubectl-etcd", 0o600, true}} {
		bin, dir := t.TempDir(), t.TempDir()
		if err := os.WriteFile(filepath.Join(bin, c.file), []byte("program"), c.mode); err != nil {
			t.Fatal(err)
		}
		want := filepath.Join(bin, "kubectl-etcd.exe")
		if c.copied {
			want = filepath.Join(dir, "kubectl-etcd.exe")
		}
		found, err := findProgram(filepath.Join(bin, "kubectl-etcd"), dir)
		if err != nil || found != want {
			t.Fatalf("%s: got %s, %v, want %s", c.file, found, err, want)
		}
		if data, err := os.ReadFile(found); err != nil || string(data) != "program" {
			t.Errorf("%s contains %q, %v", found, data, err)
		}
	}
}
