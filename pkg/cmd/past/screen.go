package past

import (
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// aside shows one of the run's screens on stderr: before a question, or because stdout has a diff or another program's output.
func (o *objectOptions) aside(view func(*render.Screen)) error {
	screen := o.ScreenOn(o.ErrOut)
	screen.Subject = o.Screen().Subject
	view(screen)
	return screen.Flush()
}

// momentText names a moment by its time. It has the revision if the time is not known, and with -o wide.
func momentText(s *render.Screen, at time.Time, revision int64) string {
	switch {
	case at.IsZero():
		return fmt.Sprintf("revision %d", revision)
	case s.Wide:
		return fmt.Sprintf("%s (revision %d)", s.When(at), revision)
	}
	return s.When(at)
}

// limitOn returns most if a screen shortens its lists, and otherwise 0. A pipe gets all, so that it can be searched.
func limitOn(s *render.Screen, most int) int {
	if !s.TTY || s.Wide {
		return 0
	}
	return most
}

// firstOf returns those texts that a screen has room for, and then how many are left.
func firstOf(s *render.Screen, texts []string) []string {
	const most = planner.FewNames
	if limitOn(s, most) == 0 || len(texts) <= most+1 { // the count needs a line too
		return texts
	}
	return append(slices.Clone(texts[:most]), "and "+s.Number(int64(len(texts)-most))+" more; -o wide shows all")
}
