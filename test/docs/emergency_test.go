package docs

import (
	"slices"
	"strings"
	"testing"
)

// TestReadmeAgreesWithEmergencies: each error text in the README's table has a section on the emergency page, with the same commands.
func TestReadmeAgreesWithEmergencies(t *testing.T) {
	_, table, _ := strings.Cut(read(t, "../../README.md"), "## Something is wrong right now")
	table, _, _ = strings.Cut(table, "\n## ")
	sections := strings.Split(read(t, "../../docs/emergency.md"), "\n##")
	texts := 0
	for row := range strings.Lines(table) {
		seen, advice, isRow := strings.Cut(row, " | ")
		if !isRow {
			continue
		}
		for _, text := range code.FindAllStringSubmatch(seen, -1) {
			texts++
			at := slices.IndexFunc(sections, func(section string) bool { return strings.Contains(section, text[1]) })
			commands := code.FindAllStringSubmatch(advice, -1)
			if at < 0 || len(commands) == 0 {
				t.Errorf("%s has no section in docs/emergency.md, or no command in the README", text[0])
				continue
			}
			for _, command := range commands {
				if !strings.Contains(sections[at], command[1]) {
					t.Errorf("for %s, only the README says %s", text[0], command[0])
				}
			}
		}
	}
	if texts < 10 {
		t.Errorf("the README has only %d error texts", texts)
	}
}
