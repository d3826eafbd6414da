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

// ViewEach shows items with an empty line between them. If there are several, each gets its title, unless that is nil.
func ViewEach[T any](s *render.Screen, items []T, title func(T) string, view func(*render.Screen, T)) {
	for i, item := range items {
		if i > 0 {
			s.Gap()
		}
		if len(items) > 1 && title != nil {
			s.Title(title(item))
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

// ViewWarning shows a warning or a note as a part of a plan or a result.
func ViewWarning(s *render.Screen, w warning.Warning) {
	if w.IsNote() {
		s.Notice(w.Line())
		return
	}
	s.Warning(w.String())
}

// ViewNote shows a [warning.Note] as a dim line below a result.
func ViewNote(s *render.Screen, note warning.Warning) { s.Note(note.Line(), render.Dim) }

// ViewNotes is [ViewNote] for the notes that a result keeps as text.
func ViewNotes(s *render.Screen, reason warning.Reason, notes []string) {
	for _, note := range notes {
		ViewNote(s, warning.Note(reason, "%s", note))
	}
}

// ViewSteps shows the next steps. Each command has its own line, untruncated, so that
// it can be copied.
func ViewSteps(s *render.Screen, title string, steps []command.Step) {
	if len(steps) == 0 {
		return
	}
	s.Title(title)
	for i, step := range steps {
		s.Step(fmt.Sprintf("%d. %s", i+1, step.Title), step.Where)
		s.Note(step.Why, render.Dim)
		for _, commands := range step.Commands {
			s.Command(commands)
		}
		s.Next("check", step.Check)
	}
}

// ViewFix shows the next step. Only -o wide shows its alternatives.
func ViewFix(s *render.Screen, fix command.Text, alternatives ...command.Text) {
	if fix.IsZero() {
		return
	}
	if len(alternatives) > 0 && !s.Wide {
		s.Note("-o wide shows what else to do, if this fix doesn't help", render.Dim)
		alternatives = nil
	}
	s.Next("Fix", fix.String())
	for _, way := range alternatives {
		s.Next("Or", way.String())
	}
}

// HiddenText names the columns that don't fit into the terminal.
func HiddenText(hidden []string) string {
	return "no room for " + strings.Join(hidden, ", ") + ": -o wide"
}

// SayHidden shows that text, if columns are hidden.
func SayHidden(s *render.Screen, hidden []string) {
	if len(hidden) > 0 {
		s.Note(HiddenText(hidden), render.Dim)
	}
}

// Dash returns text, or "-" for an empty cell.
func Dash(text string) string { return cmp.Or(text, "-") }

// TimeText returns a time in milliseconds, the precision of changes.
func TimeText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z07:00") }

// ViewObstacles shows the warnings of a plan. Its refusals come last, because they are the result.
func ViewObstacles(s *render.Screen, refusals []maintain.Refusal, warnings []warning.Warning) {
	ViewWarnings(s, warnings)
	for _, r := range refusals {
		s.Result(render.Bad, "refused", r.Reason)
	}
}
