package restorecmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/warning"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/views"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/members"
	"github.com/kubectl-etcd/kubectl-etcd/internal/restore/fit"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// viewNodes shows what is left on each node.
func viewNodes(s *render.Screen, nodes []*remote.Node) {
	table := render.Table{Columns: []render.Column{
		{Title: "NODE"}, {Title: "ADDRESS"}, {Title: "ETCD"}, {Title: "API SERVER"}, {Title: "DATA"}, {Title: "RECOVERY"},
	}}
	state := func(good bool, yes, no string) render.Cell {
		if good {
			return s.State(yes, render.Good)
		}
		return s.State(no, render.Bad)
	}
	for _, n := range slices.SortedFunc(slices.Values(nodes), func(a, b *remote.Node) int { return strings.Compare(a.Member, b.Member) }) {
		recovery := "-"
		if n.State.Plan != nil {
			recovery = n.State.Phase.String()
		}
		part := func(p node.Part, works bool) render.Cell {
			if slices.Contains(n.Late, string(p)) {
				return s.State("no answer", render.Warn)
			}
			return state(works, "works", "down")
		}
		table.Rows = append(table.Rows, []render.Cell{
			{Text: n.Member}, {Text: n.Host}, part(node.Etcd, n.Quorum), part(node.APIServer, n.Answers),
			state(n.HasData() || n.Quorum, "readable", "lost"), {Text: recovery},
		})
	}
	s.Table(table)
	if slices.ContainsFunc(nodes, func(n *remote.Node) bool { return len(n.Late) > 0 }) {
		s.Text(0, "What gave no answer may only be slow: to wait longer, raise --timeout", render.Dim)
	}
	for _, n := range nodes {
		if n.Damage != "" && s.Wide {
			views.Fact(s, n.Member, "%s", n.Damage)
		}
	}
}

// recoverSource is something that a control plane can start from.
type recoverSource struct {
	Name     string `json:"name"`
	Revision int64  `json:"revision"`
	Chosen   bool   `json:"chosen,omitempty"`
}

// viewSources compares the sources by what they lose. The newest is the first.
func viewSources(s *render.Screen, sources []recoverSource) {
	table := render.Table{Columns: []render.Column{{Title: "SOURCE", Min: 20}, {Title: "REVISION", Right: true}, {Title: "LOSES"}, {Title: "PLAN"}}}
	for _, source := range sources {
		loses, plan := "nothing known", render.Cell{Text: "-"}
		switch behind := sources[0].Revision - source.Revision; {
		case behind >= restore.DefaultBump: // a restore has raised the revisions
			loses = "all changes since"
		case behind > 0:
			loses = etcd.Count(int(behind), "change")
		}
		if source.Chosen {
			plan = s.State("restore", render.Good)
		}
		table.Rows = append(table.Rows, []render.Cell{{Text: source.Name}, {Text: fmt.Sprint(source.Revision)}, {Text: loses}, plan})
	}
	s.Table(table)
}

// viewMembers shows the members of the new cluster, and where a source disagrees. lists are those of all sources.
func viewMembers(s *render.Screen, names []string, leftOut []members.Other, lists []members.List) {
	slices.Sort(names)
	views.Fact(s, "members", "%s", strings.Join(names, ", "))
	if backup := members.Labels(members.Backup, lists); len(backup) > 0 && !slices.Equal(backup, names) {
		views.Fact(s, "", "the backup has other members: %s", strings.Join(backup, ", "))
	}
	sources := map[members.Source]string{
		members.Etcd: "etcd", members.Data: "a node's data", members.Backup: "the backup", members.Manifest: "a manifest",
		members.Nodes: "the Nodes", members.BackupNodes: "the backup's Nodes",
	}
	for _, o := range leftOut {
		why := "listed in " + sources[o.Sources[0]]
		switch {
		case o.Lost:
			why = "named as lost"
		case o.Moved:
			why = "an earlier address, " + why
		case o.Name == "":
			why += " without a name, so it may never have started"
		}
		state := map[members.Reply]string{
			"": "no etcd answered there in time (if it is only slow, raise --timeout)",

			members.Stranger: "another program answers there", members.Runs: "its etcd still runs",
			members.Closed: "that machine is on, so make sure that its etcd doesn't start",
		}[o.Reply]
		if len(o.PeerURLs) == 0 {
			state = "its address is not known, so make sure that it is switched off"
		}
		views.Fact(s, "left out", "%s, %s; %s", o, why, state)
	}
}

// viewSize compares the size of the restored database with the quota. The size is 0 if it is not known.
func viewSize(s *render.Screen, size int64, quota fit.Quota) {
	if size == 0 {
		views.Fact(s, "size", "not known yet; each node compares it with its quota before it is stopped")
		return
	}
	views.Fact(s, "size", "about %s", quota.Describe(size))
	if quota.From != "" && quota.Tight(size) {
		views.Warning(s, warning.Advisory("etcd will soon be full; raise --quota-backend-bytes to %d", fit.Needed(size)))
	}
}

