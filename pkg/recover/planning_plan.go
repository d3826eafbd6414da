package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ErrGivenUp refuses an undo that was confirmed in advance, because the last recovery was given up. It is a
// [ErrUndone].
var ErrGivenUp = fmt.Errorf("%w", ErrUndone)

// ClusterPlan is what a recovery of all nodes is going to do.
type ClusterPlan struct {
	Nodes   []*Remote   `json:"nodes"`
	Sources []Candidate `json:"sources,omitempty"` // the newest first
	Backup  *Review     `json:"backup,omitempty"`  // nil unless a node has received a backup
	// Undone is what a snapshot or the old data changes, by resource.
	Undone *restore.LossReport `json:"undone,omitempty"`
	// LeftOut are the members that a source lists, and that won't be in the new cluster.
	LeftOut []OtherMember `json:"leftOut,omitempty"`
	// Size is the estimated size of the restored database.
	Size int64 `json:"size,omitempty"`
	// Agents is what the backup lacks of the backup agents.
	Agents []AgentGap `json:"agents,omitempty"`
	// Machines are those that have joined or left since the restored state.
	Machines MachineChanges `json:"machines,omitzero"`

	// Members are those of the new cluster, and BackupMembers those that the backup lists.
	Members       []string      `json:"-"`
	BackupMembers []string      `json:"-"`
	Quota         restore.Quota `json:"-"` // the smallest of the nodes'
	// Unseen means that the members whose data can't be read were a majority, which could confirm writes by itself.
	Unseen bool `json:"-"`
	// Archive is the state of an archive that is restored or compared. It may be nil.
	Archive *source.Plan `json:"-"`
	// Earlier is set if no new recovery starts. The plan then has nothing else but Nodes and Question.
	Earlier *Earlier `json:"-"`
	// Question is what the user must agree to before [ClusterPlan.Run]. It is empty if they have done so before.
	Question string `json:"-"`

	sources  []dataSource // the newest first
	jobs     []RemoteJob
	started  bool
	progress Progress
}

// Candidate is data that a control plane can start from, or that it loses.
type Candidate struct {
	Name     string `json:"name"`
	Revision int64  `json:"revision"`
	Chosen   bool   `json:"chosen,omitempty"`
}

// Result is how a recovery has ended.
type Result struct {
	// Proof is the test of the control plane. It is nil if none was seen here.
	Proof *Proof
	// GivenUp means that the recovery was abandoned in time, as the user has asked. Then there is nothing to test.
	GivenUp bool
	// KeepsOldData means that the nodes have the data from before the recovery.
	KeepsOldData bool
}

// QuotaError is the refusal of data for which only the quota is too small, while etcd can be restarted member by member.
type QuotaError struct {
	Err    error
	Needed int64 // in bytes
}

func (e *QuotaError) Error() string { return e.Err.Error() }
func (e *QuotaError) Unwrap() error { return e.Err }

// PlanCluster plans a recovery or an undo of the nodes from [Reach], or finds the earlier one that takes its place. It
// chooses the data, gives a backup to the node with the newest data, and has all nodes look for obstacles. It stops nothing.
// The caller closes the plan.
//
// Its refusals are [ErrNodes], [ErrOther], [ErrQuorum], [ErrNoData], [ErrCorrupt], [ErrNoOldData], [ErrUndone],
// [MissingError], [UnusedArchiveError], [node.ManagedError] and [nodecheck.ObstacleError].
func PlanCluster(ctx context.Context, nodes []*Remote, r Request) (*ClusterPlan, error) {
	earlier, err := nextAction(nodes, r)
	if err != nil {
		return nil, err
	}
	p := &ClusterPlan{Nodes: nodes, Earlier: earlier, progress: r.Progress}
	if earlier != nil {
		p.Question = earlier.question.text(r.Lost)
		return p, nil
	}
	if err := p.planAnew(ctx, r); err != nil {
		if closeErr := p.Close(ctx); closeErr != nil {
			r.Progress.Warn(warning.Shortfall("the backup may still be on %s, unencrypted: %v", nodes[0].Member, closeErr))
		}
		return nil, err
	}
	return p, nil
}

