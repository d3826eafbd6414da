package cmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

var agentColumns = []render.Column{{Title: "NODE", Min: 8}, {Title: "AGENT"}, {Title: "POD", Min: 12, Hide: 1}, {Title: "VERSION", Hide: 2}}

// viewAgents shows the agents of a backup, how far it is, and the verdict.
func viewAgents(s *render.Screen, b agent.Backup, flags command.Flags) {
	if len(b.Agents) > 0 {
		table := render.Table{Columns: agentColumns}
		for _, a := range b.Agents {
			version := ""
			if a.Report != nil {
				version = a.Report.Version
			}
			table.Rows = append(table.Rows, []render.Cell{{Text: dash(a.Node)}, agentRole(s, a), {Text: a.Pod}, {Text: dash(version)}})
		}
		s.Table(table)
		s.Line()
	}
	if writer, ok := b.Writer(); ok {
		viewWriter(s, writer.Report)
		s.Line()
	}
	state, summary := backupState(s, b)
	s.Say(2, state, render.Cell{Text: ": " + summary, Tone: render.Strong})
	for _, reason := range b.Reasons {
		s.Item(reason, render.Plain)
	}
	viewFix(s, backupFix(b).With(flags))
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
	fact(s, "archive", "%s, under the name %s", r.Archive, r.Name)
	if r.Stored != nil {
		fact(s, "stored", "up to revision %d, %s", r.Stored.Revision, ago(r.Stored.Age))
	}
	if r.Waiting > 0 {
		fact(s, "waiting", "%s with changes, on the disk of %s", etcd.Count(r.Waiting, "file"), r.Node)
	}
	if r.Base != nil {
		fact(s, "full", "last %s, every %s", ago(r.Base.Age), shortDuration(r.Every))
	}
	switch p := r.Proofs; {
	case p.Off:
		fact(s, "proof", "turned off")
	case p.Failing():
		fact(s, "proof", "failed %s", ago(p.Failed.Age))
	case p.Passed != nil:
		fact(s, "proof", "passed %s: %s", ago(p.Passed.Age), proofLine(p.Passed))
	default:
		fact(s, "proof", "none yet")
	}
	if r.Problem != "" {
		fact(s, "error", "%s", r.Problem)
	}
}

func proofLine(p *agent.Proof) string {
	return fmt.Sprintf("revision %d has the same hash as on %s", p.Revision, strings.Join(p.Agree, ", "))
}

// ago writes an age in its largest fitting unit, such as "6s ago" or "3h ago".
func ago(age time.Duration) string { return duration.HumanDuration(max(age, 0)) + " ago" }

// backupState returns the word for the state of a backup, and a sentence about it.
func backupState(s *render.Screen, b agent.Backup) (state render.Cell, summary string) {
	word, tone := string(b.State), render.Bad
	switch b.State {
	case agent.Good:
		tone = render.Good
	case agent.Degraded, agent.None:
		tone = render.Warn
	case agent.Unknown:
		word, tone = "not known", render.Dim
	}
	return s.State(word, tone), backupSummary(b)
}

func backupSummary(b agent.Backup) string {
	stored := "nothing is stored yet"
	if b.Stored != nil {
		stored = "up to " + ago(b.Stored.Age)
	}
	switch b.State {
	case agent.None:
		return "no agent backs up this etcd"
	case agent.Unknown:
		return "no writer has reported how far it is"
	case agent.Stopped:
		if b.Stored == nil {
			return "no agent writes"
		}
		return "no agent writes; stored at least " + stored
	case agent.Damaged:
		return "the proof of " + b.Archive + " failed " + ago(b.Proofs.Failed.Age)
	case agent.Late:
		if b.Stored != nil {
			stored = "only " + stored
		}
		return stored + " in " + b.Archive
	}
	proven := "not proven"
	if b.Proofs.Passed != nil {
		proven = "proven " + ago(b.Proofs.Passed.Age)
	}
	return stored + " in " + b.Archive + ", " + proven
}

// backupFix returns the next step for a backup, if it needs one.
func backupFix(b agent.Backup) command.Text {
	switch {
	case b.State == agent.Good:
		return command.Text{}
	case b.State == agent.None:
		return command.Textf("start the continuous backup: %s", installAgent)
	case b.Proofs.Failed != nil && b.Proofs.Failed.Age < agent.FailureShown && b.State != agent.Late:
		return command.Textf("a new full backup follows by itself; find out what else is damaged: %s", command.New(command.Nothing, "verify", "--archive", "LOCATION"))
	case len(b.Agents) == 0 && b.Name != "":
		return command.Textf("see why: kubectl describe daemonset -n %s %s", command.Quote(b.Namespace), command.Quote(b.Name))
	case slices.ContainsFunc(b.Agents, func(a agent.Agent) bool { return a.Single || a.LacksProgram }):
		return command.Textf("bring the agents up to date, without a gap: %s", command.New(command.Kubernetes, "agent", "install"))
	case b.Name == "":
		return command.Text{}
	}
	a, writes := b.Writer()
	if writes && b.State == agent.Degraded && a.Report.GapAge != nil && *a.Report.GapAge < agent.FailureShown {
		return command.Textf("see which moments are missing: %s", command.New(command.Nothing, "backups", "--archive", "LOCATION"))
	}
	if i := slices.IndexFunc(b.Agents, func(a agent.Agent) bool { return a.Problem() != "" }); i >= 0 && (!writes || a.Problem() == "") {
		a = b.Agents[i]
	} else if !writes {
		a = b.Agents[0]
	}
	if b.State == agent.Degraded && b.Proofs.Skipped != nil && a.Problem() == "" {
		return command.Textf("run the proof again: %s", command.New(command.Kubernetes, "agent", "status", "--prove"))
	}
	return command.Textf("read its log: kubectl logs -n %s %s", command.Quote(a.Namespace), command.Quote(a.Pod))
}

// viewBackupLine shows the state of a backup in status.
func viewBackupLine(s *render.Screen, b agent.Backup) {
	state, summary := backupState(s, b)
	label := render.Cell{Text: "backup: "}
	if b.State == agent.Good {
		s.Say(2, label, render.Cell{Text: summary})
		return
	}
	if len(b.Reasons) > 0 {
		summary += "; " + b.Reasons[0]
	}
	s.Say(2, label, state, render.Cell{Text: ": " + summary})
}
