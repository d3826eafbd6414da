package cli

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// maxRows is two screens.
const maxRows = 100

// fits reports whether what write adds to a terminal needs at most two screens.
func fits(terminal render.Terminal, write func(*render.Screen)) bool {
	var text strings.Builder
	s := render.NewScreen(&text, terminal)
	write(s)
	_ = s.Flush() // a Builder never fails
	rows := 0
	for line := range strings.Lines(render.Clean(text.String())) {
		rows += 1 + max(utf8.RuneCountInString(line)-2, 0)/terminal.Width
	}
	return rows <= maxRows
}

// PageParts cuts a page of the manual at its headings, into parts of at most two screens. Each ends with the headings that
// follow, and the way to them. command shows the page, and topics is for [WritePage].
func PageParts(markdown, command string, topics []string) (parts []string) {
	for rest := sections(markdown); len(rest) > 0; {
		part := func(n int) string {
			text := strings.Join(rest[:n], "")
			if n == len(rest) {
				return text
			}
			text += "## There is more\n\n"
			for _, section := range rest[n:] {
				for line := range strings.Lines(section) {
					if strings.HasPrefix(line, "##") {
						text += "- " + strings.TrimLeft(line, "# ")
					}
				}
			}
			return text + fmt.Sprintf("\nThe next part: `%s %d`\nThe whole page: `%[1]s all`\n", command, len(parts)+2)
		}
		n := len(rest)
		for n > 1 && !fits(render.Terminal{Width: pageWidth}, func(s *render.Screen) { WritePage(s, part(n), topics) }) {
			n--
		}
		parts, rest = append(parts, part(n)), rest[n:]
	}
	return parts
}

// sections cuts a page before each heading that follows some text.
func sections(markdown string) (all []string) {
	fenced, hasText := false, true
	for line := range strings.Lines(markdown) {
		fenced = fenced != strings.HasPrefix(strings.TrimSpace(line), "```")
		isHeading := !fenced && strings.HasPrefix(line, "#")
		if all == nil || isHeading && hasText {
			all = append(all, "")
		}
		hasText = !isHeading && (hasText || line != "\n")
		all[len(all)-1] += line
	}
	return all
}
