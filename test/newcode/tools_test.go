//go:build tools

package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestToolOnlyNewLinesCount(t *testing.T) {
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte("package a\n"+text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	runGit := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			if _, err := git(t.Context(), dir, strings.Fields(line)...); err != nil {
				t.Fatal(err)
			}
		}
	}
	const bad = "func _() { if x = f(); x {} }\n"
	long := "// " + strings.Repeat("x", maxColumns) + "\n"

	write("committed.go", bad)
	write("edited.go", bad)
	write("moved.go", long+long)
	write("deleted.go", "")
	runGit("init", "config user.name test", "config user.email test@example.com", "add .", "commit -m old", "tag base")
	if err := run(t.Context(), dir, "base"); err != nil {
		t.Errorf("the old code has findings:\n%v", err)
	}

	write("committed.go", bad+long)
	runGit("mv moved.go renamed.go", "rm deleted.go", "commit -am new")
	write("edited.go", long+bad)
	for _, name := range []string{"sub/untracked ü_test.go", "sub/testdata/skipped.go", "notes.txt"} {
		write(name, bad)
	}
	err := run(t.Context(), dir, "base")
	if err == nil {
		t.Fatal("the new code has no findings")
	}
	var places []string
	for line := range strings.Lines(err.Error()) {
		place, _, _ := strings.Cut(line, ": ")
		places = append(places, place)
	}
	if want := []string{"committed.go:3", "edited.go:2", "sub/untracked ü_test.go:2"}; !slices.Equal(places, want) {
		t.Errorf("want findings at %q, got:\n%v", want, err)
	}

	if err := run(t.Context(), dir, "0123abcd"); err == nil || !strings.HasSuffix(err.Error(), "git fetch --unshallow") {
		t.Errorf("a missing commit gives %v", err)
	}
}
