package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// manualURL is where the pages are that the program doesn't contain.
const manualURL = "https://github.com/kubectl-etcd/kubectl-etcd/blob/main/docs/"

// pageWidth is the maximum width of a page.
const pageWidth = 80

var (
	heading = regexp.MustCompile(`^(#+) (.*)$`)
	// lineStart matches a line's indentation, and its bullet or number.
	lineStart = regexp.MustCompile(`^ *(- |\d+\. )?`)
	comment   = regexp.MustCompile(`(?m)^<!--.*-->\n\n?`)
	link      = regexp.MustCompile(`\[([^\[\]]+)\]\(([^()\s]+)\)`)
)

// WritePage adds a page of the manual, without its Markdown. The page may have headings, lists, fenced blocks, code, bold
// text and links, and each paragraph is one line. A link becomes a numbered note, which for one of topics is its command.
// Code is never wrapped, so that it can be copied.
func WritePage(s *render.Screen, markdown string, topics []string) {
	s.TTY, s.Width = true, min(s.Width, pageWidth) // a pager needs wrapped lines too
	p := page{screen: s, topics: topics}
	fenced := false
	for line := range strings.Lines(comment.ReplaceAllString(markdown, "")) {
		line = strings.TrimRight(line, "\n")
		switch title := heading.FindStringSubmatch(line); {
		case strings.HasPrefix(strings.TrimSpace(line), "```"):
			fenced = !fenced
		case fenced:
			s.Line(render.Cell{Text: "    " + line})
		case title != nil:
			p.writeHeading(len(title[1]), strings.ReplaceAll(title[2], "`", ""))
		default:
			s.Say(len(lineStart.FindString(line)), cells(link.ReplaceAllStringFunc(line, p.addNote))...)
		}
	}
	if len(p.notes) > 0 {
		s.Line()
	}
	for i, note := range p.notes {
		s.Line(render.Cell{Text: fmt.Sprintf("[%d] %s", i+1, note)})
	}
}

// page is a page that is being written.
type page struct {
	screen *render.Screen
	topics []string
	notes  []string // where the links lead
}

// writeHeading underlines a heading, so that it also stands out without colors.
func (p *page) writeHeading(level int, text string) {
	rule := "="
	if level > 2 {
		rule = "-"
	}
	p.screen.Text(0, text, render.Strong)
	p.screen.Line(render.Cell{Text: strings.Repeat(rule, min(len([]rune(text)), p.screen.Width)), Tone: render.Dim})
}

// addNote returns the text of a link, with the number of its note.
func (p *page) addNote(markdown string) string {
	parts := link.FindStringSubmatch(markdown)
	text, note := parts[1], parts[2]
	switch name, _, _ := strings.Cut(note, ".md"); {
	case strings.HasPrefix(note, "#"):
		return text
	case slices.Contains(p.topics, name):
		note = CommandName + " help " + name
	case !strings.Contains(note, "://"):
		note = manualURL + note
	}
	if !slices.Contains(p.notes, note) {
		p.notes = append(p.notes, note)
	}
	return fmt.Sprintf("%s[%d]", text, slices.Index(p.notes, note)+1)
}

// cells returns the parts of a line, in which code and bold text are strong.
func cells(line string) (parts []render.Cell) {
	bold := false
	for i, span := range strings.Split(line, "`") {
		if i%2 == 1 {
			parts = append(parts, render.Cell{Text: render.Whole(span), Tone: render.Strong})
			continue
		}
		for j, text := range strings.Split(span, "**") {
			if j > 0 {
				bold = !bold
			}
			cell := render.Cell{Text: text}
			if bold {
				cell.Tone = render.Strong
			}
			parts = append(parts, cell)
		}
	}
	return parts
}
