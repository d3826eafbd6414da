package cli

import (
	"cmp"
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// programEnv corresponds to --program.
const programEnv = "KUBECTL_ETCD_PROGRAM"

// copyIfNotPulled belongs to each question about relays with the release's image.
const copyIfNotPulled = "If a node can't pull that image, a privileged pod puts this program into " + node.ProgramHome + " there."

// NodeProgram returns the file to copy to nodes, given the value of --program. It is empty if the user has named none.
func (s *Session) NodeProgram(flag string) string { return cmp.Or(flag, s.Getenv(programEnv)) }

// AddProgram adds --program.
func AddProgram(flags *pflag.FlagSet, file *string) {
	flags.StringVar(file, "program", "", "`FILE` of kubectl-etcd for the nodes, if this one can't run on them (or "+programEnv+")")
}

// Builds returns what finds the builds of this program for the nodes.
func (s *Session) Builds() node.ProgramFinder {
	f := node.ProgramFinder{
		Version: s.Version, Image: s.ReleaseImage,
		Agree: func(ctx context.Context, question string) (bool, error) {
			if s.yes() || !s.AtTerminal() {
				return s.yes(), nil
			}
			return s.Confirm(ctx, question)
		},
		Notice: func(text string) {
			if _, again := s.saidOfBuilds.LoadOrStore(text, true); !again { // a command may need the builds twice
				s.NoticeWrapped("%s", text)
			}
		},
	}
	if cache, err := os.UserCacheDir(); err == nil {
		f.Cache = filepath.Join(cache, BinaryName, "nodes")
	}
	return f
}

// missingBuildHints say how to get a build, which depends on how this program was installed.
func missingBuildHints(err *node.MissingBuildError) (hints []command.Text) {
	if err.CanBuild {
		hints = append(hints, command.Textf("to build it now, and allow all that the command does: %s", rerun.Add("--yes")))
	}
	switch {
	case err.Package != "":
		return append(hints, command.Textf("to build it yourself: CGO_ENABLED=0 GOOS=linux GOARCH=%s go install %s", command.Quote(err.Architecture), command.Quote(err.Package)))
	case err.OtherVersion:
		hints = append(hints, command.Textf("to use the builds of this version, leave out --program and unset %s", programEnv))
	case err.Released:
		hints = append(hints, command.Textf("unpack all files of this release's archive into %s", err.Dir))
	default:
		hints = append(hints, command.Textf("in a checkout, this builds all that bin/kubectl-etcd needs: make build linux"))
	}
	return append(hints, command.Textf("or pass a build of this version with GOOS=linux GOARCH=%s CGO_ENABLED=0: %s", command.Quote(err.Architecture), rerun.Set("--program", rerun.File)))
}

// notStartedHints are for a copy that doesn't start on its node.
func notStartedHints(err *node.StartError) []command.Text {
	if err.Mount == "" {
		return Texts("if fapolicyd or a similar tool guards that node, allow the programs in %s there, then run this again: %s", node.ProgramHome, SameAgain)
	}
	return []command.Text{
		command.Textf("allow programs there until the next reboot, as root on that node: mount -o remount,exec %s", command.Quote(err.Mount)),
		command.Textf("then run this again: %s", SameAgain),
	}
}
