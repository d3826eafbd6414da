package agent

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

var agentColumns = []render.Column{{Title: "NODE", Min: 8}, {Title: "AGENT"}, {Title: "POD", Min: 12, Hide: 1}, {Title: "VERSION", Hide: 2}}

// viewAgents shows the agents of a backup, how far it is, and the verdict. keep is from toKeep.
func viewAgents(s *render.Screen, b agent.Backup, keep string, fix command.Text) {
	if len(b.Agents) > 0 {
		table := render.Table{Columns: agentColumns}
		for _, a := range b.Agents {
			version := ""
			if a.Report != nil {
				version = a.Report.Version
			}
			table.Rows = append(table.Rows, []render.Cell{{Text: cli.Dash(a.Node)}, agentRole(s, a), {Text: a.Pod}, {Text: cli.Dash(version)}})
		}
		s.Table(table)
		s.Line()
	}
	if writer, ok := b.Writer(); ok {
		viewWriter(s, writer.Report)
		if keep != "" {
			cli.ViewFact(s, "files", "%s", keep)
		}
	}
	viewFiles(s, b)
	if _, ok := b.Writer(); ok || b.NodeFiles != nil {
		s.Line()
	}
	state, summary := cli.BackupState(s, b)
	s.Say(2, state, render.Cell{Text: ": " + summary, Tone: render.Strong})
	for _, reason := range b.Reasons {
		s.Item(reason, render.Plain)
	}
	cli.ViewFix(s, fix)
}

func agentRole(s *render.Screen, a agent.Agent) render.Cell {
	switch r := a.Report; {
	case a.Down != "":
		return s.State("down", render.Bad)
	case r == nil:
		return s.State("unknown", render.Dim)
	case r.Writes && r.Problem == "":
		return s.State("writer", render.Good)
	case r.Writes:
		return s.State("writer", render.Warn)
	case r.Ready:
		return s.State("standby", render.Good)
	}
	return s.State("failing", render.Bad)
}

func viewWriter(s *render.Screen, r *agent.Report) {
	cli.ViewFact(s, "archive", "%s, under the name %s", command.Quote(r.Archive), r.Name)
	if r.Stored != nil {
		cli.ViewFact(s, "stored", "up to revision %d, %s", r.Stored.Revision, cli.Ago(r.Stored.Age))
	}
	if r.Waiting > 0 {
		cli.ViewFact(s, "waiting", "%s with changes, on the disk of %s", etcd.Count(r.Waiting, "file"), r.Node)
	}
	if r.Base != nil {
		cli.ViewFact(s, "full", "last %s, every %s", cli.Ago(r.Base.Age), deadline.Setting.Format(r.Every))
	}
	switch p := r.Proofs; {
	case p.Off:
		cli.ViewFact(s, "proof", "turned off")
	case p.Failing():
		cli.ViewFact(s, "proof", "failed %s", cli.Ago(p.Failed.Age))
	case p.Passed != nil:
		cli.ViewFact(s, "proof", "passed %s: %s", cli.Ago(p.Passed.Age), proofLine(p.Passed))
	default:
		cli.ViewFact(s, "proof", "none yet")
	}
	if r.Problem != "" {
		cli.ViewFact(s, "error", "%s", r.Problem)
	}
}

// viewFiles shows how old each node's files are, and what was left out.
func viewFiles(s *render.Screen, b agent.Backup) {
	if b.NodeFiles == nil {
		return
	}
	if b.NodeFiles.Setting != agent.FilesOn {
		cli.ViewFact(s, "files", "none of the nodes: this backup can't rebuild lost machines")
		return
	}
	label := "files"
	for _, a := range b.Agents {
		cli.ViewFact(s, label, "%s: %s", a.Node, filesLine(a))
		if label = ""; a.Report == nil || a.Report.NodeFiles == nil {
			continue
		}
		for _, left := range a.Report.NodeFiles.LeftOut {
			cli.ViewFact(s, "", "  left out %s", left)
		}
	}
}

func filesLine(a agent.Agent) string {
	if a.Report == nil {
		return "not known"
	}
	r := a.Report.NodeFiles
	switch {
	case r == nil:
		return "its agent stores none"
	case r.Age == nil:
		return "none known to be stored: " + cmp.Or(r.Problem, r.Waiting)
	case !r.Current:
		return "last stored " + cli.Ago(*r.Age) + "; " + cmp.Or(r.Problem, r.Waiting)
	case r.Problem != "":
		return etcd.Count(r.Files, "file") + ", stored " + cli.Ago(*r.Age) + ", incomplete"
	}
	return etcd.Count(r.Files, "file") + ", stored " + cli.Ago(*r.Age) + ", unchanged since"
}

func proofLine(p *agent.Proof) string {
	return fmt.Sprintf("revision %d has the same hash as on %s", p.Revision, strings.Join(p.Agree, ", "))
}
