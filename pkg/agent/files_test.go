package agent

import (
	"slices"
	"testing"
)

// The pods come in the order of their random names.
func TestStoredNodesAreSorted(t *testing.T) {
	stored := &Report{NodeFiles: &FilesReport{Current: true}}
	got := summarizeFiles([]Agent{{Node: "c", Report: stored}, {Node: "b"}, {Node: "a", Report: stored}})
	if !slices.Equal(got.Stored, []string{"a", "c"}) {
		t.Errorf("got %v", got.Stored)
	}
}
