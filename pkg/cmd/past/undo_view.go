package past

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// aboutUndo says in a header what an undo takes back.
func aboutUndo(s *render.Screen, plan *planner.Plan) string {
	if len(plan.Actions) != 1 {
		return "undo " + s.Count(int64(len(plan.Actions)), "action")
	}
	a := plan.Actions[0]
	text := "undo " + string(a.ID)
	if a.Client != "" {
		text += " by " + a.Client
	}
	if !a.At.IsZero() {
		text += " at " + s.When(a.At)
	}
	return text
}

func aboutRevert(s *render.Screen, plan *planner.Plan) string {
	if plan.Within != "" {
		return "namespace " + plan.Within + ", back to " + momentText(s, plan.At, plan.Revision)
	}
	return "back to " + momentText(s, plan.At, plan.Revision)
}

// viewSteps shows a plan that changes existing objects, and may bring deleted ones back.
func viewSteps(s *render.Screen, plan *planner.Plan, about string) {
	s.Header(about)
	s.Gap()
	if len(plan.Actions) > 1 {
		viewActionTable(s, plan.Actions, 5)
		s.Gap()
	}
	for _, part := range []struct {
		name string
		verb change.Verb
	}{{"changes back", change.Update}, {"is replaced", change.Replace}, {"is deleted", change.Delete}} {
		viewVerb(s, part.name, stepsWhere(plan.Steps, func(step change.Step) bool { return step.Acts() && step.Verb == part.verb && step.Risk == "" }))
	}
	var risks, doubts, left []string
	for _, step := range plan.Steps {
		switch {
		case !step.Acts():
			left = append(left, step.String()+": "+step.Reason.String())
		case step.Risk != "":
			risks = append(risks, step.String()+", with "+step.Risk)
		case step.Doubt != "":
			doubts = append(doubts, step.String()+": the API server refused this in a dry run: "+step.Doubt)
		case len(step.LeftOut) > 0:
			doubts = append(doubts, step.String()+": "+strings.Join(step.LeftOut, ", ")+" can't be changed back")
		}
	}
	viewFacts(s, "with consent", risks)
	viewFacts(s, "left alone", firstOf(s, left))
	viewFacts(s, "check", firstOf(s, doubts))
	viewDeleted(s, plan)
	if plan.Acts() && len(plan.Unread) > 0 {
		s.Fact("not known", undo.SomeTypes(plan.Unread)+", which can't be listed")
	}
	for _, r := range plan.Cautions.Redoers {
		s.Finding(render.Warn, "", r.Tool+" would do this again; pause it first: "+r.Pause)
	}
}

// viewVerb shows the steps of one verb: a few with their fields, and many by their number first.
func viewVerb(s *render.Screen, name string, steps []change.Step) {
	const few = 3
	if len(steps) > few {
		s.Fact(name, countKinds(plannerObjects(steps)))
		name = ""
	}
	shown := steps
	if limitOn(s, few) > 0 && len(steps) > few {
		shown = steps[:few-1]
	}
	for _, step := range shown {
		s.Fact(name, step.String()+fieldsText(s, step))
		name = ""
	}
	if more := len(steps) - len(shown); more > 0 {
		s.Fact("", "and "+s.Number(int64(more))+" more; -o wide shows all")
	}
}

// fieldsText says what a step changes: one field with its values, and several by their last names.
func fieldsText(s *render.Screen, step change.Step) string {
	var texts []string
	for _, f := range step.Fields {
		name := f.Path
		if !s.Wide {
			name = lastName(f.Path)
		}
		if values := shortValue(s, f.Old) + " → " + shortValue(s, f.New); s.Wide || len(step.Fields) == 1 && len(values) < 60 {
			name += " " + strings.ReplaceAll(values, "\n", `\n`)
		}
		texts = append(texts, name)
	}
	texts = slices.Compact(texts)
	switch {
	case len(texts) == 0 || step.Verb == change.Delete:
		return ""
	case len(texts) > planner.FewNames && !s.Wide:
		texts = append(texts[:planner.FewNames], "…")
	}
	return ": " + strings.Join(texts, ", ")
}

// lastName returns the last field of a path, with what follows it in brackets.
func lastName(path string) string {
	start, inside := 0, false
	for i, r := range path {
		inside = r == '[' || inside && r != ']'
		if r == '.' && !inside {
			start = i + 1
		}
	}
	return path[start:]
}

// viewUnwritten shows a plan that has not run, and why.
func viewUnwritten(s *render.Screen, done undo.Result, about string) {
	plan := done.Plan
	viewSteps(s, plan, about)
	switch {
	case plan.Acts():
		viewCautions(s, plan, "")
		cli.NothingChanged(s)
	case len(plan.Steps)+len(plan.StillDeleted()) > 0 || done.Verdict == undo.Incomplete:
		s.Result(render.Bad, string(undo.Incomplete), "this command can't take back what is left")
	case len(plan.Actions) == 0 && plan.Revision == 0:
		s.Result(render.Good, "nothing to do", "no other action was found in that period"+unreadText(plan))
	default:
		s.Result(render.Good, "nothing to do", "these objects are already as they were"+unreadText(plan))
	}
}

func unreadText(plan *planner.Plan) string {
	if len(plan.Unread) == 0 {
		return ""
	}
	return "; " + undo.SomeTypes(plan.Unread) + " can't be listed"
}

// viewUndone shows the result of a plan that has steps.
func viewUndone(s *render.Screen, done undo.Result, took time.Duration) {
	done.Outcome = cmp.Or(done.Outcome, &writer.Outcome{})
	viewMissing(s, done)
	counts := map[change.Verb]int64{}
	var (
		left   []string
		partly int64
	)
	for _, step := range done.Steps {
		if step.IsPartlyDone() {
			partly++
		}
		if step.Done {
			counts[step.Verb]++
		} else {
			left = append(left, step.String()+" is not as it was: "+step.Reason.String())
		}
	}
	for _, text := range firstOf(s, left) {
		s.Finding(render.Bad, "", text)
	}
	var parts []string
	for _, part := range []struct {
		count int64
		words string
	}{
		{counts[change.Update] + counts[change.Replace], "changed back"}, {partly, "partly changed back"},
		{int64(done.Back()), "brought back"}, {counts[change.Delete], "deleted"},
	} {
		if part.count > 0 {
			parts = append(parts, s.Number(part.count)+" "+part.words)
		}
	}
	s.Result(verdictTone(done.Verdict), string(done.Verdict),
		fmt.Sprintf("%s, in %s", cmp.Or(strings.Join(parts, ", "), "nothing changed"), render.Duration(took)))
}

func stepsWhere(steps []change.Step, is func(change.Step) bool) []change.Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s change.Step) bool { return !is(s) })
}

func objectsOf(steps []change.Step) (objects []history.Object) {
	for _, s := range steps {
		objects = append(objects, s.Object)
	}
	return objects
}

func plannerObjects(steps []change.Step) (objects []planner.Object) {
	for _, s := range steps {
		objects = append(objects, planner.Object{Object: s.Object.Object, Kind: s.Kind})
	}
	return objects
}
