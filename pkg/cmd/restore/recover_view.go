package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// viewTroubledNodes is viewNodes, unless all of them work.
func viewTroubledNodes(s *render.Screen, nodes []*recover.Remote) {
	troubled := slices.ContainsFunc(nodes, func(n *recover.Remote) bool { return !n.Quorum || !n.Answers })
	if troubled || s.Wide && len(nodes) > 0 {
		viewNodes(s, nodes)
	}
}

// viewNodes shows what is left on each node.
func viewNodes(s *render.Screen, nodes []*recover.Remote) {
	table := render.Table{Columns: []render.Column{
		{Title: "NODE"}, {Title: "ADDRESS", Hide: 1}, {Title: "ETCD"}, {Title: "API SERVER"}, {Title: "DATA"}, {Title: "RECOVERY"},
	}}
	state := func(good bool, yes, no string) render.Cell {
		if good {
			return s.State(yes, render.Good)
		}
		return s.State(no, render.Bad)
	}
	for _, n := range slices.SortedFunc(slices.Values(nodes), func(a, b *recover.Remote) int { return strings.Compare(a.Member, b.Member) }) {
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
	s.Gap()
	s.Table(table)
	if slices.ContainsFunc(nodes, func(n *recover.Remote) bool { return len(n.Late) > 0 }) {
		s.Note("What gave no answer may only be slow: to wait longer, raise --timeout", render.Dim)
	}
	for _, n := range nodes {
		if n.Damage != "" && s.Wide {
			s.Fact(n.Member, n.Damage)
		}
	}
	s.Gap()
}

// viewSources compares the sources by what they lose. The newest is the first.
func viewSources(s *render.Screen, sources []recover.Candidate) {
	table := render.Table{Columns: []render.Column{{Title: "SOURCE", Min: 20}, {Title: "REVISION", Right: true}, {Title: "LOSES"}, {Title: "PLAN"}}}
	for _, source := range sources {
		loses, plan := "nothing known", render.Cell{Text: "-"}
		if behind := sources[0].Revision - source.Revision; behind > 0 {
			loses = changesBehind(behind)
		}
		if source.Chosen {
			plan = s.State("restore", render.Good)
		}
		table.Rows = append(table.Rows, []render.Cell{{Text: source.Name}, {Text: fmt.Sprint(source.Revision)}, {Text: loses}, plan})
	}
	s.Gap()
	s.Table(table)
}

// viewMembers shows the members of the new cluster, and where a source disagrees.
func viewMembers(s *render.Screen, names, backup []string, leftOut []recover.OtherMember) {
	names = slices.Sorted(slices.Values(names))
	s.Fact("members", strings.Join(names, ", "))
	if len(backup) > 0 && !slices.Equal(backup, names) {
		s.Note("the backup has other members: "+strings.Join(backup, ", "), render.Plain)
	}
	sources := map[recover.ListSource]string{
		recover.ListedByEtcd: "etcd", recover.ListedByData: "a node's data", recover.ListedByBackup: "the backup", recover.ListedByManifest: "a manifest",
		recover.ListedByNodes: "the Nodes", recover.ListedByBackupNodes: "the backup's Nodes",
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
		state := map[recover.PeerReply]string{
			"": "no etcd answered there in time (if it is only slow, raise --timeout)",

			recover.PeerStranger: "another program answers there", recover.PeerRuns: "its etcd still runs",
			recover.PeerClosed: "that machine is on, so make sure that its etcd doesn't start",
		}[o.Reply]
		if len(o.PeerURLs) == 0 {
			state = "its address is not known, so make sure that it is switched off"
		}
		s.Fact("left out", fmt.Sprintf("%s, %s; %s", o, why, state))
	}
}

// viewSize compares the size of the restored database with the quota. The size is 0 if it is not known.
func viewSize(s *render.Screen, size int64, quota restore.Quota) {
	if size == 0 {
		s.Fact("size", "not known yet; each node compares it with its quota before it is stopped")
		return
	}
	if s.Wide || quota.Tight(size) {
		s.Fact("size", "about "+quota.Describe(size))
	}
	if quota.From != "" && quota.Tight(size) {
		cli.ViewWarning(s, warning.Advisory(warning.Cost, "etcd will soon be full; raise --quota-backend-bytes to %d", restore.QuotaNeeded(size)))
	}
}

// viewReview shows what a user should know about a backup before it is restored.
func viewReview(s *render.Screen, r *recover.Review, flags command.Flags) {
	if r.Foreign {
		cli.ViewWarning(s, warning.Advisory(warning.Cost, "check that this backup is from this cluster: it names another certificate authority"))
	}
	cli.ViewWarnings(s, r.Cautions)
	if len(r.Deleting) == 0 {
		return
	}
	cli.ViewWarning(s, warning.Advisory(warning.Cost, "in this backup, Kubernetes is deleting %s, and will go on. To prevent that, restore an earlier state.",
		firstNames(r.Deleting)))
	if r.Before > 0 {
		s.Command(rerun.Set("--to-revision", rerun.From(&r.Before)).Without("--latest", "--at").With(flags))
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
