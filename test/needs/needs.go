// Package needs skips a test if this machine lacks what it needs. The last lines of make test show the reason.
package needs

import (
	"os/exec"
	"runtime"
	"testing"
)

// Linux skips the test on other systems. what is the part of Linux that it uses.
func Linux(t testing.TB, what string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux: " + what)
	}
}

// Unix skips the test on Windows. what is the part of Unix that it uses.
func Unix(t testing.TB, what string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix: " + what)
	}
}

// Programs skips the test if one of the programs is not in $PATH.
func Programs(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skip(name + " is not installed")
		}
	}
}
