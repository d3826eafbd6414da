package past

import (
	"context"
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// ask shows the plan, and asks for confirmation.
func (o *undeleteOptions) ask(ctx context.Context, plan *planner.Plan) error {
	if err := o.ShowPlan(func(s *render.Screen) { viewQuestion(s, plan) }); err != nil {
		return err
	}
	return o.Agreed(ctx, "Bring the deleted objects back?", o.yes)
}

// include asks whether what was deleted just before the target comes back too.
func (o *undeleteOptions) include(ctx context.Context, target planner.Target, earlier []planner.Object) (bool, error) {
	text := "deleted just before " + target.Describe() + ": " + planner.NameSome(earlier)
	if err := o.aside(func(s *render.Screen) { s.Finding(render.Warn, "", text) }); err != nil {
		return false, err
	}
	return o.Confirm(ctx, "Include "+countKinds(earlier)+" in the plan?")
}

// agreeToRemove names what blocks a deletion, and asks whether to remove it.
func (o *undeleteOptions) agreeToRemove(ctx context.Context, blockers []writer.Blocker) bool {
	if o.aside(func(s *render.Screen) { viewBlockers(s, blockers) }) != nil { // the question needs its reasons on the screen
		return false
	}
	question := "Remove them from etcd now, and bring them back with the rest?"
	if o.server != nil {
		question = "Remove them now, past their finalizers, and bring them back with the rest?"
	}
	if o.Agreed(ctx, question, o.yes) != nil {
		return false
	}
	o.Noticef("removing them; they come back with the rest")
	return true
}

// tryAgain names what the API server has refused, and asks whether to send it again.
func (o *undeleteOptions) tryAgain(ctx context.Context, refused []planner.Left) bool {
	err := o.aside(func(s *render.Screen) {
		var texts []string
		for _, left := range refused {
			texts = append(texts, left.String()+" was refused: "+left.Reason.String())
		}
		for _, text := range firstOf(s, texts) {
			s.Finding(render.Bad, "", text)
		}
		s.Finding(render.Warn, "", "this command keeps them in memory, so you can remove the cause in another shell")
	})
	return err == nil && o.Agreed(ctx, "Try again?", false) == nil
}

func (o *undeleteOptions) announceCheck() {
	long := " for " + render.Duration(o.wait)
	if o.early {
		long = ""
	}
	o.Stepf("written; checking%s that they stay; Ctrl-C ends only this check", long)
}

func viewBlockers(s *render.Screen, blockers []writer.Blocker) {
	const some = 10
	s.Finding(render.Warn, "stuck", "the deletion makes no progress, and may never end by itself. It waits for:")
	for _, b := range blockers[:min(len(blockers), some)] {
		why := "it doesn't answer"
		if b.Finalizers != nil {
			why = "nothing removes the finalizer " + strings.Join(b.Finalizers, ", ")
		}
		s.Item(b.String()+": "+why, render.Plain)
	}
	if len(blockers) > some {
		s.Item(fmt.Sprintf("and %d more", len(blockers)-some), render.Plain)
	}
}
