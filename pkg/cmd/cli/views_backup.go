package cli

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// Ago writes an age in its largest fitting unit, such as "6s ago" or "3h ago".
func Ago(age time.Duration) string { return duration.HumanDuration(max(age, time.Second)) + " ago" }

// ExactlyAgo is like [Ago], to the second. It doesn't hide that a time is in the future, which shows a wrong clock.
func ExactlyAgo(age time.Duration) string {
	text := render.Duration(max(age.Abs().Round(time.Second), time.Second))
	if age < -time.Second {
		return text + " in the future"
	}
	return text + " ago"
}

// BackupWord returns the word for the state of a backup.
func BackupWord(b agent.Backup) (string, render.Tone) {
	switch b.State {
	case agent.Good:
		return string(b.State), render.Good
	case agent.Degraded, agent.None:
		return string(b.State), render.Warn
	case agent.Unknown:
		return "not known", render.Dim
	}
	return string(b.State), render.Bad
}

// VerdictWord returns the word for a finding on a screen.
func VerdictWord(code verdict.Code) string {
	words := map[verdict.Code]string{
		verdict.WrongClock: "wrong clock", verdict.OtherCluster: "other cluster", verdict.NotVerified: "not verified",
		verdict.TwoHistories: "two histories", verdict.WrongKeys: "wrong keys", verdict.NoRebuild: "no rebuild",
	}
	return cmp.Or(words[code], string(code))
}

// BackupState returns that word as a cell, and a sentence about it.
func BackupState(s *render.Screen, b agent.Backup) (state render.Cell, summary string) {
	return s.State(BackupWord(b)), BackupSummary(b)
}

// BackupSummary says in a few words how far a continuous backup is.
func BackupSummary(b agent.Backup) string {
	stored := "nothing is stored yet"
	if b.Stored != nil {
		stored = "up to " + Ago(b.Stored.Age)
	}
	switch b.State {
	case agent.None:
		if b.Recording {
			return "no agent records this cluster"
		}
		return "no agent backs up this etcd"
	case agent.Unknown:
		return "no writer has reported how far it is"
	case agent.Stopped:
		if b.Stored == nil {
			return "no agent writes"
		}
		return "no agent writes; stored at least " + stored
	case agent.Lost:
		return "backups are missing from " + command.Quote(b.Archive)
	case agent.Damaged:
		if !b.Proofs.Failing() {
			return "objects in " + command.Quote(b.Archive) + " are damaged"
		}
		return "the proof of " + command.Quote(b.Archive) + " failed " + Ago(b.Proofs.Failed.Age)
	case agent.Late:
		if b.Stored != nil {
			stored = "only " + stored
		}
		return stored + " in " + command.Quote(b.Archive)
	}
	if b.Recording {
		return stored + " in " + command.Quote(b.Archive) + ", for undo"
	}
	proven := "not proven"
	if b.Proofs.Passed != nil {
		proven = "proven " + Ago(b.Proofs.Passed.Age)
	}
	return stored + " in " + command.Quote(b.Archive) + ", " + proven
}

