package promises

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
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
		{"gone", "a", false, "changelog:\nc", "a\nc\n"},
		{"renamed, updated", "a b", true, "changelog:\nc", "a\nb\nc\n"},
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

func read(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return content
}