// viewUnseen warns if the members whose data can't be read were a majority, which could confirm writes by itself.
func viewUnseen(s *render.Screen, nodes []*remote.Node) {
	all, read := nodes[0].Members, 0
	for _, n := range nodes {
		if n.HasData() {
			read++
		}
	}
	if len(all)-read > len(all)/2 {
		warnOfUnseen(s)
	}
}

func warnOfUnseen(s *render.Screen) {
	views.Warning(s, warning.Advisory("the other members may have confirmed writes that this data lacks; those are lost"))
}

// viewUndoneSince shows what an undo loses.
func viewUndoneSince(s *render.Screen, left recover.Look) {
	if left.New > 0 && left.Revision > left.New {
		views.Fact(s, "undone", "the %s since the recovery", etcd.Count(left.Revision-left.New, "change"))
	} else {
		views.Fact(s, "undone", "all changes since the recovery")
	}
}

// viewReview shows what a user should know about a backup before it is restored.
func viewReview(s *render.Screen, r *recover.Review, flags command.Flags) {
	if !r.Time.IsZero() {
		views.Fact(s, "state of", "%s, by the cluster's clock", render.Time(r.Time))
	}
	if r.Foreign {
		views.Warning(s, warning.Advisory("check that this backup is from this cluster: it names another certificate authority"))
	}
	views.Warnings(s, r.Cautions)
	if len(r.Deleting) == 0 {
		return
	}
	views.Warning(s, warning.Advisory("in this backup, Kubernetes is deleting %s, and will go on. To prevent that, restore an earlier state.",
		firstNames(r.Deleting)))
	if r.Before > 0 {
		s.Line(render.Cell{Text: "  " + rerun.Set("--to-revision", rerun.From(&r.Before)).Without("--latest", "--at").With(flags)})
	}
}

// firstNames lists up to ten names, and counts the others.
func firstNames(all []string) string {
	names := strings.Join(all[:min(len(all), 10)], ", ")
	if len(all) > 10 {
		names += fmt.Sprintf(" and %d more", len(all)-10)
	}
	return names
}

// viewRecovered shows what works after a recovery, and what needs attention.
func viewRecovered(s *render.Screen, p *recover.Proof) {
	if len(p.Problems) == 0 {
		s.Line(s.State("ok", render.Good), render.Cell{Text: ": the control plane works again", Tone: render.Strong})
	} else {
		s.Line(s.State("recovered", render.Warn), render.Cell{Text: ", but not everything works", Tone: render.Strong})
	}
	viewProof(s, p)
}

func viewProof(s *render.Screen, p *recover.Proof) {
	for _, problem := range p.Problems {
		s.Say(4, render.Cell{Text: "  "}, s.State(problem, render.Bad))
	}
	if len(p.Members) > 1 {
		views.Fact(s, "etcd", "%s have the same data, up to revision %d", strings.Join(p.Members, ", "), p.Revision)
	}
	if p.Node != "" {
		views.Fact(s, "tested", "a pod was created, scheduled to %s, and deleted", p.Node)
	}
	for _, node := range p.Silent {
		if slices.Contains(p.Gone, node) {
			continue
		}
		s.Say(4, render.Cell{Text: "  "}, s.State(node+" does not report: see whether the node and its kubelet run", render.Warn))
	}
	var unasked []string
	for _, node := range slices.Sorted(maps.Keys(p.Strays)) {
		if pods := p.Strays[node]; len(pods) > 0 {
			s.Say(4, render.Cell{Text: "  "}, s.State(node+" still ran pods that Kubernetes no longer knows ("+firstNames(pods)+"): if they stay, run there: systemctl restart kubelet", render.Warn))
		} else if !slices.Contains(p.Silent, node) {
			unasked = append(unasked, node)
		}
	}
	if len(unasked) > 0 {
		s.Say(4, render.Cell{Text: "  "}, s.State("can't see which pods run on "+firstNames(unasked)+": look there for pods that Kubernetes no longer knows: crictl pods", render.Warn))
	}
	for _, node := range p.Unknown {
		s.Say(4, render.Cell{Text: "  "}, s.State(node+" joined the cluster later: to add it again, restart its kubelet: systemctl restart kubelet", render.Warn))
	}
	for _, name := range p.Outside {
		s.Say(4, render.Cell{Text: "  "}, s.State(name+" was created later: create it again in Kubernetes, or delete it at its provider", render.Warn))
	}
	if len(p.Pending) > 0 {
		s.Say(4, render.Cell{Text: "  "}, s.State("certificate requests wait for approval; list them: kubectl get csr", render.Warn))
	}
}
