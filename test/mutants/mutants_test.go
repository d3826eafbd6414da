// Package mutants makes small changes to our own code on purpose, and checks that the property test
// finds them.
package mutants

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// mutant is a change in one source file.
type mutant struct{ name, file, is, becomes string }

var mutants = []mutant{
	{
		"an event is dropped", "pkg/backup/capture_group.go",
		"g.open.Events = append(g.open.Events, one)",
		"if len(g.open.Events) != 1 {\n\t\t\tg.open.Events = append(g.open.Events, one)\n\t\t}",
	},
	{
		"sub revisions are swapped", "pkg/backup/capture_group.go",
		"\treturn emit(change)",
		"\tif n := len(change.Events); n > 1 {\n\t\tchange.Events[0], change.Events[n-1] = change.Events[n-1], change.Events[0]\n\t}\n\treturn emit(change)",
	},
	{
		"leases are lost", "pkg/backup/capture_notes.go",
		"records = append(records, segment.Lease{ID: id, TTL: ttls[i]})",
		"_ = ttls",
	},
	{
		"the cut is off by one", "pkg/restore/moment.go",
		"if w.Revision != 0 && int64(r.Revision) > w.Revision {",
		"if w.Revision != 0 && int64(r.Revision) > w.Revision+1 {",
	},
	{
		"a leaf of the base is lost", "pkg/snapshot/continue.go",
		"if first != nil {",
		"if first != nil && leaf%4 != 0 {",
	},
	{
		"a tombstone at the compaction is kept", "pkg/snapshot/hashkv.go",
		"case r.Revision > h.at, r.Revision == h.compact && r.Tombstone:\n\tcase r.Revision <= h.compact && h.keepsAny && !kept:",
		"case r.Revision > h.at:\n\tcase r.Revision <= h.compact && h.keepsAny && !kept && !(r.Revision == h.compact && r.Tombstone):",
	},
}

// TestMutantsApply notices when the code that a mutant changes was rewritten.
func TestMutantsApply(t *testing.T) {
	for _, m := range mutants {
		t.Run(m.name, func(t *testing.T) { m.apply(t, filepath.Join("..", "..", m.file)) })
	}
}

// apply returns the changed source of a file.
func (m mutant) apply(t *testing.T, path string) []byte {
	t.Helper()
	source, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(source), m.is); n != 1 {
		t.Fatalf("%q stands %d times in %s, want once", m.is, n, m.file)
	}
	return []byte(strings.Replace(string(source), m.is, m.becomes, 1))
}
