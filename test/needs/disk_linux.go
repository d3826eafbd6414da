package needs

import (
	"syscall"
	"testing"
)

// SmallDisk returns an empty folder on a disk of its own, which is removed when the test ends. size is like "48m". It is for
// tests with the tag tools: only root may mount, and in most containers not even root.
func SmallDisk(t testing.TB, size string) string {
	t.Helper()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Fatalf("mount a small disk, which only root can: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount the small disk: %v", err)
		}
	})
	return dir
}
