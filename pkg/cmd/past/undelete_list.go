package past

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

func viewDeletions(s *render.Screen, list *undelete.Deletions) {
	if len(list.Accidents) > 0 {
		viewAccidents(s, list)
	} else if len(list.Orphans) > 0 {
		s.Text(0, "what is missing comes back only by its name, or with its owner", render.Strong)
	} else if len(list.Begun) > 0 {
		s.Text(0, "what is missing was deleted before the history begins", render.Strong)
	} else if len(list.Unreturned) > 0 {
		s.Text(0, "what is missing has a controller, which may have deleted it on purpose", render.Strong)
	} else {
		s.Text(0, nothingFound(list), render.Strong)
	}
	if list.Partial && len(list.Accidents) > 0 {
		s.Text(0, limitsOf(list), render.Warn)
	}
	if n := len(list.Compared); n > 0 {
		s.Text(0, fmt.Sprintf("older deletions were looked for in %s back to %s; what existed only between two of them is not known",
			etcd.Count(n, "backup"), render.Time(list.Compared[n-1])), render.Plain)
	}
	if len(list.Replaced) > 0 {
		s.Text(0, "was deleted, but exists again and is left alone: "+summarize(list.Replaced), render.Plain)
	}
	if len(list.Orphans) > 0 {
		s.Text(0, "was deleted with an owner that exists again, or that -n or -l leaves out: "+summarize(list.Orphans), render.Warn)
	}
	if len(list.Begun) > 0 {
		s.Text(0, "its deletion began before the history does: "+summarize(list.Begun), render.Warn)
	}
	if len(list.Unreturned) > 0 {
		s.Text(0, "was deleted, and its controller has not created it again: "+summarize(list.Unreturned), render.Warn)
	}
	if list.Sealed > 0 {
		s.Text(0, "not shown: "+etcd.Count(list.Sealed, "object")+" with encrypted labels; --encryption-config reads them", render.Warn)
	}
	if hidden := list.Housekeeping - len(list.Unreturned); hidden > 0 {
		s.Text(0, "not shown: "+etcd.Count(hidden, "object")+" that Kubernetes has cleaned up; --all shows them", render.Dim)
	}
}

// periodOf returns the ends of the changes that were read, for a sentence.
func periodOf(list *undelete.Deletions) (since, until string) {
	if list.Begin.IsZero() {
		return fmt.Sprintf("revision %d", list.From), fmt.Sprintf("revision %d", list.To)
	}
	return render.Time(list.Begin), render.Time(list.End)
}

// limitsOf says what a partial list has read.
func limitsOf(list *undelete.Deletions) string {
	since, until := periodOf(list)
	if list.Gap {
		return fmt.Sprintf("the changes from %s to %s have a gap", since, until)
	}
	return fmt.Sprintf("only the changes from %s to %s were read", since, until)
}

// nothingFound says that no accident was found, and in which time.
func nothingFound(list *undelete.Deletions) string {
	since, until := periodOf(list)
	switch {
	case list.Partial:
		return "no deletion was found, but " + limitsOf(list)
	case list.FromBackup:
		return fmt.Sprintf("nothing is missing that the backup has from %s to %s", since, until)
	}
	return "nothing is missing that was deleted since " + since
}

func viewAccidents(s *render.Screen, list *undelete.Deletions) {
	table := render.Table{Columns: []render.Column{
		{Title: "DELETED"}, {Title: "SINCE", Right: true}, {Title: "UNTIL", Right: true}, {Title: "OBJECTS", Right: true}, {Title: "WHAT", Below: true},
	}}
	for _, a := range list.Accidents {
		when, since, until := render.Time(a.At), strconv.FormatInt(a.Since, 10), strconv.FormatInt(a.Until, 10)
		switch {
		case !a.Before.IsZero(): // no period brings them back
			when, since, until = when+" to "+render.Time(a.Before), "-", "-"
		case a.Later:
			when = "after the backup"
		case a.At.IsZero():
			when = "time not recorded"
		case !list.Now.IsZero():
			when = cli.Ago(list.Now.Sub(a.At))
		}
		table.Rows = append(table.Rows, []render.Cell{
			{Text: when}, {Text: since, Tone: render.Dim}, {Text: until, Tone: render.Dim},
			{Text: strconv.Itoa(a.Objects)}, {Text: summarize(a.Roots), Tone: render.Strong},
		})
	}
	s.Table(table)
	for _, a := range list.Accidents {
		if s.Wide {
			s.Line()
			s.Line(render.Cell{Text: fmt.Sprintf("since %d:", a.Since), Tone: render.Strong})
			for _, root := range a.Roots {
				s.Item(root.String(), render.Plain)
			}
		}
	}
}

// summarize returns for example "namespace shop, 11 CRDs, 7 clusterroles, 3 more". What holds other objects comes first.
func summarize(objects []undelete.LoggedObject) string {
	const some = 3
	var kinds [][]undelete.LoggedObject
	for _, o := range objects {
		i := slices.IndexFunc(kinds, func(kind []undelete.LoggedObject) bool { return kind[0].ResourceName() == o.ResourceName() })
		if i < 0 {
			i, kinds = len(kinds), append(kinds, nil)
		}
		kinds[i] = append(kinds[i], o)
	}
	weight := func(kind []undelete.LoggedObject) int {
		return map[string]int{"namespaces": 4, "customresourcedefinitions": 3, "statefulsets": 2, "deployments": 2, "daemonsets": 2, "persistentvolumeclaims": 1}[kind[0].Resource]
	}
	slices.SortStableFunc(kinds, func(a, b []undelete.LoggedObject) int { return cmp.Or(weight(b)-weight(a), len(b)-len(a)) })
	var parts []string
	more := len(objects)
	for _, kind := range kinds[:min(len(kinds), some)] {
		o := kind[0]
		one, many := strings.ToLower(cmp.Or(o.Kind, strings.TrimSuffix(o.Resource, "s"))), o.Resource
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
