package cmd

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

func TestWritePage(t *testing.T) {
	t.Parallel()
	const page = "# Title\n\n### `an error`\n\n<!-- for tests -->\n\n" +
		"1. **Look** at [this](a.md#x), [that](b.md#y), [this again](a.md) and [below](#z), then run `ls -l **/*.db`\n\n" +
		"```sh\n# a comment\necho [a](b) and a line that is longer than the screen\n```\n"
	const want = `Title
=====

an error
--------

1. Look at this[1], that[2], this
   again[1] and below, then run
   ls -l **/*.db

    # a comment
    echo [a](b) and a line that is longer than the screen

[1] kubectl etcd help a
[2] https://github.com/kubectl-etcd/kubectl-etcd/blob/main/docs/b.md#y
`
	var out strings.Builder
	screen := render.NewScreen(&out, render.Terminal{Width: 40})
	cli.WritePage(screen, page, []string{"a"})
	if err := screen.Flush(); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

var nextPart = regexp.MustCompile(`The next part: kubectl etcd (.*)`)

// No topic shows Markdown, and all its code can be copied from one line. A pipe gets all parts.
func TestTopics(t *testing.T) {
	t.Parallel()
	markdown := regexp.MustCompile("(?m)^[#|>].*|.*(`|\\*\\*|\\]\\(|<!--).*")
	code := regexp.MustCompile("(?s)```\\w*\n(.*?)```|`(.*?)`")
	for name, page := range topics {
		exit, out, errOut := upkeep(t.Context(), "help "+name+" 1", nil)
		_, piped, _ := upkeep(t.Context(), "help "+name, nil)
		for part := out; nextPart.MatchString(part); out += part {
			_, part, _ = upkeep(t.Context(), nextPart.FindStringSubmatch(part)[1], nil)
		}
		if left := markdown.FindString(out); exit != 0 || left != "" {
			t.Errorf("help %s: exit code %d, Markdown %q: %s", name, exit, left, errOut)
		}
		for _, match := range code.FindAllStringSubmatch(page, -1) {
			for line := range strings.Lines(match[1] + match[2]) {
				if !strings.Contains(out, line) || !strings.Contains(piped, line) {
					t.Errorf("help %s lacks %q", name, line)
				}
			}
		}
	}
}
