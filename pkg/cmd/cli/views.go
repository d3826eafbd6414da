package cli

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ViewFact adds the line "  name   text".
func ViewFact(s *render.Screen, name, format string, args ...any) {
	s.Say(12, render.Cell{Text: fmt.Sprintf("  %-9s ", name), Tone: render.Dim}, render.Cell{Text: fmt.Sprintf(format, args...)})
}

// ViewEach shows items with an empty line between them. If there are several, each gets its title, unless that is nil.
func ViewEach[T any](s *render.Screen, items []T, title func(T) string, view func(*render.Screen, T)) {
	for i, item := range items {
		if i > 0 {
			s.Line()
		}
		if len(items) > 1 && title != nil {
			s.Line(render.Cell{Text: title(item), Tone: render.Strong})
		}
		view(s, item)
	}
}

// Qualified returns NAMESPACE/NAME, or the name alone if there is no namespace.
func Qualified(namespace, name string) string { return strings.Trim(namespace+"/"+name, "/") }

// ViewWarnings shows a line for each warning.
func ViewWarnings(s *render.Screen, warnings []warning.Warning) {
	for _, w := range warnings {
		ViewWarning(s, w)
	}
}

// ViewWarning shows a warning as a part of a plan or a result.
func ViewWarning(s *render.Screen, w warning.Warning) {
	s.Say(2, s.State("warning", render.Warn), render.Cell{Text: ": " + w.Text().Mark(render.Whole)})
}

// ViewNotes shows a dim line for each note.
func ViewNotes(s *render.Screen, notes []string) {
	for _, note := range notes {
		s.Text(0, "note: "+note, render.Dim)
	}
}

// ViewSteps shows the next steps. Each command has its own line, untruncated, so that
// it can be copied.
func ViewSteps(s *render.Screen, title string, steps []command.Step) {
	if len(steps) == 0 {
		return
	}
	s.Line()
	s.Line(render.Cell{Text: title, Tone: render.Strong})
	for i, step := range steps {
		s.Line()
		s.Line(render.Cell{Text: fmt.Sprintf("%d. %s", i+1, step.Title), Tone: render.Strong}, render.Cell{Text: " (" + step.Where + ")"})
		if step.Why != "" {
			s.Text(3, step.Why, render.Dim)
		}
		for _, commands := range step.Commands {
			for _, line := range strings.Split(commands, "\n") {
				s.Line(render.Cell{Text: "     " + line})
			}
		}
		if step.Check != "" {
			s.Text(3, "check: "+step.Check, render.Plain)
		}
	}
}

// ViewFix shows the next step. Only -o wide shows its alternatives.
func ViewFix(s *render.Screen, fix command.Text, alternatives ...command.Text) {
	if fix.IsZero() {
		return
	}
	s.Text(0, "Fix: "+fix.Mark(render.Whole), render.Strong)
	if len(alternatives) > 0 && !s.Wide {
		s.Text(0, "If that is not possible or doesn't help, -o wide shows what else to do.", render.Plain)
		return
	}
	for _, way := range alternatives {
		s.Text(0, "Or: "+way.Mark(render.Whole), render.Plain)
	}
}

// HiddenText names the columns that don't fit into the terminal.
func HiddenText(hidden []string) string {
	return "no room for " + strings.Join(hidden, ", ") + ": -o wide"
}

// SayHidden shows that text, if columns are hidden.
func SayHidden(s *render.Screen, hidden []string) {
	if len(hidden) > 0 {
		s.Text(0, "note: "+HiddenText(hidden), render.Dim)
	}
}

// Dash returns text, or "-" for an empty cell.
func Dash(text string) string { return cmp.Or(text, "-") }

// TimeText returns a time in milliseconds, the precision of changes.
func TimeText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z07:00") }

// ViewRefusals shows why a plan can't be carried out, and its warnings.
func ViewRefusals(s *render.Screen, refusals []maintain.Refusal, warnings []warning.Warning) {
	for _, r := range refusals {
		s.Say(2, s.State("refused", render.Bad), render.Cell{Text: ": " + r.Reason})
	}
	ViewWarnings(s, warnings)
}
