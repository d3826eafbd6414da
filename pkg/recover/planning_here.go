package recover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// NodePlan is what the node that this process runs on is going to do.
type NodePlan struct {
	// NothingToUndo means that the node has taken part in no recovery. The plan is then empty.
	NothingToUndo bool
	// Proposal is nil if the node only takes part in another node's recovery, or goes on with its own.
	Proposal *Proposal
	// Archive is the state that was read from an archive, or nil. It is closed.
	Archive *source.Restorable
	// Refusal forbids the run, but the proposal is still worth showing. It is a [node.ManagedError], or nil.
	Refusal error
	// Question is what the user must agree to before [NodePlan.Run]. It may be empty.
	Question string

	request Request // with the node, its snapshot and the members
	journal *Journal
	given   string // the user's snapshot file, if it needs no copy
}

// Proposal is the recovery that one node offers to the others.
type Proposal struct {
	Own    Look    // what is left on this node
	Backup *Review // nil if the data is the node's own

	// Members are those of the new cluster, and BackupMembers those that the backup lists.
	Members, BackupMembers []string
	LeftOut                []OtherMember
	Machines               MachineChanges
	Agents                 []AgentGap // what the backup lacks of the backup agents
	// Unseen means that other members may have confirmed writes that this node's data lacks.
	Unseen bool
	// HasNewer means that the node has usable data that is newer than the backup. Undone is then what a snapshot changes in
	// it, or nil if that is not known.
	HasNewer bool
	Undone   *restore.LossReport
}

// DamagedError refuses to start from a node's own data.
type DamagedError struct{ Damage string }

func (e *DamagedError) Unwrap() error { return ErrRefused }

func (e *DamagedError) Error() string {
	return fmt.Sprintf("%v: this node's data can't be used: %s", ErrRefused, e.Damage)
}

// PlanNode plans one node's part in a recovery or an undo. here and journal are those of [Here]. It stops nothing, but
// writes a backup that is not a plain snapshot to etcd's disk: call [NodePlan.Discard] if anything fails afterwards.
//
// Its refusals are [ErrQuorum], [DamagedError], [UnknownError], [SilentError], [UnusedArchiveError],
// [node.ManagedError] and [nodecheck.ObstacleError].
func PlanNode(ctx context.Context, here *Node, journal *Journal, r Request) (*NodePlan, error) {
	r.Node = here
	if r.Back && journal == nil {
		return &NodePlan{NothingToUndo: true}, nil
	}
	if !journal.UnderWay() { // otherwise the other nodes wait for this one
		if err := examineNode(ctx, here, r); err != nil {
			return nil, err
		}
	}
	if r.Survivor && !journal.UnderWay() {
		if err := r.findNewestHere(ctx, journal); err != nil {
			return nil, err
		}
	}
	p := &NodePlan{request: r, journal: journal, given: r.Snapshot}
	prepare := p.prepare
	if r.DryRun {
		prepare = p.preview
	}
	if err := prepare(ctx); err != nil {
		p.Discard()
		return nil, err
	}
	return p, nil
}

// prepare gets the snapshot, and reviews what needs the user's consent.
func (p *NodePlan) prepare(ctx context.Context) error {
	r := &p.request
	switch {
	case r.Snapshot != "" || !r.hasSource():
	case p.journal.UnderWay():
		r.Progress.Notice(command.Textf("this node goes on with its recovery to revision %d; to choose another state, give up first: %s",
			p.journal.State.Plan.Revision, command.New(command.Nothing, "recover", "undo", "--on-node")).String())
	default:
		if err := p.fetch(ctx); err != nil {
			return err
		}
	}
	p.Question = questionOnNode(p.journal, r.Options).text(r.Lost)
	if p.Question == "" {
		return nil
	}
	return p.review(ctx)
}

// scratch is where temporary files are, on etcd's disk. The folder itself is never made.
func (p *NodePlan) scratch() string { return filepath.Join(p.request.Node.DataDir, "restored") }