func (p *ClusterPlan) planAnew(ctx context.Context, r Request) error {
	for _, n := range p.Nodes {
		if err := r.Moment.CheckClock(n.Ahead); err != nil {
			return err
		}
		if n.Apart && !r.hasSource() && !r.Back {
			r.Progress.Warn(warning.Advisory(warning.Cost,
				"%s is a cluster of one with older data than another node, so what was written to it is lost. To keep that instead, "+
					"take a snapshot there, and recover from that file", n.Member))
		}
	}
	asked := r // the request's ID stays that of what the user has typed, also if an archive is found
	asked.IfNewer = r.IfNewer || !r.Source.NamesArchive()
	archives, err := r.archiveFor(ctx, p.Nodes)
	if err != nil {
		return err
	}
	p.Archive = archives.Newer
	send := func(to *Remote) (*Review, error) { return r.Send(ctx, to, p.Archive) }
	if err := p.makeJobs(asked, archives.Archive, send); err != nil {
		r.Progress.WarnOfObstacles(p.Nodes)
		return err
	}
	r.Progress.Step("checking the nodes, and the connections between them")
	if err := p.examine(ctx, r.Overruled); err != nil {
		return p.markQuota(err)
	}
	p.Undone = p.loss(ctx)
	if p.Backup != nil {
		p.Agents = r.AgentGaps(ctx, p.Backup, p.Nodes[0].Look, p.Archive)
	}
	p.describe(r, archives.Forgone)
	return nil
}

// makeJobs chooses the data, has the first node check it if it is a backup, and makes the nodes' jobs. archive may be nil.
// send may change the archive's plan to another base.
func (p *ClusterPlan) makeJobs(r Request, archive *archiveSource, send func(*Remote) (*Review, error)) error {
	nodes := p.Nodes
	p.sources = onNodes(nodes)
	kind, err := chooseData(nodes, r, archive)
	if err != nil {
		return err
	}
	job := r.job()
	if archive != nil {
		job.Highest = archive.Highest
	}
	switch kind {
	case oldData, olderData:
		if kind == olderData {
			r.Progress.Warn(warning.Advisory(warning.Cost,
				"the last recovery was given up, so it is already undone; answer no, unless you want to undo the one before it"))
		}
		p.sources = append(p.sources, dataSource{Kind: kind, Revision: newestOld(nodes).Old, Chosen: true})
		p.jobs, err = undoJobs(nodes, job)
	case snapshotFile, archiveState:
		p.Backup, err = send(nodes[0])
		if err != nil {
			return err
		}
		if err := CheckOwner(p.Backup.Owner, r.OverrideOwner); err != nil {
			return err
		}
		if !knowsPods(nodes, p.Backup, archive) {
			r.Progress.WarnOfMovedPods(p.Backup.EncryptedPods)
		}
		p.sources = append(p.sources, dataSource{Kind: kind, Revision: p.Backup.Revision, Chosen: true})
		p.jobs, err = RestoreNodes(nodes, job, p.Backup)
	default:
		if archive != nil {
			p.sources = append(p.sources, dataSource{Kind: archiveState, Revision: int64(archive.Plan.Revision)})
		}
		p.jobs, err = rescueJobs(nodes, job)
		if err == nil {
			p.sources[0].Chosen = true
		}
	}
	slices.SortStableFunc(p.sources, func(a, b dataSource) int { return cmp.Compare(b.Revision, a.Revision) })
	return err
}

// examine returns a [nodecheck.ObstacleError] if something on the nodes would make the recovery fail.
func (p *ClusterPlan) examine(ctx context.Context, overruled []nodecheck.ObstacleKind) error {
	found, err := Examine(ctx, p.jobs)
	for _, n := range p.Nodes {
		p.Members = append(p.Members, n.Member)
	}
	p.Machines, p.LeftOut, p.Size = found.Machines.Among(p.Members), found.Others, found.Size
	if err != nil {
		return err
	}
	return RefuseObstacles(found.Obstacles, overruled)
}

// markQuota turns an error of examine into a [QuotaError], if it is one.
func (p *ClusterPlan) markQuota(err error) error {
	found, ok := errors.AsType[*nodecheck.ObstacleError](err)
	onlyQuota := ok && !slices.ContainsFunc(found.Obstacles, func(o nodecheck.Obstacle) bool { return o.Kind != nodecheck.QuotaKind })
	canRestart := len(p.Nodes) >= 3 && !slices.ContainsFunc(p.Nodes, func(n *Remote) bool { return !n.Quorum })
	if !onlyQuota || !canRestart {
		return err
	}
	return &QuotaError{Err: err, Needed: restore.QuotaNeeded(p.Size)}
}

