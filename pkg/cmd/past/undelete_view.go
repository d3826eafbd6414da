package past

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

func (o *undeleteOptions) print(done undo.Result) error {
	if done.Verdict == undo.OK && len(o.Shortfalls()) > 0 {
		done.Verdict = undo.Incomplete
	}
	return o.Print(render.Object{Kind: "Undeletion", Name: done.Plan.Target.Name, Value: done}, func(s *render.Screen) { viewUndeletion(s, done) })
}

// viewUndeletion shows the result of a write, or else the plan and why nothing was written.
func viewUndeletion(s *render.Screen, done undo.Result) {
	if done.Outcome != nil {
		viewUndeleted(s, done)
		return
	}
	viewUndeletePlan(s, done.Plan)
	switch {
	case done.Plan.Acts():
		viewCautions(s, done.Plan, "")
		cli.NothingChanged(s)
	case len(done.Plan.StillDeleted())+len(done.UnreadFiles) > 0:
		s.Result(render.Bad, string(undo.Incomplete), "this command can't bring back what is missing")
	default:
		s.Result(render.Good, "nothing to do", "there is nothing to bring back")
	}
}

// viewQuestion shows what the user agrees to.
func viewQuestion(s *render.Screen, plan *planner.Plan) {
	viewUndeletePlan(s, plan)
	viewCautions(s, plan, ". This command keeps them in memory until it ends")
}

// viewCautions shows what the user should know before a plan runs. meanwhile follows the time at which etcd may forget.
func viewCautions(s *render.Screen, plan *planner.Plan, meanwhile string) {
	c := plan.Cautions
	if c.RestartCollector {
		s.Warning(fmt.Sprintf("restart the leading kube-controller-manager first, or its garbage collector deletes %s again; %s",
			s.Count(int64(plan.Checked), "object"), undo.HowToRestartCollector))
	}
	if len(c.OtherEtcds) > 0 {
		s.Finding(render.Warn, "", strings.Join(c.OtherEtcds, ", ")+" are in another etcd, and don't come back with this command")
	}
	if plan.ByAPIServer && (plan.Writes() || plan.Actions == nil) {
		s.Finding(render.Warn, "", "these are copies with new UIDs, made through admission; owner references are updated, but what else knows "+
			"the old UIDs is not; only custom resources keep their status, if you may write it")
	}
	if c.PastAdmission {
		s.Finding(render.Warn, "", "this writes directly to etcd, past admission webhooks and the audit log")
	}
	if !c.ForgottenFrom.IsZero() {
		s.Finding(render.Warn, "", "etcd may forget them from "+s.When(c.ForgottenFrom)+" on"+meanwhile)
	}
	viewTerminating(s, c)
}

// viewTerminating shows the deletions that have to end first. What is urgent comes last.
func viewTerminating(s *render.Screen, c planner.Cautions) {
	if len(c.Terminating) > 0 {
		s.Finding(render.Warn, "", "still being deleted: "+planner.NameSome(c.Terminating)+"; the command waits for that, and offers to end it if it is blocked")
	}
	disks := "the disks of " + s.Count(int64(len(c.Endangered)), "volume")
	switch {
	case len(c.Endangered) == 0:
	case c.Protects:
		s.Finding(render.Bad, "", "go on at once: Kubernetes is about to delete "+disks+", which the command protects first")
	default:
		s.Finding(render.Bad, "", "Kubernetes is about to delete "+disks+", which can't be protected without its API server")
	}
}

// viewMissing shows the deleted objects that are not back, and what was not read.
func viewMissing(s *render.Screen, done undo.Result) {
	named := map[registry.Object]bool{}
	var alone, missing []string
	for _, left := range done.Outcome.Conflict {
		asGood := left.IsMadeAgain() && !s.Wide // such as a Deployment's new ReplicaSet
		if asGood || left.Reason.IsNotCreated() {
			continue
		}
		alone = append(alone, left.String()+" was left alone: "+left.Reason.String()+differences(left))
		named[left.Object.Object] = true
	}
	for _, left := range done.Missing {
		if !named[left.Object.Object] {
			missing = append(missing, left.String()+" is missing: "+left.Reason.String())
			named[left.Object.Object] = true
		}
	}
	for _, text := range firstOf(s, alone) {
		s.Finding(render.Warn, "", text)
	}
	for _, text := range firstOf(s, missing) {
		s.Finding(render.Bad, "", text)
	}
	if n := len(done.UnreadFiles); n > 0 {
		s.Finding(render.Bad, "", "the objects of "+s.Count(int64(n), "file")+" that can't be read may be missing")
	}
	if unread := done.Plan.Unread; len(unread) > 0 {
		s.Finding(render.Warn, "", "not known, because they can't be listed: "+undo.SomeTypes(unread))
	}
}

func verdictTone(verdict undo.Verdict) render.Tone {
	return map[undo.Verdict]render.Tone{undo.OK: render.Good, undo.Incomplete: render.Bad, undo.NotChecked: render.Warn}[verdict]
}

func viewUndeleted(s *render.Screen, done undo.Result) {
	viewMissing(s, done)
	is := "is"
	if done.Plan.Target.Name == "" {
		is = "are"
	}
	back := "brought back"
	if done.Verdict == undo.OK && len(done.Plan.Unread) == 0 {
		back = done.Plan.Target.Describe() + " " + is + " back"
	}
	s.Result(verdictTone(done.Verdict), string(done.Verdict),
		fmt.Sprintf("%s: %s in %s", back, s.Count(int64(done.Back()), "object"), render.Duration(done.Outcome.Took)))
}

