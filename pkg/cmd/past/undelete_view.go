package past

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

func (o *undeleteOptions) print(done undelete.Result) error {
	if done.Verdict == undelete.OK && len(o.Shortfalls()) > 0 {
		done.Verdict = undelete.Incomplete
	}
	return o.Print(render.Object{Kind: "Undeletion", Name: done.Plan.Target.Name, Value: done}, func(s *render.Screen) {
		switch {
		case done.Outcome != nil:
			viewUndeleted(s, done)
		case !done.Plan.Writes():
			viewUndeletePlan(s, done.Plan)
			if len(done.Plan.StillDeleted(undelete.Outcome{}))+len(done.UnreadFiles) > 0 {
				state := s.State(string(undelete.Incomplete), render.Bad)
				s.Say(2, state, render.Cell{Text: ": this command can't bring back what is missing", Tone: render.Strong})
				return
			}
			s.Line(render.Cell{Text: "there is nothing to bring back", Tone: render.Strong})
		default:
			viewUndeletePlan(s, done.Plan)
			text := "nothing was changed; run the command again without --dry-run to bring them back"
			if at := done.Plan.Cautions.ForgottenFrom; !at.IsZero() {
				text += fmt.Sprintf(". etcd may forget them from %s on", render.Time(at))
			}
			s.Line(render.Cell{Text: text, Tone: render.Dim})
		}
	})
}

func viewUndeleted(s *render.Screen, done undelete.Result) {
	is := "is"
	if done.Plan.Target.Name == "" {
		is = "are"
	}
	back := "brought back"
	if done.Verdict == undelete.OK {
		back = done.Plan.Target.Describe() + " " + is + " back"
	}
	tones := map[undelete.Verdict]render.Tone{undelete.OK: render.Good, undelete.Incomplete: render.Bad, undelete.NotChecked: render.Warn}
	state := s.State(string(done.Verdict), tones[done.Verdict])
	s.Say(2, state, render.Cell{Text: fmt.Sprintf(": %s: %s in %s", back, etcd.Count(done.Outcome.Written, "object"), render.Duration(done.Outcome.Took)), Tone: render.Strong})
	named := map[registry.Object]bool{}
	for _, left := range done.Outcome.Conflict {
		s.Item(left.String()+" was left alone: "+left.Reason, render.Warn)
		named[left.Object.Object] = true
	}
	for _, left := range done.Missing {
		if !named[left.Object.Object] {
			s.Item(left.String()+" is missing: "+left.Reason, render.Bad)
			named[left.Object.Object] = true
		}
	}
	if n := len(done.UnreadFiles); n > 0 {
		s.Item("the objects of "+etcd.Count(n, "file")+" that can't be read may be missing", render.Bad)
	}
}

// viewUndeletePlan shows what comes back, what Kubernetes creates by itself, and what stays deleted.
func viewUndeletePlan(s *render.Screen, plan *undelete.Plan) {
	when := fmt.Sprintf("as it was at revision %d", plan.Revision)
	if len(plan.Objects) == 1 && plan.Objects[0].Held != "" && plan.Target.Name != "" {
		when = "stuck in Terminating"
	} else if plan.Revision == 0 {
		when = "as they were before they were deleted"
	} else if plan.DeletedAt != nil {
		when = fmt.Sprintf("deleted %s, at %s", cli.ExactlyAgo(time.Since(*plan.DeletedAt)), render.Time(*plan.DeletedAt))
	}
	s.Line(render.Cell{Text: plan.Target.Describe(), Tone: render.Strong}, render.Cell{Text: ": " + when})
	row := func(name, text string) {
		s.Say(16, render.Cell{Text: fmt.Sprintf("  %-13s ", name), Tone: render.Dim}, render.Cell{Text: text})
	}
	if len(plan.Objects) > 0 {
		row("comes back", countKinds(plan.Objects))
	}
	if s.Wide {
		for _, o := range plan.Objects {
			row("", o.String())
		}
	} else if chosen := slices.DeleteFunc(slices.Clone(plan.Objects), func(o undelete.Object) bool { return !plan.Target.Is(o.Object) }); plan.Target.Resource == "" && len(chosen) > 0 {
		row("among them", undelete.NameSome(chosen)+"; -o wide names all")
	}
	if plan.Checked > 0 {
		row("waits first", fmt.Sprintf("15 seconds, or Kubernetes' garbage collector would delete %s again", etcd.Count(plan.Checked, "object")))
	}
	for _, o := range plan.Objects {
		if o.Held != "" {
			row("is kept", o.String()+": its deletion waits for "+o.Held+", and is cancelled")
		}
		if o.Risk != "" {
			row("check", o.String()+": "+o.Risk)
		}
	}
	if len(plan.Rebuilt) > 0 {
		row("recreated", countKinds(undelete.ObjectsOf(plan.Rebuilt))+": Kubernetes does that by itself")
	}
	for _, left := range plan.NewUID {
		row("gets a new UID", left.String()+": "+left.Reason)
	}
	losses := map[registry.Object]string{} // these reasons say more
	for _, left := range plan.StillDeleted(undelete.Outcome{}) {
		losses[left.Object.Object] = left.Reason
	}
	for _, left := range plan.Left {
		row("stays deleted", left.String()+": "+cmp.Or(losses[left.Object.Object], left.Reason)+details(left))
	}
	for _, note := range plan.Notes {
		names := nameAll(note.Objects)
		if !s.Wide && len(note.Objects) > undelete.FewNames {
			names = fmt.Sprintf("%s (-o wide names all %d)", undelete.NameSome(note.Objects), len(note.Objects))
		}
		row("note", strings.TrimPrefix(names+": "+note.Text, ": "))
	}
}

func nameAll(objects []undelete.Object) string {
	var names []string
	for _, o := range objects {
		names = append(names, o.String())
	}
	return strings.Join(names, ", ")
}

// details returns the end of the reason for an object that another one has replaced. It names no values.
func details(left undelete.Left) (text string) {
	if len(left.Differs) == 0 {
		return ""
	}
	text = ": " + strings.Join(left.Differs[:min(len(left.Differs), undelete.FewNames)], ", ")
	if more := len(left.Differs) - undelete.FewNames; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	if left.Volume != "" {
		return text + "; the old data is on the volume " + left.Volume
	}
	return strings.TrimSuffix(text+"; "+left.Risk, "; ")
}

// countKinds returns for example "2 deployments, 1 namespace", the most frequent kind first.
func countKinds(objects []undelete.Object) string {
	counts, singular := map[string]int{}, map[string]string{}
	for _, o := range objects {
		counts[o.Resource]++
		singular[o.Resource] = strings.ToLower(cmp.Or(o.Kind, strings.TrimSuffix(o.Resource, "s")))
	}
	kinds := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	for i, kind := range kinds {
		if counts[kind] == 1 {
			kinds[i] = "1 " + singular[kind]
		} else {
			kinds[i] = fmt.Sprintf("%d %s", counts[kind], kind)
		}
	}
	return strings.Join(kinds, ", ")
}