// BackupFix returns the next step for a backup, if it needs one.
func BackupFix(b agent.Backup) command.Text {
	if b.Recording {
		return recordingFix(b)
	}
	troubled := slices.IndexFunc(b.Agents, func(a agent.Agent) bool { return a.Report != nil && a.Report.Problem != "" })
	explained := b.State.Fails() && troubled >= 0 // one more agent would have the same problem
	switch {
	case b.State == agent.Good:
		return FilesFix(b)
	case b.State == agent.None:
		return command.Textf("start the continuous backup: %s", InstallAgent)
	case b.State == agent.Lost:
		return command.Textf("see what is lost, and how to get it back: %s", onArchive(b, "backups"))
	case b.State == agent.Damaged && !b.Proofs.Failing():
		return command.Textf("see what is intact: %s", onArchive(b, "verify"))
	case b.Proofs.Failed != nil && b.Proofs.Failed.Age < verdict.FailureShown && b.State != agent.Late:
		return command.Textf("a new full backup follows by itself; find out what else is damaged: %s", onArchive(b, "verify"))
	case len(b.Agents) == 0 && b.Name != "":
		return command.Textf("see why: kubectl describe daemonset -n %s %s", command.Quote(b.Namespace), command.Quote(b.Name))
	case slices.ContainsFunc(b.Agents, func(a agent.Agent) bool { return a.Single }):
		return command.Textf("see how to replace it: %s", command.New(command.Kubernetes, "agent", "install"))
	case !explained && !NewNodeFix(b).IsZero():
		return NewNodeFix(b)
	case slices.ContainsFunc(b.Agents, func(a agent.Agent) bool { return a.Report != nil && a.Report.OtherCluster }):
		return command.Textf("give this cluster an archive of its own: %s", command.New(command.Kubernetes, "agent", "install", "--archive-name", "ARCHIVE-NAME"))
	case slices.ContainsFunc(b.Agents, func(a agent.Agent) bool { return a.Report != nil && a.Report.OtherWriter != "" }):
		return command.Textf("uninstall the agents of the copy, or give them another --archive-name; it takes up to 10 minutes until that shows")
	case b.Verdict.Fails() && b.Verdict.Code == verdict.TwoHistories:
		return command.Textf("if this is a restore test, uninstall its agents; otherwise see which history is which: %s", onArchive(b, "backups"))
	case b.Verdict.Code == verdict.WrongKeys:
		return command.Textf("install the agents again, which names the key and the flag for it: %s", command.New(command.Kubernetes, "agent", "install"))
	case b.Verdict.Code == verdict.Unproven:
		return command.Textf("run the proof now: %s", command.New(command.Kubernetes, "agent", "status", "--prove"))
	case b.Name == "":
		if i := slices.IndexFunc(b.Agents, func(a agent.Agent) bool { return a.Silent != "" }); i >= 0 {
			return command.Textf("find out on %s why the agent's process hangs; this shows its ID: ss -ltnp sport = :%d", b.Agents[i].Node, agent.DefaultPort)
		}
		return command.Text{}
	}
	a, writes := b.Writer()
	degraded := writes && b.State == agent.Degraded
	if degraded && a.Report.GapAge != nil && *a.Report.GapAge < verdict.FailureShown {
		return command.Textf("see which moments are missing: %s", onArchive(b, "backups"))
	}
	i := troubled
	if !explained {
		i = slices.IndexFunc(b.Agents, func(a agent.Agent) bool { return a.Problem() != "" })
	}
	if i >= 0 && (!writes || a.Problem() == "") {
		a = b.Agents[i]
	} else if !writes {
		a = b.Agents[0]
	} else if a.Problem() == "" {
		a = lastWriter(a, b.Agents)
	}
	if b.State == agent.Degraded && b.Proofs.Skipped != nil && a.Problem() == "" {
		return command.Textf("run the proof again: %s", command.New(command.Kubernetes, "agent", "status", "--prove"))
	}
	if fix := FilesFix(b); b.State == agent.Degraded && a.Problem() == "" && b.NodeFiles != nil && b.NodeFiles.Setting == agent.FilesOn && !fix.IsZero() {
		return fix
	}
	if fix := heartbeatFix(a); b.State == agent.Degraded && !fix.IsZero() {
		return fix
	}
	return command.Textf("read its log: kubectl logs -n %s %s", command.Quote(a.Namespace), command.Quote(a.Pod))
}

// heartbeatFix returns the next step for a writer that works, and whose calls don't reach the heartbeat's service.
func heartbeatFix(a agent.Agent) command.Text {
	if a.Problem() != "" || a.Report == nil || a.Report.Heartbeat == nil {
		return command.Text{}
	}
	switch h := a.Report.Heartbeat; {
	case h.Silent != "" && !a.Report.Proofs.Off:
		return command.Textf("run the proof now: %s", command.New(command.Kubernetes, "agent", "status", "--prove"))
	case h.Silent == "" && h.Problem != "":
		return command.Textf("check the service, or put another URL into %s (Helm: heartbeatURL) and run: %s",
			HeartbeatEnv, command.New(command.Kubernetes, "agent", "install"))
	}
	return command.Text{}
}

