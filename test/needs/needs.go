// Package needs says what a test needs. A test is skipped only on another operating system. One that needs root or a
// program has the build tag tools and a name that begins with TestTool, and fails without them.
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

// Programs fails the test if one of the programs is not in $PATH.
func Programs(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Fatal(name + " is not installed")
		}
	}
}
