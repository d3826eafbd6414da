package cmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// recoverPlan is what a recovery of all nodes is going to do.
type recoverPlan struct {
	Nodes   []*remote.Node  `json:"nodes"`
	Sources []recoverSource `json:"sources,omitempty"`
	Backup  *recover.Review `json:"backup,omitempty"`

	archive *source.Plan
	jobs    []remote.Job
}

// recoverAll resumes the nodes' recovery, or plans a new one, asks for confirmation,
// and runs it.
func (o *recoverOptions) recoverAll(ctx context.Context, nodes []*remote.Node) (err error) {
	screen := o.planScreen()
	viewNodes(screen, nodes)
	screen.Line()
	if err := screen.Flush(); err != nil {
		return err
	}
	if err := remote.Check(nodes, o.Lost); err != nil {
		return err
	}
	job := remote.Job{Options: o.Options, Request: o.request()}
	job.Snapshot = "" // that file is on this machine
	if busy := remote.UnderWay(nodes); busy != nil {
		return o.resume(ctx, nodes, busy, job)
	}
	unseen := slices.DeleteFunc(slices.Clone(nodes), func(n *remote.Node) bool { return n.Request != job.Request })
	if len(unseen) > 0 && remote.Quorum(nodes) && !o.dryRun {
		o.notice("the nodes went on after this command was interrupted, so no new recovery is started; wait for their result")
		proof, err := remote.Follow(ctx, unseen, o.GiveUpAfter, o.tell)
		return o.finish(proof, cmp.Or(err, remote.Unreached(nodes, unseen[0].State.Plan, o.Lost)))
	}

	plan, started := &recoverPlan{Nodes: nodes}, false
	defer func() {
		if plan.Backup != nil && !started {
			err = errors.Join(err, nodes[0].Discard(ctx))
		}
	}()
	if o.source.spec.NamesArchive() {
		if plan.archive, err = source.PlanArchive(ctx, o.source.spec, o.source.moment); err != nil {
			return err
		}
		defer plan.archive.Close() //nolint:errcheck // only read
	}
	err = o.choose(ctx, plan, job)
	if missing := new(remote.MissingError); errors.As(err, &missing) {
		return withHints(err, command.Textf("if its connection failed (see the warning above), run this again: %s", sameAgain),
			command.Textf("if you did not name it, add it to the nodes: %s", command.Again("--ssh", strings.Join(append(slices.Clone(o.ssh), "root@NODE"), ","))),
			command.Textf("if it is gone for good, switch it off, and leave it out: %s", command.Again("--lost", strings.Join(slices.Concat(o.Lost, missing.Members), ","))))
	}
	if err != nil {
		return err
	}
	if err := o.printRecoverPlan(ctx, plan); err != nil || o.dryRun {
		return err
	}
	chosen := plan.Sources[slices.IndexFunc(plan.Sources, func(s recoverSource) bool { return s.Chosen })]
	if err := o.agreed(ctx, o.withLost("Kubernetes stops, and starts again with "+chosen.Name+". All later changes are lost."), o.yes); err != nil {
		return err
	}
	started, o.allLost = true, !remote.Quorum(nodes) && !slices.ContainsFunc(nodes, (*remote.Node).HasData)
	return o.finish(remote.Run(ctx, plan.jobs, o.tell))
}

// request identifies what the user asks for, so that the same command is recognized after an interruption.
func (o *recoverOptions) request() string {
	switch {
	case o.Back:
		return "undo"
	case o.file != nil:
		return strings.TrimSpace(fmt.Sprintf("snapshot %s at %d %s", o.file.ID, o.source.toRevision, o.source.toTime))
	case o.source.spec.NamesArchive():
		location, _, _ := strings.Cut(o.source.spec.Archive.Location, "?")
		return fmt.Sprintf("archive %s %s at %d %s", location, o.source.timeline, o.source.toRevision, o.source.toTime)
	}
	return "newest data"
}

// resume continues or abandons the unfinished recovery on the node given by busy.
func (o *recoverOptions) resume(ctx context.Context, nodes []*remote.Node, busy *remote.Node, job remote.Job) error {
	if o.source.hasSource() && busy.Request != job.Request {
		return withHints(fmt.Errorf("%w, to revision %d", recover.ErrOther, busy.State.Plan.Revision),
			command.Textf("to go on with that one: %s", o.sameWay()), command.Textf("to give it up: %s", o.sameWay("undo")))
	}
	o.notice("a recovery to revision %d is under way", busy.State.Plan.Revision)
	if o.dryRun {
		return nil
	}
	question := ""
	if !o.Back && busy.Request != job.Request { // somebody else may have started this recovery
		question, job.Request = "Finish the recovery that is under way? It stops Kubernetes, and replaces its data.", busy.Request
	}
	if len(busy.State.Plan.Among(o.Lost)) > 0 {
		question = o.withLost(lostMeanwhile)
	}
	if err := o.agreed(ctx, question, o.yes || question == ""); err != nil {
		return err
	}
	proof, err := remote.Run(ctx, remote.Resume(nodes, job), o.tell)
	return o.finish(proof, cmp.Or(err, remote.Unreached(nodes, busy.State.Plan, o.Lost)))
}

