package restore

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// viewAgents shows what the restored state lacks of the backup agents, and how to get it back. way are the flags that
// choose the cluster.
func viewAgents(s *render.Screen, gaps []recover.AgentGap, way []string) {
	for _, gap := range gaps {
		cli.ViewWarning(s, warning.Advisory(warning.State, "%s", gap.Problem))
		if gap.Install == nil {
			s.Note(gap.Fix, render.Plain)
			continue
		}
		s.Note(gap.Fix+":", render.Plain)
		reinstall := slices.Concat([]string{"agent", "install"}, gap.Install, way)
		s.Command(command.New(command.Nothing, reinstall...).String())
	}
}
