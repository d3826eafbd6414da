//go:build !linux

package needs

import "testing"

// SmallDisk skips the test.
func SmallDisk(t testing.TB, _ string) string {
	t.Helper()
	Linux(t, "tmpfs as a small disk")
	return ""
}
