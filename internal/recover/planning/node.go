package planning

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/checks"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/members"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// ExamineNode is [Plan.Examine] for what one node can find out by itself.
func ExamineNode(ctx context.Context, n *recover.Node, r Request, overruled []recover.ObstacleKind) error {
	found := n.Obstacles()
	if r.Snapshot == "" && !r.namesBackup() && !r.Survivor && !r.Back { // it takes part in another node's recovery
		found = slices.Concat(found, peerObstacles(n), obstaclesOf(n, checks.FlagsKind, checks.Servers(ctx, n.Runner())))
	}
	if r.DryRun { // a real run begins with both
		found = append(found, n.Meet(ctx, nil, r.Port)...)
		if info, err := os.Stat(r.Snapshot); err == nil {
			found = append(found, n.Lacks(recover.Needs{Size: info.Size()})...)
		}
	}
	if err := Refuse(found, overruled); err != nil || !r.Survivor {
		return err
	}
	return n.CheckSurvivor(ctx, r.Options)
}

// OnNode is who takes part in a recovery that one node proposes.
type OnNode struct {
	Members []members.Member
	Others  []members.Other // that a source lists, and that are left out
	Lists   []members.List  // of all sources
}

// UnknownError means that members would have to take part whose names or addresses no source knows.
type UnknownError struct{ Members []string }

func (e *UnknownError) Unwrap() error { return recover.ErrRefused }

func (e *UnknownError) Error() string {
	return fmt.Sprintf("%v: %s may be a member, but this node doesn't know both its name and its address", recover.ErrRefused, strings.Join(e.Members, ", "))
}

// SilentError means that the recovery would wait for members whose machines don't answer.
type SilentError struct{ Members []string }

func (e *SilentError) Unwrap() error { return recover.ErrRefused }

func (e *SilentError) Error() string {
	return fmt.Sprintf("%v: %s must take part, but no machine answers there", recover.ErrRefused, strings.Join(e.Members, " and "))
}

// PlanOnNode chooses the members of the recovery that a node proposes, and checks what depends on them and on the backup.
// backup is nil if the data is the node's own.
func PlanOnNode(ctx context.Context, left recover.Look, backup *recover.Review, lost []string, overruled []recover.ObstacleKind) (p OnNode, err error) {
	host, lists := left.Runner(), left.Lists
	found := slices.Clone(left.Obstacles)
	if backup != nil {
		if lists = slices.Concat(lists, backup.Lists); left.Revision < backup.Revision || left.Damage != "" && len(left.Members) < 2 {
			lists = members.Bind(lists)
		}
		found = append(found, left.Lacks(recover.Needs{Restored: backup.Size})...)
	}
	p.Lists = lists
	chosen := members.Alone(ctx, host, lists, members.Member{Name: left.Member, PeerURLs: left.PeerURLs}, lost)
	if p.Members, p.Others = chosen.Planned, chosen.Others; len(chosen.Unknown) > 0 {
		return p, &UnknownError{chosen.Unknown}
	}
	if outside := members.Unhosted(p.Members, lists); host.System().Plain() && len(outside) > 0 && !slices.Contains(overruled, checks.LostKind) {
		return p, &node.ByHandError{System: host.System(), Err: fmt.Errorf("%w: no control plane node has the address of %s", recover.ErrRefused, strings.Join(outside, " or "))}
	}
	if len(chosen.Silent) > 0 && !slices.Contains(overruled, recover.ClosedPeerPort) {
		return p, &SilentError{chosen.Silent}
	}
	for _, o := range p.Others {
		if f, runs := members.LeftRunning(o); runs {
			found = append(found, recover.Obstacle{Kind: checks.LostKind, Member: o.Label(), Problem: f.Problem, Fix: f.Fix})
		}
	}
	if len(p.Members) > 1 {
		found = append(found, peerObstacles(&left.Node)...)
	}
	found = append(found, obstaclesOf(&left.Node, checks.FlagsKind, checks.Servers(ctx, host), checks.Peers(ctx, host, members.Targets(p.Members)))...)
	return p, Refuse(found, overruled)
}

func peerObstacles(n *recover.Node) []recover.Obstacle {
	return obstaclesOf(n, recover.BadCertificate, checks.PeerCertificates(n.Runner()))
}

func obstaclesOf(n *recover.Node, kind recover.ObstacleKind, findings ...[]checks.Finding) (found []recover.Obstacle) {
	for _, f := range slices.Concat(findings...) {
		found = append(found, recover.Obstacle{Kind: kind, Member: n.Member, Problem: f.Problem, Fix: f.Fix})
	}
	return found
}

// QuestionOnNode returns what a person must agree to on one node. There is no question if the node only takes part in a
// recovery, or resumes one. journal may be nil.
func QuestionOnNode(journal *recover.Journal, o recover.Options) Question {
	finished := journal != nil && journal.State.Plan != nil && (journal.State.Phase == recover.Done || !journal.UnderWay() && journal.State.Plan.Undoes != "")
	resumes := journal.UnderWay() && (o.Snapshot == "" || journal.State.Phase != recover.Joined) // until then, another snapshot replaces the plan
	switch {
	case resumes && len(journal.State.Plan.Among(o.Lost)) > 0:
		return AskLostMeanwhile
	case resumes && !o.Back:
		return NoQuestion
	case o.Back && finished:
		return AskUndo
	case o.Survivor && o.Snapshot == "":
		return AskOwnData
	case o.Snapshot != "":
		return AskSnapshot
	}
	return NoQuestion
}

// Prover returns the member whose node tests the control plane after a recovery: the one that had the data, unless it
// was lost meanwhile.
func Prover(plan *recover.Plan, lost []string) string {
	for _, m := range plan.Members {
		if slices.Contains(lost, plan.From) && !slices.Contains(lost, m.Name) {
			return m.Name
		}
	}
	return plan.From
}

// WarningsOnNode returns the risks of restoring a backup on one node. Pass the revision of the node's own data, or 0 if
// it can't be read.
func WarningsOnNode(revision int64, backup *recover.Review) []Warning {
	switch {
	case revision < backup.Revision:
		return []Warning{WarnBackupMembers, WarnMovedPods}
	case revision == backup.Revision:
		return []Warning{WarnMovedPods}
	}
	return nil
}
