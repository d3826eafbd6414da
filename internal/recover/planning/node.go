package planning

import (
	"context"
	"os"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// ExamineNode is [Plan.Examine] for what one node can find out by itself.
func ExamineNode(ctx context.Context, n *recover.Node, r Request, overruled []recover.ObstacleKind) error {
	found := n.Obstacles()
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
	case o.Survivor:
		return AskOwnData
	case o.Snapshot != "":
		return AskSnapshot
	}
	return NoQuestion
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