// knowsPods reports whether a node has data that says where the pods run now.
func (plan *recoverPlan) knowsPods() bool {
	needed := plan.Backup.Revision
	if plan.archive != nil && remote.Quorum(plan.Nodes) { // the archive was read after the nodes
		needed = min(needed, int64(plan.archive.Chain.Base.Info.Last))
	}
	return slices.ContainsFunc(plan.Nodes, func(n *remote.Node) bool { return n.Revision > needed })
}

// warnOfMovedPods says what may happen to pods if no node has newer data than the backup.
func (o *recoverOptions) warnOfMovedPods(backup *recover.Review) {
	where := "a new or unreachable node"
	if backup.EncryptedPods {
		where = "another node"
	} else {
		o.noticeWrapped("warning: don't restart kubelets now; where one was restarted since the failure, pods with volumes may be killed and replaced")
	}
	o.noticeWrapped("warning: a pod that has moved to %s since the backup may run twice; if that would damage a shared volume, stop the application on its node first", where)
}

// choose completes a plan with the source that the user has named, or else with the one that loses the
// least data.
func (o *recoverOptions) choose(ctx context.Context, plan *recoverPlan, job remote.Job) (err error) {
	nodes, first := plan.Nodes, plan.Nodes[0]
	for _, n := range nodes {
		if n.HasData() {
			plan.Sources = append(plan.Sources, recoverSource{Name: "the data of " + n.Member, Revision: n.Revision})
		} else if n.Revision > 1 {
			plan.Sources = append(plan.Sources, recoverSource{Name: "the damaged data of " + n.Member, Revision: n.Revision})
		}
	}
	if remote.Quorum(nodes) {
		plan.Sources = []recoverSource{{Name: "the running etcd", Revision: first.Revision}}
	}
	name, named := o.source.fromFile, o.source.hasSource()
	if a := plan.archive; a != nil {
		name, job.Highest = "the archive", a.Highest
		// With a quorum, the archive may only seem newer, because it was read later.
		if o.newest && (remote.Quorum(nodes) || first.HasData() && first.Revision >= int64(a.Revision)) {
			named = false
			plan.Sources = append(plan.Sources, recoverSource{Name: name, Revision: int64(a.Revision)})
		}
	}
	switch {
	case o.Back:
		old := slices.MaxFunc(nodes, func(a, b *remote.Node) int { return cmp.Compare(a.Old, b.Old) })
		name = "the data from before the recovery"
		if last := old.State; old.Old > 1 && last.Phase == recover.Returned && last.Plan.Undoes == "" {
			if o.yes && !o.dryRun {
				return withHint(recover.ErrUndone,
					"nothing to do; to undo the one before it, which may be long ago, confirm that at a terminal: %s", command.Again().Without("--yes"))
			}
			o.noticeWrapped("warning: the last recovery was given up, so it is already undone; answer no, unless you want to undo the one before it")
			name = "the data from before an earlier recovery"
		}
		plan.Sources = append(plan.Sources, recoverSource{name, old.Old, true})
		plan.jobs, err = remote.Undo(nodes, job)
	case named:
		if plan.Backup, err = o.send(ctx, first, plan.archive); err != nil {
			return err
		}
		if err := o.refuseOwner(plan.Backup.Owner); err != nil {
			return err
		}
		if !plan.knowsPods() {
			o.warnOfMovedPods(plan.Backup)
		}
		plan.Sources = append(plan.Sources, recoverSource{name, plan.Backup.Revision, true})
		plan.jobs, err = remote.Restore(nodes, job, plan.Backup)
	default:
		if plan.jobs, err = remote.Rescue(nodes, job); err == nil {
			plan.Sources[0].Chosen = true
		}
	}
	if errors.Is(err, recover.ErrQuorum) {
		earlier := command.Again("--from-file", "snapshot.db")
		if plan.archive != nil {
			earlier = command.Again("--to-time", "1h")
		}
		return withHints(err, undeleteInstead, command.Textf("to take the whole cluster back: %s", earlier))
	}
	slices.SortStableFunc(plan.Sources, func(a, b recoverSource) int { return cmp.Compare(b.Revision, a.Revision) })
	return err
}

var undeleteInstead = command.Textf("to bring back only what was deleted: %s", command.New(command.Cluster, "undelete", "TYPE/NAME"))

