package docs

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// generated are the references that are written from the source.
var generated = []string{"checks.md", "commands.md"}

// otherWords maps the words that docs/terms.md has replaced to its own.
var otherWords = map[string]string{
	`bases?`:          "full backup",
	`th(e|is) plugin`: "the program",
}

// ownTerms are the pages that use the names of the code and of the format.
var ownTerms = []string{"architecture.md", "archive-format.md"}

// TestTerms: the manual has one word for each thing.
func TestTerms(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range append(pages, "../../README.md") {
		if slices.Contains(slices.Concat(generated, ownTerms), filepath.Base(page)) {
			continue
		}
		prose := code.ReplaceAllString(block.ReplaceAllString(read(t, page), ""), "")
		for other, term := range otherWords {
			if found := regexp.MustCompile(`(?i)\b` + other + `\b`).FindString(prose); found != "" {
				t.Errorf("%s says %q, and docs/terms.md %q", page, found, term)
			}
		}
	}
}

var update = flag.Bool("update", false, "copy the golden screens into the pages again")

// shownScreen matches the name of a golden screen, and the block below it without its command.
var shownScreen = regexp.MustCompile("(?s)<!-- screen: (\\S+) -->\n```\n\\$ [^\n]*\n(.*?)```")

// TestScreens: output that names its golden screen is that screen.
func TestScreens(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range pages {
		text := read(t, page)
		shown := shownScreen.FindAllStringSubmatch(text, -1)
		if named := strings.Count(text, "<!-- screen:"); named != len(shown) {
			t.Errorf("%s names %d screens, and shows %d", page, named, len(shown))
		}
		for _, match := range shown {
			switch want := read(t, filepath.Join("../..", match[1])); {
			case match[2] == want:
			case *update:
				text = strings.Replace(text, match[0], strings.TrimSuffix(match[0], match[2]+"```")+want+"```", 1)
				if err := os.WriteFile(page, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			default:
				t.Errorf("%s shows\n%s\nand -update copies what %s has:\n%s", page, match[2], match[1], want)
			}
		}
	}
}