// stateOf says which state of its target a plan brings back.
func stateOf(s *render.Screen, plan *planner.Plan) string {
	switch {
	case len(plan.Objects) == 1 && plan.Objects[0].Held != "" && plan.Target.Name != "":
		return "stuck in Terminating"
	case plan.Revision == 0:
		return "as they were before they were deleted"
	case plan.DeletedAt != nil:
		return fmt.Sprintf("deleted %s, at %s", cli.ExactlyAgo(s.Now.Sub(*plan.DeletedAt)), s.When(*plan.DeletedAt))
	case plan.At.IsZero() && !plan.ByRevision && !s.Wide:
		return "as it was before it was deleted"
	}
	return "as it was at " + momentText(s, plan.At, plan.Revision)
}

// viewUndeletePlan shows what comes back, what Kubernetes creates by itself, and what stays deleted.
func viewUndeletePlan(s *render.Screen, plan *planner.Plan) {
	s.Header(plan.Target.Describe(), stateOf(s, plan))
	s.Gap()
	if all := plan.Cautions.Accidents; all != nil {
		viewAccidents(s, all, plan.Cautions.Now, true)
		s.Finding(render.Warn, "", fmt.Sprintf("these are %d separate accidents; for one of them, pass its --since and --until", len(all)))
		s.Gap()
	}
	viewDeleted(s, plan)
}

// viewDeleted shows what becomes of a plan's deleted objects, and the notes.
func viewDeleted(s *render.Screen, plan *planner.Plan) {
	viewReturning(s, plan)
	var copies, lost, notes []string
	for _, left := range plan.NewUID {
		copies = append(copies, left.String()+": "+left.Reason.String())
	}
	same := slices.DeleteFunc(slices.Clone(plan.Left), func(left planner.Left) bool { return left.Reason.Code != reason.ExistsAgain })
	counted := len(same) > 1 && !s.Wide
	if counted {
		s.Fact("exists again", countKinds(planner.ObjectsOf(same))+"; -o wide names them")
	}
	for _, left := range plan.Left {
		if counted && left.Reason.Code == reason.ExistsAgain {
			continue
		}
		lost = append(lost, left.String()+": "+left.Reason.String()+details(left))
	}
	for _, note := range plan.Notes {
		names := nameAll(note.Objects)
		if !s.Wide && len(note.Objects) > planner.FewNames {
			names = fmt.Sprintf("%s (-o wide names all %d)", planner.NameSome(note.Objects), len(note.Objects))
		}
		notes = append(notes, strings.TrimPrefix(names+": "+note.Text, ": "))
	}
	viewFacts(s, "gets a new UID", firstOf(s, copies))
	viewFacts(s, "stays deleted", firstOf(s, lost))
	viewFacts(s, "note", notes)
	s.Gap()
}

// viewReturning shows what exists again after a plan has run. No risk is left out.
func viewReturning(s *render.Screen, plan *planner.Plan) {
	if len(plan.Objects) > 0 {
		s.Fact("comes back", countKinds(plan.Objects))
	}
	chosen := slices.DeleteFunc(slices.Clone(plan.Objects), func(o planner.Object) bool { return !plan.Target.Is(o.Object) })
	if s.Wide {
		for _, o := range plan.Objects {
			s.Fact("", o.String())
		}
	} else if plan.Target.Resource == "" && len(chosen) > 0 {
		s.Fact("among them", planner.NameSome(chosen)+"; -o wide names all")
	}
	if plan.Checked > 0 {
		s.Fact("waits first", "15 seconds, or Kubernetes' garbage collector would delete "+s.Count(int64(plan.Checked), "object")+" again")
	}
	var kept, risks []string
	for _, o := range plan.Objects {
		if o.Held != "" {
			kept = append(kept, o.String()+": its deletion waits for "+o.Held+", and is cancelled")
		}
		if o.Risk != "" {
			risks = append(risks, o.String()+": "+o.Risk)
		}
	}
	viewFacts(s, "is kept", firstOf(s, kept))
	viewFacts(s, "check", risks)
	if len(plan.Rebuilt) > 0 {
		s.Fact("recreated", countKinds(planner.ObjectsOf(plan.Rebuilt))+": Kubernetes does that by itself")
	}
}

func viewFacts(s *render.Screen, name string, texts []string) {
	for _, text := range texts {
		s.Fact(name, text)
	}
}

func nameAll(objects []planner.Object) string {
	var names []string
	for _, o := range objects {
		names = append(names, o.String())
	}
	return strings.Join(names, ", ")
}

// differences names the fields in which an object differs from the one that has replaced it. It names no values.
func differences(left planner.Left) (text string) {
	if len(left.Differs) == 0 {
		return ""
	}
	text = ": " + strings.Join(left.Differs[:min(len(left.Differs), planner.FewNames)], ", ")
	if more := len(left.Differs) - planner.FewNames; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// details returns the end of the reason for an object that another one has replaced.
func details(left planner.Left) string {
	text := differences(left)
	if text == "" {
		return ""
	}
	if left.Volume != "" {
		return text + "; the old data is on the volume " + left.Volume
	}
	return strings.TrimSuffix(text+"; "+left.Risk, "; ")
}

// countKinds returns for example "2 deployments, 1 namespace", the most frequent kind first.
func countKinds(objects []planner.Object) string {
	counts, singular := map[string]int{}, map[string]string{}
	for _, o := range objects {
		counts[o.Resource]++
		singular[o.Resource] = strings.ToLower(cmp.Or(o.Kind, registry.Singular(o.Resource)))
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
