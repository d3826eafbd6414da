package docs

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The limits are in words, as wc -w counts them.
const (
	manualBudget = 35_000
	readmeBudget = 900
)

// generated are the references that are written from the source. They have no budget.
var generated = []string{"checks.md", "commands.md"}

// budgets divides manualBudget among the pages. Before you raise one, look for what the page no longer needs.
var budgets = map[string]int{
	"access.md":                1400,
	"architecture.md":          2100,
	"archive-format.md":        4300,
	"archive-reference.md":     1950,
	"backup.md":                1050,
	"benchmarks.md":            1600,
	"comparison.md":            550,
	"distributions.md":         1250,
	"emergency.md":             1000,
	"events-etcd.md":           550,
	"evidence.md":              700,
	"first-day.md":             300,
	"install.md":               900,
	"maintenance-reference.md": 1550,
	"maintenance.md":           950,
	"monitoring.md":            1550,
	"recovery-by-hand.md":      850,
	"recovery-reference.md":    1900,
	"recovery.md":              1000,
	"restore.md":               800,
	"scripting.md":             550,
	"security.md":              2200,
	"stores.md":                1600,
	"time.md":                  800,
	"undelete-reference.md":    1550,
	"undelete.md":              850,
	"upgrading.md":             1100,
}

// TestBudgets: the manual stays short, and the README leads to every page.
func TestBudgets(t *testing.T) {
	readme := read(t, "../../README.md")
	if words := len(strings.Fields(readme)); words > readmeBudget {
		t.Errorf("README.md has %d words, and a budget of %d", words, readmeBudget)
	}
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil || len(pages) != len(budgets)+len(generated) {
		t.Errorf("%d pages, but %d budgets and %d generated pages: %v", len(pages), len(budgets), len(generated), err)
	}
	total := 0
	for _, page := range pages {
		name := filepath.Base(page)
		total += budgets[name]
		if words := len(strings.Fields(read(t, page))); words > budgets[name] && !slices.Contains(generated, name) {
			t.Errorf("docs/%s has %d words, and a budget of %d", name, words, budgets[name])
		}
		if !strings.Contains(readme, "(docs/"+name) {
			t.Errorf("README.md has no link to docs/%s", name)
		}
	}
	if total > manualBudget {
		t.Errorf("the budgets add up to %d words, more than %d", total, manualBudget)
	}
}
