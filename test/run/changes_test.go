//go:build tools

package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The test has the tag tools, because it needs git.
func TestToolChangedFiles(t *testing.T) {
	dir := t.TempDir()
	git := func(date string, args ...string) {
		t.Helper()
		cmd := exec.Command("git", append([]string{"-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_COMMITTER_DATE="+date)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %q: %v: %s", args, err, out)
		}
	}
	write := func(file string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, file), []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	commit := func(file, hour string) {
		t.Helper()
		write(file)
		git("", "add", "--all")
		git("2026-01-01T"+hour+":00:00Z", "commit", "--quiet", "--message", file)
	}
	want := func(situation, base, files string) {
		t.Helper()
		got, err := repository(dir).changedFiles(base, io.Discard)
		if slices.Sort(got); err != nil || strings.Join(got, ",") != files {
			t.Errorf("%s: %q, %v, want %s", situation, got, err, files)
		}
	}
	git("", "init", "--quiet")
	commit("a", "01")
	want("a short history", "", "a")
	commit("b", "10")
	commit("c d", "12")
	want("no base", "", "b,c d")
	want("a base", "HEAD~1", "c d")
	want("a base that the checkout lacks", strings.Repeat("0", 40), "b,c d")
	git("", "update-ref", "refs/remotes/origin/main", "HEAD")
	want("a fresh clone", "", "b,c d")
	git("", "mv", "a", "e")
	commit("f", "13")
	write("g")
	want("ahead of origin, with a moved file and a new one", "", "a,e,f,g")
}
