package recover

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// ErrGivenUp refuses an undo that was confirmed in advance, because the last recovery was given up. It is a
// [ErrUndone].
var ErrGivenUp = fmt.Errorf("%w", ErrUndone)

// Proposal is a new recovery of all nodes.
type Proposal struct {
	Sources []DataSource // the newest first
	Backup  *Review      // nil unless a node has received a backup
	// Others, Size and Machines are those of [NodeFindings], after Examine.
	Others   []OtherMember
	Size     int64
	Machines MachineChanges

	nodes   []*Remote
	jobs    []RemoteJob
	started bool
}

// Callbacks are what [Propose] needs from its caller.
type Callbacks struct {
	// Send gives a node the backup that the request names, with [SendFile] or [SendArchive]. It may change the archive's
	// plan to another base.
	Send func(context.Context, *Remote) (*Review, error)
	// Warn reports a risk. backup is nil if none is restored.
	Warn func(warning Warning, backup *Review)
}

// Propose chooses the data, has the first node check it if it is a backup, and makes the nodes' jobs. It stops nothing.
// The first node must have the newest data, as from [OpenNodes]. archive is nil unless the request names one.
//
// It returns a plan even with an error: call [Proposal.Close] in any case.
func Propose(ctx context.Context, nodes []*Remote, r Wish, archive *ArchiveSource, call Callbacks) (*Proposal, error) {
	p := &Proposal{nodes: nodes, Sources: onNodes(nodes)}
	kind, err := planningChoose(nodes, r, archive)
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
		p.Sources = append(p.Sources, DataSource{Kind: kind, Revision: newestOld(nodes).Old, Chosen: true})
		p.jobs, err = UndoOnNodes(nodes, job)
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
		p.Sources = append(p.Sources, DataSource{Kind: kind, Revision: p.Backup.Revision, Chosen: true})
		p.jobs, err = RestoreNodes(nodes, job, p.Backup)
	default:
		if archive != nil {
			p.Sources = append(p.Sources, DataSource{Kind: ArchiveState, Revision: int64(archive.Plan.Revision)})
		}
		if p.jobs, err = Rescue(nodes, job); err == nil {
			p.Sources[0].Chosen = true
		}
	}
	slices.SortStableFunc(p.Sources, func(a, b DataSource) int { return cmp.Compare(b.Revision, a.Revision) })
	return p, err
}

// CheckOwner returns a [nodecheck.ManagedError] if another tool manages the control plane. owner may be nil.
func CheckOwner(owner *discover.Owner, override bool) error {
	if owner == nil || !owner.Managed || override {
		return nil
	}
	return &nodecheck.ManagedError{Owner: *owner}
}

// Examine returns a [nodecheck.ObstacleError] if something on the nodes would make the recovery fail.
func (p *Proposal) Examine(ctx context.Context, overruled []nodecheck.ObstacleKind) error {
	found, err := Examine(ctx, p.jobs)
	var names []string
	for _, n := range p.nodes {
		names = append(names, n.Member)
	}
	p.Machines = found.Machines.Among(names)
	if p.Others, p.Size = found.Others, found.Size; err != nil {
		return err
	}
	return RefuseObstacles(found.Obstacles, overruled)
}

// RefuseObstacles returns a [nodecheck.ObstacleError] unless the user has overruled all obstacles.
func RefuseObstacles(found []nodecheck.Obstacle, overruled []nodecheck.ObstacleKind) error {
	found = slices.DeleteFunc(slices.Clone(found), func(o nodecheck.Obstacle) bool { return slices.Contains(overruled, o.Kind) })
	if len(found) == 0 {
		return nil
	}
	return &nodecheck.ObstacleError{Obstacles: found}
}

// Loss returns what a snapshot or the old data changes in the newest data, by resource. It is nil for other sources,
// if nothing newer is left, or if the node can't tell.
func (p *Proposal) Loss(ctx context.Context) *restore.LossReport {
	chosen := p.Chosen()
	if chosen.Kind == NodeData || chosen.Kind == ArchiveState || !p.CanUndo() || p.nodes[0].Revision <= chosen.Revision {
		return nil
	}
	report, _ := LossOf(ctx, p.jobs) // the plan still has the number of changes
	return report
}

// Chosen returns the data that the control plane starts from.
func (p *Proposal) Chosen() DataSource {
	return p.Sources[slices.IndexFunc(p.Sources, func(s DataSource) bool { return s.Chosen })]
}

// CanUndo reports whether there is old data to go back to afterwards.
func (p *Proposal) CanUndo() bool {
	return Quorum(p.nodes) || slices.ContainsFunc(p.nodes, (*Remote).HasData)
}

// Run starts the recovery, and waits for its result. notice gets what the nodes report, from several goroutines.
func (p *Proposal) Run(ctx context.Context, notice func(string)) (*Proof, error) {
	p.started = true
	return RunOnNodes(ctx, p.jobs, notice)
}

// Close removes the backup from the node that has received it, unless the recovery was started.
func (p *Proposal) Close(ctx context.Context) error {
	if p.Backup == nil || p.started {
		return nil
	}
	return p.nodes[0].Discard(ctx)
}
