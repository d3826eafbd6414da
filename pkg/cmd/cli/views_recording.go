package cli

import (
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// InstallRecorder is the command that starts a recording.
var InstallRecorder = command.New(command.Kubernetes, "agent", "install", "s3://BUCKET/PREFIX", "--through-api")

// recordingFix is [BackupFix] for a recording.
func recordingFix(b agent.Backup) command.Text {
	install := command.New(command.Kubernetes, "agent", "install", "--through-api")
	writer, writes := b.Writer()
	switch {
	case b.State == agent.Good, b.Name == "" && b.State == agent.Unknown:
		return command.Text{}
	case b.State == agent.None:
		return command.Textf("record every change, so that undo reaches back for days: %s", InstallRecorder)
	case b.State == agent.Lost:
		return command.Textf("see what is lost, and how to get it back: %s", command.New(command.FoundArchive, "backups", "--etcd", store.RecordingFolder))
	case b.State == agent.Damaged:
		return command.Textf("see what is intact: %s", command.New(command.FoundArchive, "verify", "--etcd", store.RecordingFolder))
	case b.Removed:
		return command.Textf("install it again, beside its key file, which names the location: %s", InstallRecorder)
	case len(b.Agents) == 0:
		return command.Textf("see why: kubectl describe deployment -n %s %s; to install it again: %s", command.Quote(b.Namespace), command.Quote(b.Name), install)
	case b.Verdict.Code == verdict.WrongKeys:
		return command.Textf("install the agent again, which names the key and the flag for it: %s", install)
	case writes && len(writer.Report.Unrecorded) > 0:
		return command.Textf("its log says why: kubectl logs -n %s %s; to do without these types: %s", command.Quote(b.Namespace), command.Quote(writer.Pod),
			command.New(command.Kubernetes, "agent", "install", "--through-api", "--leave-out", strings.Join(writer.Report.Unrecorded, ",")))
	}
	a := b.Agents[max(slices.IndexFunc(b.Agents, func(a agent.Agent) bool { return a.Problem() != "" }), 0)]
	if a.Down != "" {
		return command.Textf("see why: kubectl describe pod -n %s %s", command.Quote(a.Namespace), command.Quote(a.Pod))
	}
	return command.Textf("read its log: kubectl logs -n %s %s", command.Quote(a.Namespace), command.Quote(a.Pod))
}
