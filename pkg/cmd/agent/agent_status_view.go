package agent

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// viewAgents shows the agents of a backup, what is wrong with it, and the verdict. keep is from toKeep.
func viewAgents(s *render.Screen, b agent.Backup, keep string, fix command.Text) {
	if len(b.Agents) > 0 {
		s.Gap()
		cli.SayHidden(s, s.Table(agentTable(b)))
		s.Gap()
	}
	if writer, ok := b.Writer(); ok {
		viewWriter(s, writer.Report, b.Reasons)
		if keep != "" {
			s.Fact("files", keep)
		}
	}
	viewHistory(s, b.Proofs, b.State)
	viewFiles(s, b)
	state, summary := cli.BackupState(s, b)
	for _, reason := range b.Reasons {
		s.Finding(state.Tone, "problem", reason)
	}
	word := string(b.State)
	if b.State == agent.Unknown {
		word = "not known"
	}
	s.Result(state.Tone, word, summary)
	cli.ViewFix(s, fix)
}

func storesFiles(b agent.Backup) bool {
	return b.NodeFiles != nil && b.NodeFiles.Setting == agent.FilesOn
}

func agentTable(b agent.Backup) render.Table {
	table := render.Table{Columns: []render.Column{{Title: "NODE", Min: 8}, {Title: "AGENT"}, {Title: "VERSION", Hide: 2}, {Title: "POD", Wide: true}}}
	if storesFiles(b) {
		table.Columns = append(table.Columns, render.Column{Title: "KEYS AND MANIFESTS", Hide: 1})
	}
	for _, a := range b.Agents {
		version := ""
		if a.Report != nil {
			version = a.Report.Version
		}
		role := agentRole(a)
		row := []render.Cell{{Text: cli.Dash(a.Node)}, role, {Text: cli.Dash(version)}, {Text: a.Pod}}
		if storesFiles(b) {
			row = append(row, filesCell(a))
		}
		table.Rows, table.Marks = append(table.Rows, row), append(table.Marks, role.Tone)
	}
	return table
}

func agentRole(a agent.Agent) render.Cell {
	switch r := a.Report; {
	case a.Down != "":
		return render.Cell{Text: "down", Tone: render.Bad}
	case r == nil:
		return render.Cell{Text: "unknown", Tone: render.Dim}
	case r.Writes && r.Problem == "":
		return render.Cell{Text: "writer", Tone: render.Good}
	case r.Writes:
		return render.Cell{Text: "writer", Tone: render.Warn}
	case r.Ready:
		return render.Cell{Text: "standby", Tone: render.Good}
	}
	return render.Cell{Text: "failing", Tone: render.Bad}
}

func filesCell(a agent.Agent) render.Cell {
	if a.Report == nil {
		return render.Cell{Text: "not known", Tone: render.Dim}
	}
	switch r := a.Report.NodeFiles; {
	case r == nil:
		return render.Cell{Text: "its agent stores none", Tone: render.Warn}
	case r.Age == nil:
		return render.Cell{Text: "none known to be stored", Tone: render.Warn}
	case !r.Current:
		return render.Cell{Text: "last stored " + cli.Ago(*r.Age), Tone: render.Warn}
	case r.Problem != "":
		return render.Cell{Text: "stored " + cli.Ago(*r.Age) + ", incomplete", Tone: render.Warn}
	default:
		return render.Cell{Text: "stored " + cli.Ago(*r.Age) + ", unchanged since"}
	}
}

// viewWriter shows what the verdict and its reasons don't say about the writer.
func viewWriter(s *render.Screen, r *agent.Report, reasons []string) {
	if s.Wide {
		s.Fact("archive", command.Quote(r.Archive)+", under the name "+r.Name)
	}
	if s.Wide && r.Stored != nil {
		s.Fact("stored", fmt.Sprintf("up to revision %d, %s", r.Stored.Revision, cli.Ago(r.Stored.Age)))
	}
	if r.Base != nil {
		s.Fact("full backup", "last "+cli.Ago(r.Base.Age)+", every "+deadline.Setting.Format(r.Every))
	}
	if r.Waiting > 0 {
		s.Fact("waiting", etcd.Count(r.Waiting, "file")+" with changes, on the disk of "+r.Node)
	}
	switch p := r.Proofs; {
	case path.Base(r.Name) == store.RecordingFolder:
	case p.Off:
		s.Fact("proof", "turned off")
	case p.Failing():
		s.Fact("proof", "failed "+cli.Ago(p.Failed.Age))
	case !s.Wide:
	case p.Passed != nil:
		s.Fact("proof", "passed "+cli.Ago(p.Passed.Age)+": "+proofLine(p.Passed))
	default:
		s.Fact("proof", "none yet")
	}
	viewHeartbeat(s, r.Heartbeat, reasons)
	if !mentions(reasons, r.Problem) {
		s.Fact("error", r.Problem)
	}
}

// mentions reports whether a text is empty, or a part of one of the reasons.
func mentions(reasons []string, text string) bool {
	return strings.Contains(strings.Join(reasons, "\n"), text)
}

// viewFiles shows why a node's files are not stored, and which were left out.
func viewFiles(s *render.Screen, b agent.Backup) {
	if !storesFiles(b) {
		if b.NodeFiles != nil {
			s.Finding(render.Warn, "files", noNodeFiles)
		}
		return
	}
	for _, a := range b.Agents {
		if a.Report == nil || a.Report.NodeFiles == nil {
			continue
		}
		r := a.Report.NodeFiles
		if s.Wide && r.Age != nil {
			s.Fact("files", a.Node+": "+etcd.Count(r.Files, "file"))
		}
		if why := cmp.Or(r.Problem, r.Waiting); !r.Current && !mentions(b.Reasons, why) {
			s.Finding(render.Warn, "files", a.Node+": "+why)
		}
		if left := r.LeftOut; len(left) > 1 && !s.Wide {
			s.Fact("left out", fmt.Sprintf("%s: %s, and %d more; -o wide shows all", a.Node, left[0], len(left)-1))
		} else if len(left) > 0 {
			s.Fact("left out", a.Node+": "+strings.Join(left, ", "))
		}
	}
}

func proofLine(p *agent.Proof) string {
	return fmt.Sprintf("revision %d has the same hash as on %s", p.Revision, strings.Join(p.Agree, ", "))
}
