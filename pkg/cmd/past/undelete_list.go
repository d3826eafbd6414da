package past

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
)

func viewDeletions(s *render.Screen, list *undo.Deletions, flags command.Flags) {
	s.Header()
	if len(list.Accidents) > 0 {
		s.Gap()
		viewAccidents(s, list.Accidents, list.Now, false)
		s.Gap()
	}
	viewBesideAccidents(s, list)
	if list.Forgetting != "" {
		s.Finding(render.Warn, "", list.Forgetting)
		if s.Wide {
			s.Note("a snapshot keeps them for --from-file: "+command.New(command.Cluster, "backup").With(flags), render.Plain)
		}
	}
	objects := 0
	for _, a := range list.Accidents {
		objects += a.Objects
	}
	switch {
	case len(list.Accidents) > 1 && !s.Wide:
		s.Result(render.Warn, "missing", fmt.Sprintf("%s of %d accidents; -o wide shows --since and --until of each",
			s.Count(int64(objects), "object"), len(list.Accidents)))
	case len(list.Accidents) > 0:
		s.Result(render.Warn, "missing", s.Count(int64(objects), "object"))
	case len(list.Changed) > 0:
		s.Result(render.Warn, "different", "the old content of "+s.Count(int64(len(list.Changed)), "object")+" is missing")
	case len(list.Orphans) > 0:
		s.Result(render.Warn, "", "what is missing comes back only by its name, or with its owner")
	case len(list.Begun) > 0:
		s.Result(render.Warn, "", "what is missing was deleted before the history begins")
	case len(list.Unreturned) > 0:
		s.Result(render.Warn, "", "what is missing has a controller, which may have deleted it on purpose")
	case list.Partial || len(list.Unread) > 0:
		s.Result(render.Warn, "not known", "no deletion was found"+whyUnknown(s, list))
	case list.FromBackup:
		since, until := periodOf(s, list)
		s.Result(render.Good, "ok", fmt.Sprintf("nothing is missing that the backup has from %s to %s", since, until))
	default:
		since, _ := periodOf(s, list)
		s.Result(render.Good, "ok", "nothing is missing that was deleted since "+since)
	}
	for _, step := range list.NextSteps {
		s.Next("hint", step.With(flags).String())
	}
}

// viewBesideAccidents shows what no accident has, and what was not looked at.
func viewBesideAccidents(s *render.Screen, list *undo.Deletions) {
	if list.Partial && len(list.Accidents) > 0 && len(list.Gaps) == 0 {
		s.Finding(render.Warn, "", limitsOf(s, list))
	}
	viewReach(s, list)
	if n := len(list.Compared); n > 0 {
		s.Finding(render.Dim, "", fmt.Sprintf("older deletions were looked for in %s back to %s; what existed only between two of them is not known",
			s.Count(int64(n), "backup"), s.When(list.Compared[n-1])))
	}
	viewReplaced(s, list)
	if len(list.Orphans) > 0 {
		s.Finding(render.Warn, "", "was deleted with an owner that exists again, or that -n or -l leaves out: "+summarize(list.Orphans))
	}
	if len(list.Begun) > 0 {
		s.Finding(render.Warn, "", "its deletion began before the history does: "+summarize(list.Begun))
	}
	if len(list.Unreturned) > 0 {
		s.Finding(render.Warn, "", "was deleted, and its controller has not created it again: "+summarize(list.Unreturned))
	}
	if list.Sealed > 0 {
		s.Finding(render.Warn, "", "not shown: "+s.Count(int64(list.Sealed), "object")+" with encrypted labels; --encryption-config reads them")
	}
	if list.Undone > 0 {
		s.Finding(render.Dim, "", "not shown: "+s.Count(int64(list.Undone), "object")+" that an undo has deleted; --all shows them")
	}
	if hidden := list.Housekeeping - len(list.Unreturned); hidden > 0 {
		s.Finding(render.Dim, "", "not shown: "+s.Count(int64(hidden), "object")+" that Kubernetes has cleaned up; --all shows them")
	}
}

// viewReach shows what an API server has not shown, unless the result says that.
func viewReach(s *render.Screen, list *undo.Deletions) {
	found := len(list.Accidents)+len(list.Changed)+len(list.Orphans)+len(list.Begun)+len(list.Unreturned) > 0
	if list.Namespace != "" {
		s.Finding(render.Dim, "", "only namespace "+list.Namespace+" is read; -n chooses another")
	}
	if len(list.Unread) > 0 && found {
		s.Finding(render.Dim, "", "not known, because they can't be listed: "+undo.SomeTypes(list.Unread))
	}
	if len(list.Gaps) > 0 && (found || len(list.Unread) > 0) {
		s.Finding(render.Dim, "", undo.DescribeGaps(list.Gaps))
	}
	hasOlder := len(list.Accidents) > 0 && list.Accidents[len(list.Accidents)-1].Since <= list.From
	if since, _ := periodOf(s, list); list.Earliest > 0 && (hasOlder || s.Wide) {
		s.Finding(render.Dim, "", "before "+since+", only about the last 100 changes of each type are known")
	}
}

