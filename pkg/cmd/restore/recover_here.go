package restore

import (
	"context"
	"errors"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
)

// recoverHere is recover --on-node.
func (o *recoverOptions) recoverHere(ctx context.Context) (err error) {
	here, journal, err := recover.Here()
	if err != nil {
		return ownersWay(err)
	}
	plan, err := recover.PlanNode(ctx, here, journal, o.request())
	if err != nil {
		return o.explainNode(err)
	}
	if plan.NothingToUndo {
		o.Noticef("there is nothing to undo: this node has taken part in no recovery")
		return o.printOutcome("nothingToUndo")
	}
	defer func() {
		if err != nil {
			plan.Discard()
		}
	}()
	if err := o.printNodePlan(plan); err != nil || o.dryRun {
		return err
	}
	if err := o.agreeTo(ctx, plan.Question); err != nil {
		return err
	}
	proof, err := plan.Run(ctx, o.worker())
	if err != nil {
		return ownersWay(err, cli.OverrideHint)
	}
	if proof == nil { // another node tests the control plane
		return o.printOutcome("nodeDone")
	}
	if len(proof.Problems) == 0 {
		o.Noticef("once you are sure, delete the old data on each node: rm -rf %s", command.Quote(here.Leftovers()))
	}
	return o.printProof(proof)
}

// worker returns what does a recovery's work on this node.
func (o *recoverOptions) worker() recover.Worker {
	return recover.Worker{
		GiveWay: rollout.GiveWay, Settle: rebuild.Settle,
		Connect: func(ctx context.Context, timeout time.Duration) ([]etcd.Source, func() error, error) {
			c, err := connect.OpenOne(ctx, connect.Options{NodeRoot: "/", Name: "main", Timeout: timeout, Logger: o.Log})
			if err != nil {
				return nil, nil, err
			}
			return c.Sources(), c.Close, nil
		},
	}
}

// printNodePlan shows what this node proposes, and returns the plan's refusal. It also ends a dry run.
func (o *recoverOptions) printNodePlan(plan *recover.NodePlan) error {
	var reached int64
	if plan.Proposal != nil {
		screen := o.PlanScreen()
		o.viewProposal(screen, plan.Proposal, plan.Archive)
		if err := errors.Join(screen.Flush(), ownersWay(plan.Refusal, cli.OverrideHint)); err != nil {
			return err
		}
		reached = plan.Proposal.Own.Revision
	}
	switch {
	case !o.dryRun:
		return nil
	case plan.Archive != nil: // an archive's plan has its own last line
		return o.source.printArchivePlan(plan.Archive, reached, func(*render.Screen) {})
	}
	screen := o.PlanScreen()
	cli.NothingChanged(screen)
	return errors.Join(screen.Flush(), o.printOutcome("checked"))
}

// viewProposal shows the members, the writes that are lost, and what the snapshot contains. archive may be nil.
func (o *recoverOptions) viewProposal(s *render.Screen, p *recover.Proposal, archive *source.Restorable) {
	viewMembers(s, p.Members, p.BackupMembers, p.LeftOut)
	viewMachines(s, p.Machines)
	if p.Unseen {
		warnOfUnseen(s)
	}
	if o.Back {
		viewUndoneSince(s, p.Own)
	}
	if p.Backup == nil {
		return
	}
	viewSize(s, p.Backup.Size, restore.Quota{}.Min(p.Own.Quota, "on "+p.Own.Member))
	switch {
	case archive != nil && o.dryRun: // it ends with the archive's plan
	case archive != nil:
		viewMoment(s, archive.Plan, o.source.now())
		viewUndone(s, archive.Plan, besideMachines(archive.Loss, p.Machines), p.Own.Revision)
	case !p.HasNewer:
		cli.ViewFact(s, "undone", "all later changes; this node's data shows none")
	default:
		cli.ViewFact(s, "undone", "all later changes")
		if p.Undone != nil {
			viewLostResources(s, besideMachines(p.Undone, p.Machines))
		}
	}
	viewReview(s, p.Backup, o.HintFlags)
	viewAgents(s, p.Agents, o.KubeFlags())
}
