package render

import (
	"bytes"
	"slices"
	"strings"
)

// A terminal is read from its last line upwards, so a screen keeps its result near the end there. A pipe is read from the
// top, and gets the lines in the view's order.

// role is what a row means for the ending.
type role int

const (
	otherRow role = iota
	resultRow
	reasonRow // explains the result
	stepRow
)

// pendingRow waits for the width of its group's labels.
type pendingRow struct {
	role  role
	write func()
}

// endingLines is how far from the end a result may begin: it takes two lines, and its step three.
const endingLines = 5

// ending is the last result or error of a screen.
type ending struct {
	tone       Tone
	word, text string
	at         int  // its offset in the buffer
	steps      bool // it has steps below it
}

// reasonsFirst moves the reasons that stand between a result and its step above the result.
func (s *Screen) reasonsFirst(rows []pendingRow) []pendingRow {
	result := slices.IndexFunc(rows, func(row pendingRow) bool { return row.role == resultRow })
	if !s.TTY || result < 0 {
		return rows
	}
	step := result + 1
	for step < len(rows) && rows[step].role == reasonRow {
		step++
	}
	if step == len(rows) || rows[step].role != stepRow {
		return rows
	}
	unindent := pendingRow{write: func() { s.below = 0 }}
	return slices.Concat(rows[:result], []pendingRow{unindent}, rows[result+1:step], rows[result:result+1], rows[step:])
}

// repeatResult ends a long procedure with the result that it belongs to.
func (s *Screen) repeatResult() {
	last := s.ending
	if s.TTY && last.steps && bytes.Count(s.buf.Bytes()[last.at:], []byte("\n")) > endingLines {
		s.Gap()
		s.Result(last.tone, last.word, last.text+"; see the steps above")
		s.settle()
	}
	s.ending = ending{}
}

// headline returns what has failed, without the cause that follows it in an error's message.
func headline(message string) string {
	line, _, _ := strings.Cut(message, "\n")
	what, _, _ := strings.Cut(line, ": ")
	return strings.TrimSuffix(what, ":")
}

// noteStep records that the reader has something to do.
func (s *Screen) noteStep() { s.ending.steps = s.ending.word != "" }
