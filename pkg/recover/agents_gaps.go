package recover

import (
	"context"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// agentsLimit is how long the look for the agents in another state may delay a restore.
const agentsLimit = time.Minute

// AgentsIn returns the backup agents in a state. ok is false if that can't be read, which doesn't prevent a restore.
func AgentsIn(ctx context.Context, state past.Source) (found []Agent, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, agentsLimit)
	defer cancel()
	prefix, err := past.FindPrefix(ctx, state)
	if err == nil {
		found, err = readAgents(ctx, state, prefix)
	}
	return found, err == nil
}

// archivedAgents returns the agents in the archive's newest state, or none if that can't be read.
func archivedAgents(ctx context.Context, spec source.Spec, waiting func(string)) (found []Agent) {
	ctx, cancel := context.WithTimeout(ctx, agentsLimit)
	defer cancel()
	waiting("looking for backup agents in the archive's newest state")
	spec.Notice, spec.Detail, spec.Step, spec.Etcd = nil, nil, nil, nil
	if warn := spec.Warn; warn != nil {
		spec.Warn = func(w warning.Warning) {
			if !w.IsNote() { // it would be about a state that is not restored
				warn(w)
			}
		}
	}
	state, err := source.Open(ctx, spec, source.Latest(), func(state *source.State) (err error) {
		found, err = readAgents(ctx, state, state.Prefix)
		return err
	})
	if err == nil {
		_ = state.Close() // only read
	}
	return found
}

// AgentGaps returns what a backup lacks of the agents. It asks the archive, which may be nil, if that goes on after the
// backup and the node's data doesn't.
func (r Request) AgentGaps(ctx context.Context, backup *Review, left Look, archive *source.Plan) []AgentGap {
	states := backup.Agents
	nodeHasNewer := left.Revision > backup.Revision && left.Damage == ""
	if archive != nil && archive.Highest > backup.Revision && !nodeHasNewer {
		if archived := archivedAgents(ctx, r.Source, r.Progress.Step); archived != nil {
			states.Latest = archived
		}
	}
	return compareAgents(states)
}

// WithAgents returns the proof, which may be nil, with the gaps that a plan has found. An archive may have shown it more
// than the node knows.
func (p *Proof) WithAgents(gaps []AgentGap) *Proof {
	if p != nil && gaps != nil {
		p.Agents = gaps
	}
	return p
}

// GapsToArchive returns what a state from the archive in spec lacks of the agents in that archive's newest state. It is nil
// for other backups. waiting explains the delay.
func GapsToArchive(ctx context.Context, from *source.Restorable, spec source.Spec, waiting func(string)) []AgentGap {
	if from.Plan == nil || !mayUndoDaemonSets(from.Plan, from.Loss) {
		return nil
	}
	return GapsTo(ctx, from, archivedAgents(ctx, spec, waiting))
}

// GapsTo returns what a backup lacks of some agents. It is nil if the backup can't be read.
func GapsTo(ctx context.Context, from *source.Restorable, latest []Agent) []AgentGap {
	if latest == nil || from.File.Contents.Partial {
		return nil
	}
	file, size, done, err := from.File.Reader()
	if err != nil {
		return nil
	}
	defer done()
	data, err := past.OpenDatabase(ctx, file, size)
	if err != nil {
		return nil
	}
	defer data.Close() //nolint:errcheck // only read
	restored, ok := AgentsIn(ctx, data)
	if !ok {
		return nil
	}
	return compareAgents(AgentStates{Restored: restored, Latest: latest})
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
