package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// recoverHere is recover --on-node.
func (o *recoverOptions) recoverHere(ctx context.Context) (err error) {
	here, journal, err := recover.Here()
	if err != nil {
		return ownersWay(err)
	}
	if o.Back && journal == nil {
		o.Noticef("there is nothing to undo: this node has taken part in no recovery")
		return o.printOutcome("nothingToUndo")
	}
	if !journal.UnderWay() { // otherwise the other nodes wait for this one
		if err := recover.ExamineNode(ctx, here, o.request(), o.overruled); err != nil {
			return ownersWay(err, cli.OverrideHint)
		}
	}
	o.Node = here
	if o.Survivor && !journal.UnderWay() {
		if err := o.findNewestHere(ctx, journal); err != nil {
			return err
		}
	}
	o.source.outDir = filepath.Join(o.Node.DataDir, "restored") // only temporary files, on this disk
	if given := o.Snapshot; !o.dryRun {
		defer func() { o.tidyUp(given, err) }()
	}
	switch {
	case o.dryRun:
		if err := o.check(ctx, journal); err != nil || o.source.spec.NamesArchive() { // an archive's plan has its own last line
			return err
		}
		screen := o.PlanScreen()
		cli.NothingChanged(screen)
		return errors.Join(screen.Flush(), o.printOutcome("checked"))
	case o.Snapshot != "" || !o.source.hasSource():
	case journal.UnderWay():
		o.Noticef("%s", command.Textf("this node goes on with its recovery to revision %d; to choose another state, give up first: %s",
			journal.State.Plan.Revision, command.New(command.Nothing, "recover", "undo", "--on-node")))
	default:
		if err := o.fetch(ctx, o.Node.SnapshotPath()); err != nil {
			return err
		}
	}
	if question := recover.QuestionOnNode(journal, o.Options); question != recover.NoQuestion {
		if err = o.review(ctx, journal); err == nil {
			err = o.Agreed(ctx, o.questionText(question), o.yes)
		}
		if err != nil {
			return err
		}
	}
	o.Notice = func(text command.Text) { o.Noticef("%s", text) }
	proof, err := o.work(ctx, o.Options)
	if err != nil {
		return ownersWay(err, cli.OverrideHint)
	}
	if proof == nil { // another node tests the control plane
		return o.printOutcome("nodeDone")
	}
	if len(proof.Problems) == 0 {
		o.Noticef("once you are sure, delete the old data on each node: rm -rf %s", command.Quote(o.Node.Leftovers()))
	}
	return o.printProof(proof)
}

// tidyUp removes this node's copy of the snapshot after an error, unless a recovery needs it. given is the user's file.
func (o *recoverOptions) tidyUp(given string, failure error) {
	copied := o.Node.SnapshotPath()
	journal, err := recover.ReadJournal(nodecheck.Kubernetes)
	if failure == nil || err != nil || journal.UnderWay() || sameFile(given, copied) {
		return
	}
	_ = os.Remove(copied) // the failure counts
	_ = os.Remove(filepath.Dir(copied))
}

func sameFile(a, b string) bool {
	first, _ := os.Stat(a) // a file that doesn't exist is not the same as any
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}

