package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// width is the longest line of the demo's own, also in a pipe.
const width = 80

// screen prints what the demo itself says. Each such line begins with #, and each command with $, so that
// everything else is the program's output.
type screen struct {
	out  io.Writer
	view *render.Screen
	err  error // of the first write that failed
	gap  bool  // the last line was a command or its output, so an empty line comes next
}

func newScreen(out io.Writer) *screen {
	return &screen{out: out, view: render.NewScreen(out, render.Detect(out, os.Getenv, render.ColorAuto))}
}

func (s *screen) title(number, of int, text string) {
	s.gap = number > 1
	text = fmt.Sprintf("# %d/%d %s ", number, of, text)
	s.line(text+strings.Repeat("-", max(0, s.width()-len(text))), render.Strong)
}

func (s *screen) say(text string) { s.comment(text, render.Dim) }

// checked reports a check that has passed.
func (s *screen) checked(text string) { s.comment("Checked: "+text, render.Good) }

// command shows a command line, continued with backslashes. A flag stays together with its value.
func (s *screen) command(line string) {
	var words []string
	for word := range strings.FieldsSeq(line) {
		last := len(words) - 1
		if last >= 0 && strings.HasPrefix(words[last], "-") && !strings.HasPrefix(word, "-") {
			words[last] += " " + word
		} else {
			words = append(words, word)
		}
	}
	lines := fill(words, s.width()-len(`     \`))
	for i, line := range lines {
		prefix, suffix := "    ", ` \`
		if i == 0 {
			prefix = "$ "
		}
		if i == len(lines)-1 {
			suffix = ""
		}
		s.line(prefix+line+suffix, render.Strong)
	}
	s.gap = true
}

// output shows a line that the program has written in the background.
func (s *screen) output(line string) {
	s.view.Say(4, render.Cell{Text: line})
	s.flush()
	s.gap = true
}

// end says what was done, and what was left out.
func (s *screen) end(took time.Duration) {
	s.gap = true
	s.comment(fmt.Sprintf("All checks passed in %s. The members and all files are removed.", took.Round(time.Second)), render.Good)
	s.comment("Left out, because it needs a real Kubernetes: finding etcd through your kubeconfig and reaching it "+
		"by port-forward (so you need no --endpoints), the backup agent, and recover. To see them, on Linux as root:", render.Plain)
	s.line("#   make demo-cluster", render.Strong)
}

func (s *screen) comment(text string, tone render.Tone) {
	for _, line := range fill(strings.Fields(text), s.width()-len("# ")) {
		s.line("# "+line, tone)
	}
}

func (s *screen) line(text string, tone render.Tone) {
	if s.gap {
		s.view.Line()
		s.gap = false
	}
	s.view.Line(render.Cell{Text: text, Tone: tone})
	s.flush()
}

func (s *screen) flush() { s.err = cmp.Or(s.err, s.view.Flush()) }

func (s *screen) width() int { return min(cmp.Or(s.view.Width, width), width) }

// fill joins words to lines of at most width characters. A longer word gets a line of its own.
func fill(words []string, width int) (lines []string) {
	for _, word := range words {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}
