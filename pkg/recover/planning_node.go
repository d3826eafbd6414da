package recover

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// examineNode refuses a request for the obstacles that one node can find by itself.
func examineNode(ctx context.Context, n *Node, r Request) error {
	found := n.Obstacles()
	hasBackup := r.Snapshot != "" || r.sendsBackup()
	if !hasBackup && !r.Survivor && !r.Back { // it takes part in another node's recovery
		found = slices.Concat(found, n.PeerCertificates(), n.Own(nodecheck.Servers(ctx, n.Runner())...))
	}
	if r.DryRun { // a real run begins with both
		found = append(found, n.Meet(ctx, nil, r.Port)...)
		if info, err := os.Stat(r.Snapshot); err == nil {
			found = append(found, n.Lacks(Needs{Size: info.Size()})...)
		}
	}
	if err := RefuseObstacles(found, r.Overruled); err != nil || !r.Survivor {
		return err
	}
	return n.checkSurvivor(ctx, r.Options)
}

// chosenMembers is who takes part in a recovery that one node proposes.
type chosenMembers struct {
	Members []ListedMember
	Others  []OtherMember // that a source lists, and that are left out
	Lists   []MemberList  // of all sources
}

// UnknownError means that members would have to take part whose names or addresses no source knows.
type UnknownError struct{ Members []string }

func (e *UnknownError) Unwrap() error { return ErrRefused }

func (e *UnknownError) Error() string {
	return fmt.Sprintf("%v: %s may be a member, but this node doesn't know both its name and its address", ErrRefused, strings.Join(e.Members, ", "))
}

// SilentError means that the recovery would wait for members whose machines don't answer.
type SilentError struct{ Members []string }

func (e *SilentError) Unwrap() error { return ErrRefused }

func (e *SilentError) Error() string {
	return fmt.Sprintf("%v: %s must take part, but no machine answers there", ErrRefused, strings.Join(e.Members, " and "))
}

// chooseMembersHere chooses the members of the recovery that a node proposes, and checks what depends on them and on the backup.
// backup is nil if the data is the node's own.
func chooseMembersHere(ctx context.Context, left Look, backup *Review, lost []string, overruled []nodecheck.ObstacleKind) (p chosenMembers, err error) {
	host, lists := left.Runner(), left.Lists
	found := slices.Clone(left.Obstacles)
	if backup != nil {
		if lists = slices.Concat(lists, backup.Lists); left.Revision < backup.Revision || left.Damage != "" && len(left.Members) < 2 {
			lists = bindMembers(lists)
		}
		found = append(found, left.Lacks(Needs{Restored: backup.Size})...)
	}
	p.Lists = lists
	chosen := memberAlone(ctx, host, lists, ListedMember{Name: left.Member, PeerURLs: left.PeerURLs}, lost)
	if p.Members, p.Others = chosen.Planned, chosen.Others; len(chosen.Unknown) > 0 {
		return p, &UnknownError{chosen.Unknown}
	}
	if outside := unhosted(p.Members, lists); host.System().Plain() && len(outside) > 0 && !slices.Contains(overruled, nodecheck.LostKind) {
		return p, &node.ByHandError{System: host.System(), Err: fmt.Errorf("%w: no control plane node has the address of %s", ErrRefused, strings.Join(outside, " or "))}
	}
	if len(chosen.Silent) > 0 && !slices.Contains(overruled, nodecheck.PeerPortKind) {
		return p, &SilentError{chosen.Silent}
	}
	for _, o := range p.Others {
		if f, runs := leftRunning(o); runs {
			found = append(found, f)
		}
	}
	if len(p.Members) > 1 {
		found = append(found, left.PeerCertificates()...)
	}
	found = slices.Concat(found, left.Own(nodecheck.Servers(ctx, host)...), left.Own(nodecheck.Peers(ctx, host, memberTargets(p.Members))...))
	return p, RefuseObstacles(found, overruled)
}

// questionOnNode returns what a person must agree to on one node. There is no question if the node only takes part in a
// recovery, or resumes one. journal may be nil.
func questionOnNode(journal *Journal, o Options) question {
	finished := journal != nil && journal.State.Plan != nil && (journal.State.Phase == Done || !journal.UnderWay() && journal.State.Plan.Undoes != "")
	resumes := journal.UnderWay() && (o.Snapshot == "" || journal.State.Phase != Joined) // until then, another snapshot replaces the plan
	switch {
	case resumes && len(journal.State.Plan.Among(o.Lost)) > 0:
		return askLostMeanwhile
	case resumes && !o.Back:
		return noQuestion
	case o.Back && finished:
		return askUndo
	case o.Survivor && o.Snapshot == "":
		return askOwnData
	case o.Snapshot != "":
		return askSnapshot
	}
	return noQuestion
}

// warnOnNode reports the risks of restoring a backup on one node. revision is that of the node's own data, or 0 if it can't
// be read.
func (p Progress) warnOnNode(revision int64, backup *Review) {
	if revision < backup.Revision {
		p.Warn(warning.Advisory(warning.Cost,
			"this node's data is older than the backup, or lost; switch off any control plane node that is not among the members below, "+
				"or there will be two clusters"))
	}
	if revision <= backup.Revision {
		p.WarnOfMovedPods(backup.EncryptedPods)
	}
}
