package render

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/charmbracelet/x/ansi"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// Screen collects the output of a command, and writes it when Flush is called. It removes control
// characters, because texts from a server must not control the user's terminal.
type Screen struct {
	Terminal
	// Wide means -o wide: Table then shows all columns, even if they don't fit.
	Wide bool

	w    io.Writer
	buf  bytes.Buffer
	look theme
}

// NewScreen returns a Screen that writes to w.
func NewScreen(w io.Writer, terminal Terminal) *Screen {
	return &Screen{Terminal: terminal, w: w, look: newTheme(terminal)}
}

// Cell is a text with a tone.
type Cell struct {
	Text string
	Tone Tone
}

// State returns a cell with a word such as "healthy", after the symbol of its tone. On a pipe it omits
// the symbol, so that the word stays a single field.
func (s *Screen) State(word string, tone Tone) Cell {
	if symbol := s.look.symbols[tone]; s.TTY && symbol != "" {
		word = symbol + " " + word
	}
	return Cell{Text: word, Tone: tone}
}

// Line adds a line. It is never wrapped or cut, because it may contain a command that the user
// copies.
func (s *Screen) Line(cells ...Cell) {
	for _, c := range cells {
		s.buf.WriteString(s.look.paint(clean(c.Text), c.Tone))
	}
	s.buf.WriteByte('\n')
}

// Say adds a sentence. If the terminal is too narrow, the sentence is wrapped, and all lines after the
// first are indented.
func (s *Screen) Say(indent int, cells ...Cell) {
	var line strings.Builder
	for _, c := range cells {
		line.WriteString(s.look.paint(clean(c.Text), c.Tone))
	}
	text := line.String()
	if s.TTY && s.Width > indent+20 && ansi.StringWidth(text) > s.Width {
		first, _, _ := strings.Cut(wrap(text, s.Width), "\n")
		rest := wrap(strings.TrimPrefix(text[len(first):], " "), s.Width-indent)
		text = first + "\n" + strings.Repeat(" ", indent) + strings.ReplaceAll(rest, "\n", "\n"+strings.Repeat(" ", indent))
	}
	s.buf.WriteString(text)
	s.buf.WriteByte('\n')
}

// Ask adds a question as Say does, and leaves the cursor after it.
func (s *Screen) Ask(question string) {
	s.Say(0, Cell{Text: question})
	s.buf.Truncate(s.buf.Len() - 1)
	s.buf.WriteByte(' ')
}

// Text adds an indented paragraph. On a terminal it is wrapped between words.
func (s *Screen) Text(indent int, text string, tone Tone) {
	text = clean(text)
	if s.TTY && s.Width > indent+20 {
		text = wrap(text, s.Width-indent)
	}
	for _, line := range strings.Split(text, "\n") {
		s.buf.WriteString(strings.Repeat(" ", indent))
		s.buf.WriteString(s.look.paint(strings.TrimRight(line, " "), tone))
		s.buf.WriteByte('\n')
	}
}

// noBreak is a space at which wrap never breaks a line. Flush replaces it with a normal space.
const noBreak = "\u00a0"

// Whole returns text so that Say and Text don't wrap it. Use it for commands within a sentence: if the
// terminal itself wraps a long line, it can still be copied as one line.
func Whole(text string) string { return strings.ReplaceAll(text, " ", noBreak) }

// wrap breaks text between words. It breaks a word only if it is longer than a line. Unlike ansi.Wrap,
// it doesn't break after hyphens, because flags begin with two.
func wrap(text string, width int) string {
	var b strings.Builder
	column, alone := 0, false // alone means that the line has only a command from Whole
	for i, word := range strings.Split(text, " ") {
		cells, whole := ansi.StringWidth(word), strings.Contains(word, noBreak)
		switch {
		case i == 0:
			alone = whole && cells > width
		case column+1+cells <= width && !alone:
			b.WriteByte(' ')
			column++
		default:
			b.WriteByte('\n')
			column, alone = 0, whole
		}
		if !whole {
			word = ansi.Hardwrap(word, width, true)
		}
		b.WriteString(word)
		if column += cells; column > width {
			column = (column-1)%width + 1
		}
	}
	return b.String()
}

// Item adds a paragraph with a bullet.
func (s *Screen) Item(text string, tone Tone) {
	start := s.buf.Len()
	s.Text(4, text, tone)
	copy(s.buf.Bytes()[start:], "  ")
	rest := append([]byte("  "+s.look.dot+" "), s.buf.Bytes()[start+4:]...)
	s.buf.Truncate(start)
	s.buf.Write(rest)
}

// Term adds a name and its description. All lines of the description begin at column indent+at.
func (s *Screen) Term(indent, at int, name, text string) {
	start := s.buf.Len()
	s.Text(indent+at, text, Plain)
	copy(s.buf.Bytes()[start+indent:start+indent+at], name)
}

// Redraw clears the terminal before what follows.
func (s *Screen) Redraw() {
	if s.TTY && !s.Dumb {
		s.buf.WriteString("\x1b[H\x1b[2J")
	}
}

// Flush writes everything that was added since the last Flush.
func (s *Screen) Flush() error {
	_, err := s.w.Write(bytes.ReplaceAll(s.buf.Bytes(), []byte(noBreak), []byte(" ")))
	s.buf.Reset()
	return err
}

// Clean removes escape sequences and control characters from text, but keeps line breaks. It is for
// output that doesn't use a Screen. Characters that are invisible or change the direction of writing are
// replaced by their number, for example \u202e, so that two different names never look the same.
func Clean(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = clean(line)
	}
	return strings.Join(lines, "\n")
}

// Message is like Clean, and also indents all lines after the first. So a message from a server can't
// imitate a line of ours that begins with "hint:". It hides private keys.
func Message(text string) string {
	lines := strings.Split(Clean(input.HideKeys(text)), "\n")
	for i, line := range lines {
		if i > 0 && !strings.HasPrefix(line, " ") {
			lines[i] = "  " + line
		}
	}
	return strings.Join(lines, "\n")
}

// clean is like Clean, but replaces line breaks and tabs by spaces.
func clean(text string) string {
	var b strings.Builder
	for _, r := range ansi.Strip(text) {
		switch {
		case r == '\n' || r == '\t':
			b.WriteByte(' ')
		case unicode.IsControl(r):
		case unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp):
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
