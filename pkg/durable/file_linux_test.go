package durable

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// TestFullDisk writes to /dev/full, which always reports ENOSPC.
func TestFullDisk(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	file := &File{path: "/backups/s.db", file: full}
	if _, err := file.Write([]byte("x")); !errors.Is(err, syscall.ENOSPC) || err.Error() != "/backups/s.db: no space left on device" {
		t.Errorf("Write = %v, want the file's name and ENOSPC", err)
	}
}

func TestUnfinishedFileHasNoName(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "f")
	probe, err := Unnamed(path)
	if err != nil {
		t.Skipf("this file system has no files without a name: %v", err)
	}
	defer probe.Close()
	file, err := Create(path, false)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Discard()
	write(t, file, "secret")
	if left := contents(t, dir); len(left) > 0 {
		t.Errorf("a kill would leave %v", left)
	}
	if content, err := os.ReadFile(file.Temp()); string(content) != "secret" {
		t.Errorf("read back %q, %v", content, err)
	}
}