// fetch writes the state to restore into the node's snapshot file.
func (p *NodePlan) fetch(ctx context.Context) (err error) {
	r := &p.request
	path := r.Node.snapshotPath()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	r.Progress.Step("reading and checking the backup")
	dir := restore.WorkDir(p.scratch())
	restore.Sweep(p.scratch()) // the free space counts
	from, err := source.Snapshot(ctx, r.Source, r.Moment, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	r.Progress.warnOf(from.File.Warnings)
	if err := r.Node.CheckFree(from.File.Size); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if err := node.Create(path, func(w io.Writer) error { return from.File.Copy(ctx, w) }); err != nil {
		return err
	}
	r.Snapshot, r.Highest = path, from.Highest()
	if from.Plan != nil {
		p.Archive = from
	}
	return nil
}

// preview is prepare for a dry run, which leaves no file.
func (p *NodePlan) preview(ctx context.Context) (err error) {
	r := &p.request
	r.Progress.Detail(fmt.Sprintf("this node runs the member %s, with its data in %s", r.Node.Member, r.Node.DataDir))
	if !r.hasSource() && (r.Survivor || r.Back) {
		return p.review(ctx)
	}
	if !r.hasSource() {
		return nil
	}
	r.Progress.Step("reading and checking the backup")
	from, err := source.Preview(ctx, r.Source, r.Moment, restore.WorkDir(p.scratch()))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	r.Progress.warnOf(from.File.Warnings)
	if from.Plan != nil {
		p.Archive = from
	}
	r.Progress.Detail(fmt.Sprintf("the backup is intact, up to revision %d", from.File.Contents.Revision))
	if r.Snapshot == "" { // the review needs a plain file; this one has no name, and is beside etcd's own data
		plain, err := durable.CreateTemp(restore.WorkDir(r.Node.DataDir))
		if err != nil {
			return err
		}
		defer durable.CloseTemp(plain) //nolint:errcheck // a temporary file
		if err := r.Node.CheckFree(from.File.Size); err != nil {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		}
		if err := from.File.Copy(ctx, plain); err != nil {
			return err
		}
		r.Snapshot = fmt.Sprintf("/proc/self/fd/%d", plain.Fd())
	}
	return p.review(ctx)
}

// review chooses the members of the recovery that this node proposes, and finds what its snapshot contains, or refuses it.
func (p *NodePlan) review(ctx context.Context) (err error) {
	r, journal := &p.request, p.journal
	if journal.UnderWay() && (r.Snapshot == "" || journal.State.Phase != Joined) { // the members are chosen
		return nil
	}
	var backup *Review
	var changes MachineChanges
	left, _ := r.Node.Look(ctx, journal) // unreadable data has revision 0
	if r.Survivor && left.Damage != "" {
		return &DamagedError{left.Damage}
	}
	if r.Snapshot != "" {
		backup, err = r.Node.Review(ctx, r.Snapshot)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		}
		if err := r.Source.RefuseDamage(backup.Damage); err != nil && p.given != "" { // package source has checked any other
			return err
		}
		needs, err := r.Node.needsOf(ctx, r.Snapshot)
		if err != nil {
			return err
		}
		changes = needs.Machines
		needs.Size = 0 // that is checked when the snapshot is copied
		left.Obstacles = append(left.Obstacles, r.Node.Lacks(needs)...)
		r.Progress.warnOf(backup.Warnings)
		r.Progress.warnOnNode(left.Revision, backup)
	}
	if r.Back && left.Old > 0 && !journal.UnderWay() {
		if needs, err := r.Node.needsOf(ctx, r.Node.Database(journal, true)); err == nil { // otherwise another node's data is taken
			left.Obstacles = append(left.Obstacles, r.Node.Lacks(Needs{Origin: needs.Origin})...)
			changes = needs.Machines
		}
	}
	call, err := chooseMembersHere(ctx, left, backup, r.Lost, r.Overruled)
	if err != nil {
		return err
	}
	if backup != nil || r.Survivor { // an undo also asks the old data
		r.Members = memberTargets(call.Members)
	}
	p.Proposal = p.describe(ctx, left, backup, call)
	p.Proposal.Machines = changes.Among(p.Proposal.Members)
	if backup != nil {
		p.Refusal = CheckOwner(backup.Owner, r.OverrideOwner)
	}
	return nil
}

// describe says who takes part, and which writes are lost, as far as this node can tell. backup may be nil.
func (p *NodePlan) describe(ctx context.Context, left Look, backup *Review, call chosenMembers) *Proposal {
	r := &p.request
	offer := &Proposal{Own: left, Backup: backup, LeftOut: call.Others, BackupMembers: memberLabels(ListedByBackup, call.Lists)}
	for _, m := range call.Members {
		offer.Members = append(offer.Members, m.Name)
	}
	if backup == nil {
		offer.Unseen = !r.Back && len(left.Members) > 1
		return offer
	}
	offer.HasNewer = left.Revision > backup.Revision && left.Damage == ""
	var archive *source.Plan
	if p.Archive != nil {
		archive = p.Archive.Plan
	} else if offer.HasNewer {
		offer.Undone, _ = r.Node.Loss(ctx, r.Snapshot) // it only adds details
	}
	offer.Agents = r.AgentGaps(ctx, backup, left, archive)
	return offer
}

// Run does this node's part, and returns when all nodes are done. Only one of them gets a proof. Its errors are those of
// [ClusterPlan.Run].
func (p *NodePlan) Run(ctx context.Context, w Worker) (*Proof, error) {
	if p.Refusal != nil {
		return nil, p.Refusal
	}
	options := p.request.Options
	options.Notice = func(text command.Text) { p.request.Progress.Notice(text.String()) }
	options.Step = func(text command.Text) { p.request.Progress.Step(text.String()) }
	proof, err := w.Work(ctx, options)
	if p.Proposal != nil {
		proof = proof.WithAgents(p.Proposal.Agents)
	}
	return proof, err
}

// Discard removes this node's copy of the snapshot, unless a recovery needs it.
func (p *NodePlan) Discard() {
	if p.NothingToUndo || p.request.DryRun {
		return
	}
	copied := p.request.Node.snapshotPath()
	journal, err := ReadJournal(p.request.Node.Kubernetes)
	if err != nil || journal.UnderWay() || sameFile(p.given, copied) {
		return
	}
	_ = os.Remove(copied) // the caller's failure counts
	_ = os.Remove(filepath.Dir(copied))
}

func sameFile(a, b string) bool {
	first, _ := os.Stat(a) // a file that doesn't exist is not the same as any
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}
