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

// fewNames is how many objects a line names.
const fewNames = 5

func nameSome(objects []undelete.Object) string { return nameFirst(objects, fewNames) }

func nameFirst(objects []undelete.Object, some int) string {
	var names []string
	for _, o := range objects[:min(len(objects), some)] {
		names = append(names, o.String())
	}
	if len(objects) > some {
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}

func (o *undeleteOptions) print(done undeletion) error {
	done.UnreadFiles = o.unreadFiles
	if !o.dryRun {
		done = done.judged()
	}
	if done.Result == resultOK && len(o.Shortfalls()) > 0 {
		done.Result = resultIncomplete
	}
	return o.Print(render.Object{Kind: "Undeletion", Name: done.Plan.Target.Name, Value: done}, func(s *render.Screen) {
		switch {
		case done.Outcome != nil:
			viewUndeleted(s, done)
		case len(done.Plan.Objects)+len(done.Plan.NewUID) == 0:
			viewUndeletePlan(s, done.Plan)
			if len(done.missing())+len(done.UnreadFiles) > 0 {
				s.Say(2, s.State(string(resultIncomplete), render.Bad), render.Cell{Text: ": this command can't bring back what is missing", Tone: render.Strong})
				return
			}
			s.Line(render.Cell{Text: "there is nothing to bring back", Tone: render.Strong})
		default:
			viewUndeletePlan(s, done.Plan)
			text := "nothing was changed; run the command again without --dry-run to bring them back"
			if at := done.Plan.DeletedAt; at != nil && !o.spec.NamesBackup() && slices.ContainsFunc(done.Plan.Objects, isGone) {
				text += fmt.Sprintf(". etcd may forget them from %s on", render.Time(at.Add(cli.CompactionInterval)))
			}
			s.Line(render.Cell{Text: text, Tone: render.Dim})
		}
	})
}

func viewUndeleted(s *render.Screen, done undeletion) {
	is := "is"
	if done.Plan.Target.Name == "" {
		is = "are"
	}
	back := "brought back"
	if done.Result == resultOK {
		back = nameOfTarget(done.Plan.Target) + " " + is + " back"
	}
	state := s.State(string(done.Result), map[result]render.Tone{resultOK: render.Good, resultIncomplete: render.Bad, resultUnchecked: render.Warn}[done.Result])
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

// nameOfTarget returns for example "namespace shop", "deployment shop/web", or "deployments with app=web in shop".
func nameOfTarget(target undelete.Target) string {
	if target.Resource == "" {
		return "the deleted objects"
	}
	if target.Name == "" {
		name := target.Resource + " " + target.Selector.String()
		if target.Selector.Labels != nil {
			name = target.Resource + " with " + target.Selector.String()
		}
		if target.Namespace != "" {
			name += " in " + target.Namespace
		}
		return name
	}
	return strings.TrimSuffix(target.Resource, "s") + " " + strings.TrimPrefix(target.Namespace+"/"+target.Name, "/")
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
	s.Line(render.Cell{Text: nameOfTarget(plan.Target), Tone: render.Strong}, render.Cell{Text: ": " + when})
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
		row("among them", nameSome(chosen)+"; -o wide names all")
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
		row("recreated", countKinds(objectsOf(plan.Rebuilt))+": Kubernetes does that by itself")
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
		names := nameFirst(note.Objects, len(note.Objects))
		if !s.Wide && len(note.Objects) > fewNames {
			names = fmt.Sprintf("%s (-o wide names all %d)", nameSome(note.Objects), len(note.Objects))
		}
		row("note", strings.TrimPrefix(names+": "+note.Text, ": "))
	}
}

// details returns the end of the reason for an object that another one has replaced. It names no values.
func details(left undelete.Left) (text string) {
	if len(left.Differs) == 0 {
		return ""
	}
	text = ": " + strings.Join(left.Differs[:min(len(left.Differs), fewNames)], ", ")
	if more := len(left.Differs) - fewNames; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	if left.Volume != "" {
		return text + "; the old data is on the volume " + left.Volume
	}
	return strings.TrimSuffix(text+"; "+left.Risk, "; ")
}

func objectsOf(left []undelete.Left) []undelete.Object {
	objects := make([]undelete.Object, len(left))
	for i, l := range left {
		objects[i] = l.Object
	}
	return objects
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