// loss returns what a snapshot or the old data changes in the newest data, by resource. It is nil for other sources,
// if nothing newer is left, or if the node can't tell.
func (p *ClusterPlan) loss(ctx context.Context) *restore.LossReport {
	chosen := p.chosen()
	hasNewer := p.CanUndo() && p.Nodes[0].Revision > chosen.Revision
	if chosen.Kind == nodeData || chosen.Kind == archiveState || !hasNewer {
		return nil
	}
	report, _ := lossOf(ctx, p.jobs) // the plan still has the number of changes
	return report
}

// describe fills in what is only shown. forgone is the revision of an archive that the user does without, or 0.
func (p *ClusterPlan) describe(r Request, forgone int64) {
	if forgone > p.sources[0].Revision {
		p.Sources = []Candidate{{Name: "the archive that is overruled", Revision: forgone}}
	}
	for _, s := range p.sources {
		p.Sources = append(p.Sources, Candidate{s.name(r.Source.Path), s.Revision, s.Chosen})
	}
	var lists []MemberList
	unread := len(p.Nodes[0].Members)
	for _, n := range p.Nodes {
		p.Quota, lists = p.Quota.Min(n.Quota, "on "+n.Member), append(lists, n.Lists...)
		if n.HasData() {
			unread--
		}
	}
	if p.Backup != nil {
		lists = append(lists, p.Backup.Lists...)
	}
	p.BackupMembers = memberLabels(ListedByBackup, lists)
	p.Unseen = p.Backup == nil && !r.Back && unread > len(p.Nodes[0].Members)/2
	p.Question = "Stop Kubernetes, and start it with " + p.chosen().name(r.Source.Path) + "?"
}

// chosen returns the data that the control plane starts from.
func (p *ClusterPlan) chosen() dataSource {
	return p.sources[slices.IndexFunc(p.sources, func(s dataSource) bool { return s.Chosen })]
}

// CanUndo reports whether there is old data to go back to afterwards.
func (p *ClusterPlan) CanUndo() bool {
	return Quorum(p.Nodes) || slices.ContainsFunc(p.Nodes, (*Remote).HasData)
}

// Run starts the recovery, or lets the earlier one go on, and waits for its result. If ctx ends, the nodes go on by
// themselves. The errors [ErrRefused], [ErrReturned], [ErrLate] and [ErrUnknown] say what has become of the cluster.
func (p *ClusterPlan) Run(ctx context.Context) (Result, error) {
	if p.Earlier != nil {
		return p.Earlier.finish(ctx, p.progress.Node)
	}
	p.started = true
	proof, err := RunOnNodes(ctx, p.jobs, p.progress.Node)
	return Result{Proof: proof.WithAgents(p.Agents), KeepsOldData: p.CanUndo()}, err
}

// Close closes the archive. Unless the recovery was started, it removes the backup from the node that has received it.
func (p *ClusterPlan) Close(ctx context.Context) error {
	if p.Archive != nil {
		defer p.Archive.Close() //nolint:errcheck // only read
	}
	if p.Backup == nil || p.started {
		return nil
	}
	return p.Nodes[0].Discard(ctx)
}

// CheckOwner returns a [node.ManagedError] if another tool manages the control plane. owner may be nil.
func CheckOwner(owner *discover.Owner, override bool) error {
	if owner == nil || !owner.Managed || override {
		return nil
	}
	return &node.ManagedError{Owner: *owner}
}

// RefuseObstacles returns a [nodecheck.ObstacleError] unless the user has overruled all obstacles.
func RefuseObstacles(found []nodecheck.Obstacle, overruled []nodecheck.ObstacleKind) error {
	found = slices.DeleteFunc(slices.Clone(found), func(o nodecheck.Obstacle) bool { return slices.Contains(overruled, o.Kind) })
	if len(found) == 0 {
		return nil
	}
	return &nodecheck.ObstacleError{Obstacles: found}
}
