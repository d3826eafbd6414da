// Package needs says what a test needs. A test is skipped only on another operating system, or by -short. One that needs root
// or a program has the build tag tools and a name that begins with TestTool, and fails without them.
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

// Time skips the test with -short. why is what makes it slow.
func Time(t testing.TB, why string) {
	t.Helper()
	if testing.Short() {
		t.Skip("not with -short: " + why)
	}
}

// Etcd skips the test with -short. Package etcdtest calls it, so it is only for tests that start an etcd as a process.
func Etcd(t testing.TB) {
	t.Helper()
	Time(t, "it starts etcd")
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