// whyUnknown ends the sentence that no deletion was found.
func whyUnknown(s *render.Screen, list *undo.Deletions) string {
	switch since, _ := periodOf(s, list); {
	case len(list.Unread) > 0:
		return " since " + since + ", but these can't be listed: " + undo.SomeTypes(list.Unread)
	case len(list.Gaps) > 0:
		return " since " + since + ", but " + undo.DescribeGaps(list.Gaps)
	}
	return ", but " + limitsOf(s, list)
}

// viewReplaced shows the deleted objects whose names others have now.
func viewReplaced(s *render.Screen, list *undo.Deletions) {
	var texts []string
	changed := map[registry.Object]bool{}
	for _, r := range slices.Backward(list.Changed) {
		texts, changed[r.Object.Object] = append(texts, r.String()+" was deleted; "+r.Reason.String()+details(r.Left)), true
	}
	if same := slices.DeleteFunc(slices.Clone(list.Replaced), func(o history.Object) bool { return changed[o.Object] }); len(same) > 0 {
		s.Finding(render.Dim, "", "was deleted, but exists again and is left alone: "+summarize(same))
	}
	for _, text := range firstOf(s, texts) {
		s.Finding(render.Warn, "", text)
	}
}

// periodOf returns the ends of the changes that were read, for a sentence.
func periodOf(s *render.Screen, list *undo.Deletions) (since, until string) {
	return momentText(s, list.Begin, list.From), momentText(s, list.End, list.To)
}

// limitsOf says what a partial list has read.
func limitsOf(s *render.Screen, list *undo.Deletions) string {
	since, until := periodOf(s, list)
	if list.Gap {
		return fmt.Sprintf("the changes from %s to %s have a gap", since, until)
	}
	return fmt.Sprintf("only the changes from %s to %s were read", since, until)
}

// viewAccidents shows the values for --since and --until if periods is set, and with -o wide. now may be zero.
func viewAccidents(s *render.Screen, accidents []history.Accident, now time.Time, periods bool) {
	table := render.Table{Limit: limitOn(s, 6), Columns: []render.Column{
		{Title: "DELETED"}, {Title: "SINCE", Right: true, Wide: !periods}, {Title: "UNTIL", Right: true, Wide: !periods},
		{Title: "OBJECTS", Right: true}, {Title: "WHAT", Below: true},
	}}
	for _, a := range accidents {
		when, since, until := s.When(a.At), strconv.FormatInt(a.Since, 10), strconv.FormatInt(a.Until, 10)
		switch {
		case !a.Before.IsZero(): // no period brings them back
			when, since, until = when+" to "+s.When(a.Before), "-", "-"
		case a.Later:
			when = "after the backup"
		case a.At.IsZero():
			when = "time not recorded"
		case !now.IsZero():
			when = cli.Ago(now.Sub(a.At))
		}
		table.Rows = append(table.Rows, []render.Cell{
			{Text: when}, {Text: since, Tone: render.Dim}, {Text: until, Tone: render.Dim},
			{Text: s.Number(int64(a.Objects))}, {Text: summarize(a.Roots), Tone: render.Strong},
		})
	}
	s.Table(table)
	if !s.Wide {
		return
	}
	for _, a := range accidents {
		s.Title(fmt.Sprintf("since %d:", a.Since))
		for _, root := range a.Roots {
			s.Item(root.String(), render.Plain)
		}
	}
}

// summarize returns for example "namespace shop, 11 CRDs, 7 clusterroles, 3 more". What holds other objects comes first.
func summarize(objects []history.Object) string {
	const some = 3
	var kinds [][]history.Object
	for _, o := range objects {
		i := slices.IndexFunc(kinds, func(kind []history.Object) bool { return kind[0].ResourceName() == o.ResourceName() })
		if i < 0 {
			i, kinds = len(kinds), append(kinds, nil)
		}
		kinds[i] = append(kinds[i], o)
	}
	weight := func(kind []history.Object) int {
		return map[string]int{"namespaces": 4, "customresourcedefinitions": 3, "statefulsets": 2, "deployments": 2, "daemonsets": 2, "persistentvolumeclaims": 1}[kind[0].Resource]
	}
	slices.SortStableFunc(kinds, func(a, b []history.Object) int { return cmp.Or(weight(b)-weight(a), len(b)-len(a)) })
	var parts []string
	more := len(objects)
	for _, kind := range kinds[:min(len(kinds), some)] {
		o := kind[0]
		one, many := strings.ToLower(cmp.Or(o.Kind, registry.Singular(o.Resource))), o.Resource
		if many == "customresourcedefinitions" {
			one, many = "CRD", "CRDs"
		}
		if more -= len(kind); len(kind) == 1 {
			parts = append(parts, one+" "+strings.TrimPrefix(o.Namespace+"/"+o.Name, "/"))
		} else {
			parts = append(parts, fmt.Sprintf("%d %s", len(kind), many))
		}
	}
	if more > 0 {
		parts = append(parts, fmt.Sprintf("%d more", more))
	}
	return strings.Join(parts, ", ")
}