// work does this node's part. One node then tests the control plane.
func (o *recoverOptions) work(ctx context.Context, options recover.Options) (_ *recover.Proof, err error) {
	options.Etcd = o.connectOwn
	release, err := o.lockMembers(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	allowRestarts := rollout.GiveWay(ctx, &options.Node.Node, options.Notice)
	defer allowRestarts()
	if err := recover.Run(ctx, options); err != nil {
		return nil, err
	}
	journal, err := recover.ReadJournal(nodecheck.Kubernetes)
	if err != nil || journal == nil || journal.State.Phase != recover.Done || recover.Prover(journal.State.Plan, options.Lost) != options.Node.Member {
		return nil, err
	}
	if err := rebuild.Settle(ctx, func(text string) { options.Notice(command.Textf("%s", text)) }); err != nil {
		options.Notice(command.Textf("%s", warning.AdvisoryLine("%s", err))) // --rebuild tries it again
	}
	options.Notice(command.Textf("testing the control plane"))
	return o.prove(ctx, journal)
}

func (o *recoverOptions) prove(ctx context.Context, journal *recover.Journal) (_ *recover.Proof, err error) {
	c, err := connect.OpenOne(ctx, connect.Options{NodeRoot: "/", Name: "main", Timeout: deadline.Scale(ctx, deadline.Default), Logger: o.Log})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return journal.Prove(ctx, c.Sources())
}

func (o *recoverOptions) check(ctx context.Context, journal *recover.Journal) (err error) {
	o.Noticef("this node runs the member %s, with its data in %s", o.Node.Member, o.Node.DataDir)
	if !o.source.hasSource() && (o.Survivor || o.Back) {
		return o.review(ctx, journal)
	}
	if !o.source.hasSource() {
		return nil
	}
	o.source.dryRun = true
	from, err := o.source.open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	o.warnOf(from.File.Warnings)
	o.archive = from.Plan
	o.Noticef("the backup is intact, up to revision %d", from.File.Contents.Revision)
	if o.Snapshot == "" { // the review needs a plain file; this one has no name, and is beside etcd's own data
		plain, err := durable.CreateTemp(restore.WorkDir(o.Node.DataDir))
		if err != nil {
			return err
		}
		defer durable.CloseTemp(plain) //nolint:errcheck // a temporary file
		if err := o.Node.CheckFree(from.File.Size); err != nil {
			return fmt.Errorf("%w: %w", recover.ErrRefused, err)
		}
		if err := from.File.Copy(ctx, plain); err != nil {
			return err
		}
		o.Snapshot = fmt.Sprintf("/proc/self/fd/%d", plain.Fd())
	}
	if err := o.review(ctx, journal); err != nil || !o.source.spec.NamesArchive() {
		return err
	}
	return o.source.printArchivePlan(from, func(*render.Screen) {})
}

// review shows the members of the recovery that this node proposes, and what its snapshot contains, or refuses it.
func (o *recoverOptions) review(ctx context.Context, journal *recover.Journal) (err error) {
	if journal.UnderWay() && (o.Snapshot == "" || journal.State.Phase != recover.Joined) { // the members are chosen
		return nil
	}
	var backup *recover.Review
	var changes recover.MachineChanges
	left, _ := o.Node.Look(ctx, journal) // unreadable data has revision 0
	if o.Survivor && left.Damage != "" {
		return cli.WithHints(fmt.Errorf("%w: this node's data can't be used: %s", recover.ErrRefused, left.Damage),
			command.Textf("run this on another control plane node: %s", cli.SameAgain),
			command.Textf("if no node has its data, restore a backup: %s", command.New(command.Nothing, "recover", "FILE", "--on-node")))
	}
	if o.Snapshot != "" {
		if backup, err = o.Node.Review(ctx, o.Snapshot); err != nil {
			return fmt.Errorf("%w: %w", recover.ErrRefused, err)
		}
		needs, err := o.Node.NeedsOf(ctx, o.Snapshot)
		if err != nil {
			return err
		}
		changes = needs.Machines
		needs.Size = 0 // that is checked when the snapshot is copied
		left.Obstacles = append(left.Obstacles, o.Node.Lacks(needs)...)
		o.warnOf(backup.Warnings)
		for _, warning := range recover.WarningsOnNode(left.Revision, backup) {
			o.warn(warning, backup)
		}
	}
	if o.Back && left.Old > 0 && !journal.UnderWay() {
		if needs, err := o.Node.NeedsOf(ctx, o.Node.Database(journal, true)); err == nil { // otherwise another node's data is taken
			left.Obstacles = append(left.Obstacles, o.Node.Lacks(recover.Needs{Origin: needs.Origin})...)
			changes = needs.Machines
		}
	}
	plan, err := recover.PlanOnNode(ctx, left, backup, o.Lost, o.overruled)
	if err != nil {
		return o.explainMembers(err)
	}
	var names []string
	for _, m := range plan.Members {
		names = append(names, m.Name)
	}
	screen := o.PlanScreen()
	viewMembers(screen, names, plan.Others, plan.Lists)
	changes = changes.Among(names)
	viewMachines(screen, changes)
	if backup == nil {
		if o.Survivor { // an undo also asks the old data
			o.Members = recover.MemberTargets(plan.Members)
		}
		o.showLoss(ctx, screen, left, nil, changes)
		return screen.Flush()
	}
	o.Members = recover.MemberTargets(plan.Members)
	viewSize(screen, backup.Size, restore.Quota{}.Min(left.Quota, "on "+left.Member))
	o.showLoss(ctx, screen, left, backup, changes)
	viewReview(screen, backup, o.HintFlags)
	o.compareAgents(ctx, backup, left, o.archive)
	viewAgents(screen, o.source.gaps, o.KubeFlags())
	return errors.Join(screen.Flush(), o.refuseOwner(backup.Owner))
}

// explainMembers adds the next steps to an error of recover.PlanOnNode.
func (o *recoverOptions) explainMembers(err error) error {
	if unknown, ok := errors.AsType[*recover.UnknownError](err); ok {
		return cli.WithHints(err, command.Textf("name all nodes, on your own machine: %s", rerun.Set("--ssh", rerun.Login).Without("--on-node", "--from-this-node")),
			o.leaveOut(unknown.Members))
	}
	if silent, ok := errors.AsType[*recover.SilentError](err); ok {
		return cli.WithHints(err,
			command.Textf("switch it on, or open etcd's peer port on %s; then run this again here: %s", strings.Join(silent.Members, " and "), cli.SameAgain),
			o.leaveOut(silent.Members),
			command.Textf("to wait for it anyway: %s",
				rerun.Set("--overrule", rerun.List(rerun.Each(append(slices.Clone(o.overrule), string(nodecheck.PeerPortKind)))...))))
	}
	return err
}

// showLoss says which writes the recovery loses, as far as this node can tell. backup is nil if none is restored.
func (o *recoverOptions) showLoss(ctx context.Context, s *render.Screen, left recover.Look, backup *recover.Review, changes recover.MachineChanges) {
	o.source.reached = left.Revision
	switch {
	case o.Back:
		viewUndoneSince(s, left)
	case backup == nil:
		if len(left.Members) > 1 {
			warnOfUnseen(s)
		}
	case o.fetched != nil:
		viewMoment(s, o.fetched.Plan, o.source.now())
		o.source.viewUndone(s, o.fetched.Plan, besideMachines(o.fetched.Loss, changes))
	case o.source.spec.NamesArchive(): // a dry run ends with the archive's plan
	case left.Revision <= backup.Revision || left.Damage != "":
		cli.ViewFact(s, "undone", "all later changes; this node's data shows none")
	default:
		cli.ViewFact(s, "undone", "all later changes")
		if loss, err := o.Node.Loss(ctx, o.Snapshot); err == nil { // it only adds details
			viewLostResources(s, besideMachines(loss, changes))
		}
	}
}

// fetch writes the state to restore into a snapshot file.
func (o *recoverOptions) fetch(ctx context.Context, path string) (err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	from, err := o.source.open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	o.warnOf(from.File.Warnings)
	if err := o.Node.CheckFree(from.File.Size); err != nil {
		return fmt.Errorf("%w: %w", recover.ErrRefused, err)
	}
	if err := node.Create(path, func(w io.Writer) error { return from.File.Copy(ctx, w) }); err != nil {
		return err
	}
	o.Snapshot, o.Highest = path, from.Highest()
	if from.Plan != nil {
		o.fetched, o.archive = from, from.Plan
	}
	return nil
}

// connectOwn connects to this node's own member, with the node's certificates.
func (o *recoverOptions) connectOwn(ctx context.Context) (*clientv3.Client, func() error, error) {
	c, err := connect.OpenOne(ctx, connect.Options{NodeRoot: "/", Name: "main", Timeout: deadline.Scale(ctx, deadline.Default), Logger: o.Log})
	if err != nil {
		return nil, nil, err
	}
	if own := c.Members[0]; own.Err != nil {
		return nil, nil, errors.Join(own.Err, c.Close())
	}
	return c.Members[0].Client.Raw(), c.Close, nil
}
