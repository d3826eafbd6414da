package promises

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "add what is new to the lists in testdata")

// failures collects what a test would have reported.
type failures struct {
	testing.TB
	text string
}

func (f *failures) Errorf(format string, args ...any) { f.text += fmt.Sprintf(format, args...) }

func TestListsOnlyGrow(t *testing.T) {
	for _, test := range []struct {
		name, today    string
		update         bool
		failure, after string
	}{
		{"same", "c a a", false, "", "a\nc\n"},
		{"new", "a b c", false, "-update\nb", "a\nc\n"},
		{"new, updated", "a b b c", true, "", "a\nb\nc\n"},
		{"gone", "a", false, "deprecated:\nc", "a\nc\n"},
		{"renamed, updated", "a b", true, "deprecated:\nc", "a\nb\nc\n"},
	} {
		file := filepath.Join(t.TempDir(), "list.txt")
		if err := os.WriteFile(file, []byte("a\nc\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		got := &failures{TB: t}
		Keep(got, file, strings.Fields(test.today), test.update)
		if !strings.HasSuffix(got.text, test.failure) || test.failure == "" && got.text != "" {
			t.Errorf("%s: reported %q, want %q at its end", test.name, got.text, test.failure)
		}
		if after := read(t, file); string(after) != test.after {
			t.Errorf("%s: the list is %q, want %q", test.name, after, test.after)
		}
	}
}

// Today's lists are compared with the program, so they must have every line of the releases'.
func TestReleasedLists(t *testing.T) {
	files, err := filepath.Glob("testdata/*/lists/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("the releases' lists are %v: %v", files, err)
	}
	packageName := regexp.MustCompile(`\w+\.Err`) // an error under internal may move
	lines := func(file string) []string {
		return strings.Split(packageName.ReplaceAllString(string(read(t, file)), "Err"), "\n")
	}
	for _, file := range files {
		list := filepath.Join("testdata", filepath.Base(file))
		if gone := without(lines(file), lines(list)); len(gone) > 0 {
			t.Errorf("%s has lost lines of %s:\n%s", list, file, strings.Join(gone, "\n"))
		}
	}
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return content
}
