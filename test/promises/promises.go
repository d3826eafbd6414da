// Package promises tests that what a release offered keeps working: its command line, its output for programs, and
// what it has stored. README.md says how the test data was made.
package promises

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
)

// Keep compares what the program offers today with the list in a file, which may only grow. A line that the program
// no longer offers fails the test. So does a new line, unless update is set: then it is added to the file.
func Keep(t testing.TB, file string, today []string, update bool) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil && (!update || !errors.Is(err, fs.ErrNotExist)) {
		t.Fatal(err)
	}
	recorded := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })
	if gone := without(recorded, today); len(gone) > 0 {
		t.Errorf("users rely on these lines of %s; bring them back, or else delete them there, with a step in the changelog:\n%s", file, strings.Join(gone, "\n"))
	}
	added := without(today, recorded)
	if len(added) == 0 {
		return
	}
	if !update {
		t.Errorf("%s lacks these lines; to promise them, run: go test ./pkg/cmd/... ./test/promises -run Promised -update\n%s",
			file, strings.Join(added, "\n"))
		return
	}
	all := slices.Sorted(slices.Values(append(recorded, added...)))
	if err := os.WriteFile(file, []byte(strings.Join(all, "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// DecodeWhole decodes the JSON that a release has stored. It fails the test if value has no place for one of the fields.
func DecodeWhole[T any](t testing.TB, stored []byte, value *T) {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(stored))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(value); err != nil {
		t.Fatalf("%v in %s", err, stored)
	}
}

// without returns the lines that others lacks, sorted, and each once.
func without(lines, others []string) []string {
	others = slices.Sorted(slices.Values(others))
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(lines))), func(line string) bool {
		_, found := slices.BinarySearch(others, line)
		return found
	})
}
