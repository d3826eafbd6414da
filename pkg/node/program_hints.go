package node

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// ProgramEnv corresponds to --program.
const ProgramEnv = "KUBECTL_ETCD_PROGRAM"

// Hint implements [hint.Error].
func (e *MissingBuildError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

// ways say how to get a build, which depends on how this program was installed.
func (e *MissingBuildError) ways(hint.Failure) (hints []command.Text) {
	if e.CanBuild {
		hints = append(hints, command.Textf("to build it now, and allow all that the command does: %s", rerun.Add("--yes")))
	}
	switch {
	case e.Package != "":
		return append(hints,
			command.Textf("to build it yourself: CGO_ENABLED=0 GOOS=linux GOARCH=%s go install %s", command.Quote(e.Architecture), command.Quote(e.Package)))
	case e.OtherVersion:
		hints = append(hints, command.Textf("to use the builds of this version, leave out --program and unset %s", ProgramEnv))
	case e.Released:
		hints = append(hints, command.Textf("unpack all files of this release's archive into %s", e.Dir))
	default:
		hints = append(hints, command.Textf("in a checkout, this builds all that bin/kubectl-etcd needs: make build linux"))
	}
	return append(hints, command.Textf("or pass a build of this version with GOOS=linux GOARCH=%s CGO_ENABLED=0: %s", command.Quote(e.Architecture),
		rerun.Set("--program", rerun.File)))
}

// Hint implements [hint.Error].
func (e *StartError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *StartError) ways(hint.Failure) []command.Text {
	if e.Mount == "" {
		return hint.Texts("if fapolicyd or a similar tool guards that node, allow the programs in %s there, then run this again: %s", ProgramHome, rerun.Same())
	}
	return []command.Text{
		command.Textf("allow programs there until the next reboot, as root on that node: mount -o remount,exec %s", command.Quote(e.Mount)),
		command.Textf("then run this again: %s", rerun.Same()),
	}
}
