package render

import (
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Subject is the cluster that the screens of one run are about. The first of them begins with its name.
type Subject struct {
	Name string
	said string // the last header
}

// Header adds the first line: the name of the subject, and some words about it. It leaves out empty ones, and doesn't
// repeat the header of an earlier screen. Without a call of Header or [Screen.Named], a screen begins with the name alone.
func (s *Screen) Header(about ...string) {
	words := slices.DeleteFunc(slices.Concat([]string{s.Subject.Name}, about), func(word string) bool { return word == "" })
	line := strings.Join(words, s.look.between)
	if line == "" || line == s.Subject.said {
		return
	}
	s.Subject.said = line
	s.Say(2, Cell{words[0], Strong}, Cell{line[len(words[0]):], Dim})
}

// Named returns the name of the subject, for a screen that has it in its first sentence instead of a header. It may be empty.
func (s *Screen) Named() string {
	s.Subject.said = s.Subject.Name
	return s.Subject.Name
}

// Gap ends a group of lines. Groups have one empty line between them, and none is before the first or after the last.
func (s *Screen) Gap() {
	s.settle()
	s.gap, s.below = s.buf.Len() > 0, 0
}

// Title begins a group with a name.
func (s *Screen) Title(text string) {
	s.Gap()
	s.Say(2, Cell{text, Strong})
}

// widestLabel is the width up to which labels get one column. A longer one, such as a path, stands out of it.
const widestLabel = 18

// Fact adds a name and its value, such as "from  s3://backups". Facts, findings and results that follow each other share
// their columns.
func (s *Screen) Fact(name, text string) {
	s.labelled(otherRow, name, func(width int) {
		s.hang(Cell{"  " + padded(name, width), Dim}, Cell{Text: text}, width+4)
		s.below = min(width, widestLabel) + 4
	})
}

// Finding adds a row that says how one thing is: "✓ backup  4s ago", or in a pipe "backup: 4s ago". The text must also be
// clear without the mark. What [Screen.Note] and [Screen.Next] add then stands under the text.
func (s *Screen) Finding(tone Tone, label, text string) {
	s.labelled(otherRow, label, func(width int) {
		s.below = 2
		if s.TTY && label != "" && width <= widestLabel {
			s.below = width + 4
		}
		s.hang(s.mark(tone, label, width), Cell{Text: text}, s.below)
	})
}

// Result adds the row that answers the command, such as "✓ healthy  3 of 3 members". Only its reasons and the next step
// follow it.
func (s *Screen) Result(tone Tone, word, text string) {
	s.labelled(resultRow, word, func(width int) {
		s.ending = ending{tone: tone, word: word, text: text, at: s.buf.Len() + len("\n")} // past the empty line of a gap
		s.hang(s.mark(tone, word, width), Cell{text, Strong}, 2)
		s.below = 0
	})
}

// Warning adds what the reader has to know although the command goes on. The text may contain commands.
func (s *Screen) Warning(text string) {
	s.later(otherRow, func() {
		label := "warning"
		if s.TTY {
			label = ""
		}
		s.advise(s.mark(Warn, label, 0), text, Plain, 2)
		s.below = 0
	})
}

// Item adds one of several reasons or things, with a bullet. Its text may come from a server.
func (s *Screen) Item(text string, tone Tone) {
	s.later(reasonRow, func() {
		indent := max(s.below, 2)
		s.hang(Cell{Text: spaces(indent) + s.look.dot + " "}, Cell{text, tone}, indent+2)
	})
}

// Note adds a sentence under the last row. It may contain commands.
func (s *Screen) Note(text string, tone Tone) {
	if text == "" {
		return
	}
	kind := otherRow
	if tone == Dim {
		kind = reasonRow
	}
	s.later(kind, func() {
		indent := max(s.below, 2)
		s.advise(Cell{Text: spaces(indent)}, text, tone, indent)
	})
}

// Next adds a step for the reader, after a label such as "Fix", "Next" or "hint". Each command in it gets its own line.
// An empty step adds nothing.
func (s *Screen) Next(label, step string) {
	if step != "" {
		s.later(stepRow, func() {
			s.noteStep()
			s.advise(Cell{spaces(s.below) + label + ": ", Strong}, step, Plain, s.below+2)
		})
	}
}

// Command adds lines of a shell, as they are.
func (s *Screen) Command(lines string) {
	s.later(otherRow, func() {
		s.noteStep()
		for line := range strings.SplitSeq(lines, "\n") {
			s.command(max(s.below, 2)+2, line)
		}
	})
}

// Step adds a numbered step of a procedure. What [Screen.Note] and [Screen.Command] add then belongs to it.
func (s *Screen) Step(title, where string) {
	s.Gap()
	s.Say(3, Cell{title, Strong}, Cell{Text: " (" + where + ")"})
	s.below = 3
}

// Notice adds a sentence that stands alone. It may contain commands.
func (s *Screen) Notice(text string) {
	s.later(otherRow, func() { s.advise(Cell{}, text, Plain, 2) })
}

// Error adds why a command has failed. No line of text can pass for one of ours, or for a command.
func (s *Screen) Error(text string) {
	s.later(otherRow, func() {
		head := Cell{"error: ", Bad}
		s.ending = ending{tone: Bad, word: "failed", text: headline(Message(text)), at: s.buf.Len()}
		for line := range strings.SplitSeq(Message(text), "\n") {
			s.hang(head, Cell{Text: line}, 2)
			head = Cell{}
		}
		s.below = 0
	})
}

// advise writes text after head, with each command on a line of its own. Further lines are indented, or keep their own
// indentation if that is deeper than a command's.
func (s *Screen) advise(head Cell, text string, tone Tone, indent int) {
	for i, line := range strings.Split(Message(text), "\n") {
		at, words := indent, strings.TrimLeft(line, " ")
		if own := len(line) - len(words); own > indent+2 {
			at = own
		}
		for j, part := range command.Parts(words) {
			lead := Cell{Text: spaces(at)}
			if i+j == 0 {
				lead = head
			}
			if !part.Command {
				s.hang(lead, Cell{part.Text, tone}, at)
				continue
			}
			if strings.TrimSpace(lead.Text) != "" {
				s.hang(lead, Cell{}, at)
			}
			s.command(at+2, part.Text)
		}
	}
}

func (s *Screen) command(indent int, line string) {
	s.write(spaces(indent) + s.look.paint(clean(line), Run))
}

// mark returns what stands before the text of a finding.
func (s *Screen) mark(tone Tone, label string, width int) Cell {
	symbol := s.look.symbols[tone] + " "
	switch {
	case s.TTY && label == "":
		return Cell{symbol, tone}
	case s.TTY:
		return Cell{symbol + padded(label, width), tone}
	case label == "":
		return Cell{}
	}
	return Cell{label + ": ", tone}
}

// labelled adds a row, and writes it when the width of its group's labels is known.
func (s *Screen) labelled(kind role, label string, write func(width int)) {
	own := ansi.StringWidth(clean(label))
	if own <= widestLabel {
		s.labels = max(s.labels, own)
	}
	s.later(kind, func() { write(max(own, s.labels)) })
}

func (s *Screen) later(kind role, write func()) {
	s.pending = append(s.pending, pendingRow{kind, write})
}

// settle writes the rows that have waited for each other.
func (s *Screen) settle() {
	for _, row := range s.reasonsFirst(s.pending) {
		row.write()
	}
	s.pending, s.labels = nil, 0
}

// padded returns a label with the space up to its text.
func padded(label string, width int) string {
	label = clean(label)
	return label + spaces(width-ansi.StringWidth(label)+gap)
}

func spaces(n int) string { return strings.Repeat(" ", n) }
