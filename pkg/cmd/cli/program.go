package cli

import (
	"cmp"
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// NodeProgram returns the file to copy to nodes, given the value of --program. It is empty if the user has named none.
func (s *Session) NodeProgram(flag string) string { return cmp.Or(flag, s.Getenv(node.ProgramEnv)) }

// AddProgram adds --program.
func AddProgram(flags *pflag.FlagSet, file *string) {
	flags.StringVar(file, "program", "", "`FILE` of kubectl-etcd for the nodes, if this one can't run on them (or "+node.ProgramEnv+")")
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
		Notice: func(w warning.Warning) {
			if _, again := s.saidOfBuilds.LoadOrStore(w.String(), true); !again { // a command may need the builds twice
				s.Warn(w)
			}
		},
		Wait: s.wait,
	}
	if cache, err := os.UserCacheDir(); err == nil {
		f.Cache = filepath.Join(cache, BinaryName, "nodes")
	}
	return f
}
