package docs

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestReadmeLinksEveryPage: the README leads to every page of the manual.
func TestReadmeLinksEveryPage(t *testing.T) {
	readme := read(t, "../../README.md")
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found %d pages: %v", len(pages), err)
	}
	for _, page := range pages {
		if name := filepath.Base(page); !strings.Contains(readme, "(docs/"+name) {
			t.Errorf("README.md has no link to docs/%s", name)
		}
	}
}
