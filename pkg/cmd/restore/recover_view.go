package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// viewNodes shows what is left on each node.
func viewNodes(s *render.Screen, nodes []*recover.Remote) {
	table := render.Table{Columns: []render.Column{
		{Title: "NODE"}, {Title: "ADDRESS"}, {Title: "ETCD"}, {Title: "API SERVER"}, {Title: "DATA"}, {Title: "RECOVERY"},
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
	s.Table(table)
	if slices.ContainsFunc(nodes, func(n *recover.Remote) bool { return len(n.Late) > 0 }) {
		s.Text(0, "What gave no answer may only be slow: to wait longer, raise --timeout", render.Dim)
	}
	for _, n := range nodes {
		if n.Damage != "" && s.Wide {
			cli.ViewFact(s, n.Member, "%s", n.Damage)
		}
	}
}

// viewSources compares the sources by what they lose. The newest is the first.
func viewSources(s *render.Screen, sources []recover.Candidate) {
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

// viewMembers shows the members of the new cluster, and where a source disagrees.
func viewMembers(s *render.Screen, names, backup []string, leftOut []recover.OtherMember) {
	names = slices.Sorted(slices.Values(names))
	cli.ViewFact(s, "members", "%s", strings.Join(names, ", "))
	if len(backup) > 0 && !slices.Equal(backup, names) {
		cli.ViewFact(s, "", "the backup has other members: %s", strings.Join(backup, ", "))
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
		cli.ViewFact(s, "left out", "%s, %s; %s", o, why, state)
	}
}

// viewSize compares the size of the restored database with the quota. The size is 0 if it is not known.
func viewSize(s *render.Screen, size int64, quota restore.Quota) {
	if size == 0 {
		cli.ViewFact(s, "size", "not known yet; each node compares it with its quota before it is stopped")
		return
	}
	cli.ViewFact(s, "size", "about %s", quota.Describe(size))
	if quota.From != "" && quota.Tight(size) {
		cli.ViewWarning(s, warning.Advisory("etcd will soon be full; raise --quota-backend-bytes to %d", restore.QuotaNeeded(size)))
	}
}

func warnOfUnseen(s *render.Screen) {
	cli.ViewWarning(s, warning.Advisory("the other members may have confirmed writes that this data lacks; those are lost"))
}

// viewUndoneSince shows what an undo loses.
func viewUndoneSince(s *render.Screen, left recover.Look) {
	if left.New > 0 && left.Revision > left.New {
		cli.ViewFact(s, "undone", "the %s since the recovery", etcd.Count(left.Revision-left.New, "change"))
	} else {
		cli.ViewFact(s, "undone", "all changes since the recovery")
	}
}

// viewReview shows what a user should know about a backup before it is restored.
func viewReview(s *render.Screen, r *recover.Review, flags command.Flags) {
	if !r.Time.IsZero() {
		cli.ViewFact(s, "state of", "%s, by the cluster's clock", render.Time(r.Time))
	}
	if r.Foreign {
		cli.ViewWarning(s, warning.Advisory("check that this backup is from this cluster: it names another certificate authority"))
	}
	cli.ViewWarnings(s, r.Cautions)
	if len(r.Deleting) == 0 {
		return
	}
	cli.ViewWarning(s, warning.Advisory("in this backup, Kubernetes is deleting %s, and will go on. To prevent that, restore an earlier state.",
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
		cli.ViewFact(s, "etcd", "%s have the same data, up to revision %d", strings.Join(p.Members, ", "), p.Revision)
	}
	if p.Node != "" {
		cli.ViewFact(s, "tested", "a pod was created, scheduled to %s, and deleted", p.Node)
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