// send gives a node the snapshot file, or the archive's state if archive is not nil.
func (o *recoverOptions) send(ctx context.Context, to *remote.Node, archive *source.Plan) (*recover.Review, error) {
	o.notice("sending the backup to %s, and checking it there", to.Member)
	if archive == nil {
		file, err := o.file.Open()
		if err != nil {
			return nil, err
		}
		defer file.Close() //nolint:errcheck // only read
		return to.Send(ctx, remote.Backup{Snapshot: file, Size: o.file.File.Size, Revision: o.file.Revision})
	}
	var review *recover.Review
	err := archive.WithBase(ctx, func() (err error) { // the node keeps nothing of a backup that broke off
		review, err = sendArchive(ctx, to, archive)
		return err
	})
	return review, err
}

// sendArchive gives a node the base and the changes of the archive's plan.
func sendArchive(ctx context.Context, to *remote.Node, archive *source.Plan) (*recover.Review, error) {
	p := archive.ArchivePlan
	base, err := archive.Archive.OpenBase(ctx, p.Timeline.ID, p.Chain.Base)
	if err != nil {
		return nil, err
	}
	defer base.Close() //nolint:errcheck // reading it to its end has checked it
	changes := restore.ReadChain(ctx, archive.Archive, p.Timeline.ID, p.Chain)
	info := p.Chain.Base.Info
	review, err := to.Send(ctx, remote.Backup{
		Snapshot: base, Size: info.Size, Changes: changes.Next, Revision: int64(p.Revision), Voters: len(info.Identity.Members),
	})
	return review, errors.Join(err, changes.Close())
}

func (o *recoverOptions) printRecoverPlan(ctx context.Context, plan *recoverPlan) error {
	if o.dryRun && o.format.Structured() {
		return o.format.Print(o.Out, render.Object{Kind: "RecoveryPlan", Name: "main", Value: plan})
	}
	screen := o.planScreen()
	viewSources(screen, plan.Sources)
	screen.Line()
	if plan.Backup != nil {
		if a := plan.archive; a != nil {
			loss, _ := a.Loss(ctx) // damage after the restore point does not prevent the restore, and the view says "unknown"
			viewMoment(screen, a, o.source.now())
			viewLoss(screen, loss, a.Revision, a.Newest)
		}
		viewReview(screen, plan.Backup, o.hintFlags)
		if remote.Quorum(plan.Nodes) {
			screen.Line(render.Cell{Text: undeleteInstead.With(o.hintFlags).String()})
		}
	}
	if first := plan.Nodes[0]; o.Back && first.New > 0 && first.Revision > first.New {
		fact(screen, "undone", "the %d changes since the recovery", first.Revision-first.New)
	}
	if o.dryRun {
		screen.Line(render.Cell{Text: "nothing was changed; run the command again without --dry-run to do it", Tone: render.Dim})
	}
	return screen.Flush()
}

// finish shows how a recovery has ended.
func (o *recoverOptions) finish(proof *recover.Proof, err error) error {
	switch {
	case errors.Is(err, recover.ErrReturned) && causeHints(err) == nil:
		return withHint(err, "see whether all nodes work: %s", o.sameWay("status"))
	case errors.Is(err, recover.ErrLate):
		return withHint(err, "to go back to the old data now: %s", sameAgain)
	case err != nil:
		return err
	case proof == nil:
		o.notice("%s", command.Textf("the nodes have finished; check the result: %s", seeStatus).With(o.hintFlags))
		return nil
	case !o.allLost:
		o.notice("%s", command.Textf("the old data is kept; to go back to it: %s", o.sameWay("undo")))
	}
	return o.printProof(proof)
}

// sameWay returns a recover command that reaches the nodes the same way as this one.
func (o *recoverOptions) sameWay(args ...string) command.Command {
	sameWay := slices.Concat([]string{"recover"}, args, o.kubeFlags())
	for _, flag := range [][]string{{"--ssh", strings.Join(o.ssh, ",")}, {"--image", o.image}, {"--program", o.program}} {
		if flag[1] != "" {
			sameWay = append(sameWay, flag...)
		}
	}
	if o.Port != recover.DefaultPort && slices.Contains(args, "undo") {
		sameWay = append(sameWay, "--port", fmt.Sprint(o.Port))
	}
	return command.New(command.Nothing, sameWay...)
}

func (o *recoverOptions) statusAll(_ context.Context, nodes []*remote.Node) error {
	if o.format.Structured() {
		return o.format.Print(o.Out, render.Object{Kind: "RecoveryNodes", Name: "main", Value: recoverPlan{Nodes: nodes}})
	}
	screen := o.screen()
	viewNodes(screen, nodes)
	if busy := remote.UnderWay(nodes); busy != nil {
		screen.Line()
		screen.Line(render.Cell{Text: command.Textf("a recovery to revision %d is under way; follow it: %s", busy.State.Plan.Revision, o.sameWay()).String()})
	}
	return screen.Flush()
}
