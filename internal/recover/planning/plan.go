package planning

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/machines"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/members"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// ErrGivenUp refuses an undo that was confirmed in advance, because the last recovery was given up. It is a
// [recover.ErrUndone].
var ErrGivenUp = fmt.Errorf("%w", recover.ErrUndone)

// Plan is a new recovery of all nodes.
type Plan struct {
	Sources []Source        // the newest first
	Backup  *recover.Review // nil unless a node has received a backup
	// Others, Size and Machines are those of [remote.Findings], after Examine.
	Others   []members.Other
	Size     int64
	Machines machines.Changes

	nodes   []*remote.Node
	jobs    []remote.Job
	started bool
}

// Callbacks are what [Prepare] needs from its caller.
type Callbacks struct {
	// Send gives a node the backup that the request names, with [SendFile] or [SendArchive]. It may change the archive's
	// plan to another base.
	Send func(context.Context, *remote.Node) (*recover.Review, error)
	// Warn reports a risk. backup is nil if none is restored.
	Warn func(warning Warning, backup *recover.Review)
}

// Prepare chooses the data, has the first node check it if it is a backup, and makes the nodes' jobs. It stops nothing.
// The first node must have the newest data, as from [remote.Open]. archive is nil unless the request names one.
//
// It returns a plan even with an error: call [Plan.Close] in any case.
func Prepare(ctx context.Context, nodes []*remote.Node, r Request, archive *Archive, call Callbacks) (*Plan, error) {
	p := &Plan{nodes: nodes, Sources: onNodes(nodes)}
	kind, err := choose(nodes, r, archive)
	if err != nil {
		return p, err
	}
	job := r.job()
	if archive != nil {
		job.Highest = archive.Highest
	}
	switch kind {
	case OldData, OlderData:
		if kind == OlderData {
			call.Warn(WarnAlreadyUndone, nil)
		}
		p.Sources = append(p.Sources, Source{Kind: kind, Revision: newestOld(nodes).Old, Chosen: true})
		p.jobs, err = remote.Undo(nodes, job)
	case SnapshotFile, ArchiveState:
		if p.Backup, err = call.Send(ctx, nodes[0]); err != nil {
			return p, err
		}
		if err := CheckOwner(p.Backup.Owner, r.OverrideOwner); err != nil {
			return p, err
		}
		if !knowsPods(nodes, p.Backup, archive) {
			call.Warn(WarnMovedPods, p.Backup)
		}
		p.Sources = append(p.Sources, Source{Kind: kind, Revision: p.Backup.Revision, Chosen: true})
		p.jobs, err = remote.Restore(nodes, job, p.Backup)
	default:
		if archive != nil {
			p.Sources = append(p.Sources, Source{Kind: ArchiveState, Revision: int64(archive.Plan.Revision)})
		}
		if p.jobs, err = remote.Rescue(nodes, job); err == nil {
			p.Sources[0].Chosen = true
		}
	}
	slices.SortStableFunc(p.Sources, func(a, b Source) int { return cmp.Compare(b.Revision, a.Revision) })
	return p, err
}

// CheckOwner returns a [recover.ManagedError] if another tool manages the control plane. owner may be nil.
func CheckOwner(owner *discover.Owner, override bool) error {
	if owner == nil || !owner.Managed || override {
		return nil
	}
	return &recover.ManagedError{Owner: *owner}
}

// Examine returns a [recover.ObstacleError] if something on the nodes would make the recovery fail. If their program is
// too old to say, the error is [errors.ErrUnsupported].
func (p *Plan) Examine(ctx context.Context, overruled []recover.ObstacleKind) error {
	found, err := remote.Examine(ctx, p.jobs)
	var names []string
	for _, n := range p.nodes {
		names = append(names, n.Member)
	}
	p.Machines = found.Machines.Among(names)
	if p.Others, p.Size = found.Others, found.Size; err != nil {
		return err
	}
	return Refuse(found.Obstacles, overruled)
}

// Refuse returns a [recover.ObstacleError] unless the user has overruled all obstacles.
func Refuse(found []recover.Obstacle, overruled []recover.ObstacleKind) error {
	found = slices.DeleteFunc(slices.Clone(found), func(o recover.Obstacle) bool { return slices.Contains(overruled, o.Kind) })
	if len(found) == 0 {
		return nil
	}
	return &recover.ObstacleError{Obstacles: found}
}

// Loss returns what a snapshot or the old data changes in the newest data, by resource. It is nil for other sources,
// if nothing newer is left, or if the node can't tell.
func (p *Plan) Loss(ctx context.Context) *restore.LossReport {
	chosen := p.Chosen()
	if chosen.Kind == NodeData || chosen.Kind == ArchiveState || !p.CanUndo() || p.nodes[0].Revision <= chosen.Revision {
		return nil
	}
	report, _ := remote.Loss(ctx, p.jobs) // the plan still has the number of changes
	return report
}

// Chosen returns the data that the control plane starts from.
func (p *Plan) Chosen() Source {
	return p.Sources[slices.IndexFunc(p.Sources, func(s Source) bool { return s.Chosen })]
}

// CanUndo reports whether there is old data to go back to afterwards.
func (p *Plan) CanUndo() bool {
	return remote.Quorum(p.nodes) || slices.ContainsFunc(p.nodes, (*remote.Node).HasData)
}

// Run starts the recovery, and waits for its result. notice gets what the nodes report, from several goroutines.
func (p *Plan) Run(ctx context.Context, notice func(string)) (*recover.Proof, error) {
	p.started = true
	return remote.Run(ctx, p.jobs, notice)
}

// Close removes the backup from the node that has received it, unless the recovery was started.
func (p *Plan) Close(ctx context.Context) error {
	if p.Backup == nil || p.started {
		return nil
	}
	return p.nodes[0].Discard(ctx)
}
