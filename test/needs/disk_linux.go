package needs

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"
)

// SmallDisk returns an empty folder on a disk of its own, which is removed when the test ends. size is like "48m". It skips
// the test if this process may not mount, which is also true of root in most containers.
func SmallDisk(t testing.TB, size string) string {
	t.Helper()
	dir := t.TempDir()
	switch err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); {
	case errors.Is(err, fs.ErrPermission):
		t.Skip("only root can mount a small disk")
	case err != nil:
		t.Fatalf("mount a small disk: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount the small disk: %v", err)
		}
	})
	return dir
}
