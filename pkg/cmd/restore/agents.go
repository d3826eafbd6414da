package restore

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// agentsLimit is how long the look for the agents in another state may delay a restore.
const agentsLimit = time.Minute

// agentsIn returns the backup agents in a state. ok is false if that can't be read, which doesn't prevent a restore.
func agentsIn(ctx context.Context, state past.Source) (found []recover.Agent, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, agentsLimit)
	defer cancel()
	prefix, err := past.FindPrefix(ctx, state)
	if err == nil {
		found, err = recover.ReadAgents(ctx, state, prefix)
	}
	return found, err == nil
}

// archivedAgents returns the agents in the archive's newest state, or none if that can't be read.
func (o *restoreOptions) archivedAgents(ctx context.Context) (found []recover.Agent) {
	ctx, cancel := context.WithTimeout(ctx, agentsLimit)
	defer cancel()
	o.NoticeTTY("looking for backup agents in the archive's newest state")
	spec := o.spec
	spec.Notice, spec.Etcd = nil, nil
	state, err := source.Open(ctx, spec, source.Latest(), func(state *source.State) (err error) {
		found, err = recover.ReadAgents(ctx, state, state.Prefix)
		return err
	})
	if err == nil {
		_ = state.Close() // only read
	}
	return found
}

// compareAgents finds what a backup lacks of the agents. It asks the archive, which may be nil, if that goes on after the
// backup and the node's data doesn't.
func (o *recoverOptions) compareAgents(ctx context.Context, backup *recover.Review, left recover.Look, archive *source.Plan) {
	states := backup.Agents
	if archive != nil && archive.Highest > backup.Revision && (left.Revision <= backup.Revision || left.Damage != "") {
		if archived := o.source.archivedAgents(ctx); archived != nil {
			states.Latest = archived
		}
	}
	o.source.gaps = recover.CompareAgents(states)
}

// compareAgents finds what a restored file lacks of the agents of the running cluster, or else of the archive.
func (o *restoreOptions) compareAgents(ctx context.Context, from *source.Restorable, found running) {
	latest := found.agents
	if !o.live && from.Plan != nil && mayUndoDaemonSets(from.Plan, from.Loss) {
		latest = o.archivedAgents(ctx)
	}
	if latest == nil || from.File.Contents.Partial {
		return
	}
	file, size, done, err := from.File.Reader()
	if err != nil {
		return
	}
	defer done()
	data, err := past.OpenDatabase(ctx, file, size)
	if err != nil {
		return
	}
	defer data.Close() //nolint:errcheck // only read
	if restored, ok := agentsIn(ctx, data); ok {
		o.gaps = recover.CompareAgents(recover.AgentStates{Restored: restored, Latest: latest})
	}
}

// mayUndoDaemonSets reports whether the archive's newest state is worth reading. loss doesn't list the changes in another
// timeline, nor always those in a base that is rewound.
func mayUndoDaemonSets(p *source.Plan, loss *restore.LossReport) bool {
	if p.Highest > int64(p.Newest) || p.Chain.Base.Info.Last > p.Revision {
		return true
	}
	if loss != nil {
		for _, r := range loss.Resources {
			if strings.HasPrefix(r.Resource, "daemonsets") {
				return true
			}
		}
	}
	return false
}

// viewAgents shows what the restored state lacks of the backup agents, and how to get it back. way are the flags that
// choose the cluster.
func viewAgents(s *render.Screen, gaps []recover.AgentGap, way []string) {
	for _, gap := range gaps {
		cli.ViewWarning(s, warning.Advisory("%s", gap.Problem))
		if gap.Install == nil {
			s.Text(2, gap.Fix, render.Plain)
			continue
		}
		s.Text(2, gap.Fix+":", render.Plain)
		reinstall := slices.Concat([]string{"agent", "install"}, gap.Install, way)
		s.Line(render.Cell{Text: "  " + command.New(command.Nothing, reinstall...).String()})
	}
}
