package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// lossRows is how many namespaces the default screen names.
const lossRows = 4

// isBookkeeping reports whether Kubernetes or this program writes a resource all the time, so that its changes are no loss.
func isBookkeeping(resource string) bool {
	return history.IsTransient(resource) || resource == "ranges" || resource == "kubectl-etcd-lock"
}

// lostGroups returns the groups of a report without bookkeeping. The report may be nil.
func lostGroups(l *restore.LossReport) []restore.LossGroup {
	if l == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.Groups), func(g restore.LossGroup) bool { return isBookkeeping(g.Resource) })
}

func countObjects(groups []restore.LossGroup) (n int64) {
	for _, g := range groups {
		n += int64(g.Count)
	}
	return n
}

// viewLossTable shows what a restore does to each namespace. A cell names what people look for first, and counts the rest.
// With -o wide, the rest gets further rows.
func viewLossTable(s *render.Screen, groups []restore.LossGroup) {
	if len(groups) == 0 {
		return
	}
	rows := map[string][]restore.LossGroup{}
	for _, g := range slices.SortedStableFunc(slices.Values(groups), byInterest) {
		rows[rowOf(g)] = append(rows[rowOf(g)], g)
	}
	table := render.Table{Limit: lossRows, Columns: []render.Column{
		{Title: "NAMESPACE", Min: 14}, {Title: "REMOVED", Min: 18}, {Title: "CHANGED BACK", Min: 18}, {Title: "BROUGHT BACK", Min: 18},
	}}
	names := slices.SortedFunc(maps.Keys(rows), func(a, b string) int {
		return cmp.Or(rowRank(a)-rowRank(b), cmp.Compare(countObjects(rows[b]), countObjects(rows[a])), cmp.Compare(a, b))
	})
	for _, name := range names {
		table.Rows = append(table.Rows, namespaceRows(s, name, rows[name])...)
	}
	s.Gap()
	s.Table(table)
	s.Gap()
}

func namespaceRows(s *render.Screen, name string, groups []restore.LossGroup) (rows [][]render.Cell) {
	for column, change := range []string{restore.LossCreated, restore.LossChanged, restore.LossDeleted} {
		same := slices.DeleteFunc(slices.Clone(groups), func(g restore.LossGroup) bool { return g.Change != change })
		for i, text := range groupTexts(s, same) {
			if i == len(rows) {
				rows = append(rows, []render.Cell{{Text: name}, {Text: "-"}, {Text: "-"}, {Text: "-"}})
			}
			rows[i][column+1].Text = text
		}
	}
	return rows
}

func groupTexts(s *render.Screen, groups []restore.LossGroup) (texts []string) {
	if len(groups) > 1 && !s.Wide {
		return []string{groupText(s, groups[0]) + " +" + s.Number(countObjects(groups[1:]))}
	}
	for _, g := range groups {
		texts = append(texts, groupText(s, g))
	}
	return texts
}

// groupText returns "deployment/web" or "109 configmaps".
func groupText(s *render.Screen, g restore.LossGroup) string {
	resource, group, _ := strings.Cut(g.Resource, ".")
	if g.Count == 1 {
		resource = registry.Singular(resource)
	}
	if s.Wide && group != "" {
		resource += "." + group
	}
	switch {
	case g.Keys:
		return fmt.Sprintf("%s in %s", s.Count(int64(g.Count), "key"), g.Resource)
	case g.Name != "":
		return resource + "/" + g.Name
	}
	return s.Number(int64(g.Count)) + " " + resource
}

// clusterRow has what is in no namespace.
const clusterRow = "(cluster)"

func rowOf(g restore.LossGroup) string {
	if g.Resource == "namespaces" && g.Name != "" {
		return g.Name
	}
	return cmp.Or(g.Namespace, clusterRow)
}

// rowRank puts the users' namespaces first.
func rowRank(name string) int {
	if name == clusterRow || strings.HasPrefix(name, "kube-") {
		return 1
	}
	return 0
}

func byInterest(a, b restore.LossGroup) int {
	return cmp.Or(resourceRank(a.Resource)-resourceRank(b.Resource), b.Count-a.Count)
}

// resourceRank puts workloads first, and last what controllers make for them.
func resourceRank(resource string) int {
	switch resource {
	case "namespaces":
		return 0
	case "deployments", "statefulsets", "daemonsets", "cronjobs":
		return 1
	case "pods", "replicasets", "controllerrevisions", "endpoints", "endpointslices":
		return 3
	}
	return 2
}