// onArchive returns a command that reads the archive of a backup.
func onArchive(b agent.Backup, name string) command.Command {
	reads := []string{name}
	if i := slices.IndexFunc(b.Agents, func(a agent.Agent) bool { return a.Report != nil }); i >= 0 {
		if _, etcdName, _ := strings.Cut(b.Agents[i].Report.Name, "/"); etcdName != "" && etcdName != "main" {
			reads = append(reads, "--etcd", etcdName)
		}
	}
	if b.Namespace != "kube-system" { // readers look for agents only there
		readsThere := slices.Concat(reads, []string{"--archive", cmp.Or(b.Archive, "LOCATION")})
		return command.New(command.Nothing, readsThere...)
	}
	return command.New(command.FoundArchive, reads...)
}

// lastWriter returns the writer that began last. Of two, that is the one that has not seen the other's notes.
func lastWriter(writer agent.Agent, agents []agent.Agent) agent.Agent {
	for _, a := range agents {
		if a.Report != nil && a.Report.Writes && a.Report.Since < writer.Report.Since {
			writer = a
		}
	}
	return writer
}

// FilesFix returns the next step for a backup that lacks files of the nodes, unless the user wants it so.
func FilesFix(b agent.Backup) command.Text {
	if b.NodeFiles != nil && b.NodeFiles.Setting == agent.FilesUndecided {
		return command.Textf("store the cluster's keys too (Helm: nodeFiles.enabled=true): %s",
			command.New(command.Kubernetes, "agent", "install", "--store-node-files"))
	}
	for _, a := range b.Agents {
		switch r := a.Report; {
		case r == nil || r.NodeFiles == nil || r.NodeFiles.Problem == "":
		case r.NodeFiles.Unmounted == nil:
			return command.Textf("fix that on %s; its agent tries again within a minute", a.Node)
		case r.NodeFiles.Unmounted.File:
			return command.Textf("let the agents see that file (Helm: nodeFiles.folders): %s", command.New(command.Kubernetes, "agent", "install"))
		default:
			folder := r.NodeFiles.Unmounted.Path
			return command.Textf("let the agents see that file (Helm: nodeFiles.folders): %s", command.New(command.Kubernetes, "agent", "install", "--node-files-folder", folder))
		}
	}
	return command.Text{}
}

// RebuildSummary says whether the backup has what a rebuild of the cluster needs. It is empty if nothing is known.
func RebuildSummary(b agent.Backup) string {
	files := b.NodeFiles
	switch {
	case files == nil:
		return ""
	case files.Setting == agent.FilesOff:
		return "not from this backup: it is set to store no keys of the nodes"
	case files.Setting == agent.FilesUndecided:
		return "not from this backup: it lacks the cluster's keys, which agent install --store-node-files adds"
	case files.ExternalCA:
		return "not from this backup alone: a CA's private key is not on the nodes"
	case len(files.Stored) == 0:
		return "not known: no agent has confirmed that its node's files are stored"
	}
	var others []string
	for _, a := range b.Agents {
		if !slices.Contains(files.Stored, a.Node) {
			others = append(others, a.Node)
		}
	}
	summary := "keys and manifests are stored for " + strings.Join(files.Stored, ", ")
	if len(others) > 0 {
		summary += ", but not confirmed for " + strings.Join(others, ", ")
	}
	return summary
}

// BackupLine shows the state of a backup in status, and what it lacks to rebuild the cluster.
func BackupLine(s *render.Screen, b agent.Backup) {
	word, tone := BackupWord(b)
	summary := BackupSummary(b)
	if b.State != agent.Good && (!b.Recording || b.State != agent.None) {
		summary = word + ": " + summary
		if len(b.Reasons) > 0 {
			summary += "; " + etcd.Shorten(errors.New(b.Reasons[0])) // agent status has all of it
		}
	}
	if b.Recording {
		s.Finding(tone, "recording", summary)
		return
	}
	s.Finding(tone, "backup", summary)
	switch files := b.NodeFiles; {
	case files == nil:
	case files.Setting != agent.FilesOn || files.ExternalCA || len(files.Stored) < max(len(b.Agents), 1):
		s.Finding(render.Dim, "rebuild", RebuildSummary(b))
	case s.Wide:
		s.Finding(render.Good, "rebuild", RebuildSummary(b))
	}
}
