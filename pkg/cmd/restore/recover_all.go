package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// recoverPlan is what a recovery of all nodes is going to do.
type recoverPlan struct {
	Nodes   []*recover.Remote `json:"nodes"`
	Sources []recoverSource   `json:"sources,omitempty"`
	Backup  *recover.Review   `json:"backup,omitempty"`
	// Undone is what a snapshot or the old data changes, by resource.
	Undone *restore.LossReport `json:"undone,omitempty"`
	// LeftOut are the members that a source lists, and that won't be in the new cluster.
	LeftOut []recover.OtherMember `json:"leftOut,omitempty"`
	// Size is the estimated size of the restored database.
	Size int64 `json:"size,omitempty"`
	// Agents is what the backup lacks of the backup agents.
	Agents []recover.AgentGap `json:"agents,omitempty"`
	// Machines are those that have joined or left since the restored state.
	Machines recover.MachineChanges `json:"machines,omitzero"`

	archive *source.Plan
}

// recoverAll resumes the nodes' recovery, or plans a new one, asks for confirmation,
// and runs it.
func (o *recoverOptions) recoverAll(ctx context.Context, nodes []*recover.Remote) (err error) {
	screen := o.PlanScreen()
	viewNodes(screen, nodes)
	screen.Line()
	if err := screen.Flush(); err != nil {
		return err
	}
	request := o.request()
	earlier, err := recover.NextAction(nodes, request)
	switch {
	case errors.Is(err, recover.ErrOther):
		return cli.WithHints(err, command.Textf("to go on with that one: %s", o.sameWay()), command.Textf("to give it up: %s", o.sameWay("undo")))
	case err != nil:
		return err
	case earlier != nil:
		return o.resume(ctx, earlier)
	}

	for _, n := range nodes {
		if err := o.source.moment.CheckClock(n.Ahead); err != nil {
			return err
		}
		if n.Apart && !o.source.hasSource() && !o.Back {
			o.Warn(warning.Advisory("%s is a cluster of one with older data than another node, so what was written to it is lost. To keep that instead, "+
				"take a snapshot there, and recover from that file", n.Member))
		}
	}
	opened, archive, err := o.archiveFor(ctx, nodes)
	if err != nil {
		return err
	}
	shown := &recoverPlan{Nodes: nodes, archive: opened}
	if shown.archive != nil {
		defer shown.archive.Close() //nolint:errcheck // only read
	}
	request.IfNewer = request.IfNewer || request.Archive == "" // the request's ID stays that of what the user has typed
	plan, err := recover.Propose(ctx, nodes, request, archive, recover.Callbacks{
		Send: func(ctx context.Context, to *recover.Remote) (*recover.Review, error) {
			return o.send(ctx, to, shown.archive)
		},
		Warn: o.warn,
	})
	defer func() {
		if closeErr := plan.Close(ctx); closeErr != nil {
			err = errors.Join(err, closeErr)
		}
	}()
	if err != nil {
		o.warnOfObstacles(nodes)
		return o.explainRefusal(err, nodes)
	}
	o.Noticef("checking the nodes, and the connections between them")
	if err := plan.Examine(ctx, o.overruled); err != nil {
		return o.explainRefusal(o.withRaise(err, nodes, plan.Size), nodes)
	}
	shown.Backup, shown.Undone, shown.LeftOut, shown.Size = plan.Backup, plan.Loss(ctx), plan.Others, plan.Size
	shown.Machines = plan.Machines
	if plan.Backup != nil {
		o.compareAgents(ctx, plan.Backup, nodes[0].Look, shown.archive)
		shown.Agents = o.source.gaps
	}
	if o.forgone > plan.Sources[0].Revision {
		shown.Sources = []recoverSource{{Name: "the archive that is overruled", Revision: o.forgone}}
	}
	for _, source := range plan.Sources {
		shown.Sources = append(shown.Sources, recoverSource{o.sourceName(source), source.Revision, source.Chosen})
	}
	if err := o.printRecoverPlan(ctx, shown); err != nil || o.dryRun {
		return err
	}
	if err := o.Agreed(ctx, o.withLost("Kubernetes stops, and starts again with "+o.sourceName(plan.Chosen())+". All later changes are lost."), o.yes); err != nil {
		return err
	}
	o.allLost = !plan.CanUndo()
	return o.finish(plan.Run(ctx, o.progress()))
}

// request returns what the flags ask for.
func (o *recoverOptions) request() recover.Wish {
	r := recover.Wish{
		Options: o.Options, IfNewer: o.newest, DryRun: o.dryRun, Confirmed: o.yes,
		Timeline: o.source.Timeline, Revision: o.source.toRevision, Time: o.source.at,
	}
	if o.file != nil {
		r.FileID = o.file.ID
	}
	if o.source.spec.NamesArchive() {
		r.Archive = o.source.spec.Archive.Location
	}
	return r
}

// resume continues or abandons an earlier recovery, or only shows its result.
func (o *recoverOptions) resume(ctx context.Context, earlier *recover.Earlier) error {
	if !earlier.UnderWay {
		o.Noticef("the nodes went on after this command was interrupted, so no new recovery is started; wait for their result")
		return o.finishEarlier(ctx, earlier)
	}
	o.Noticef("a recovery to revision %d is under way", earlier.Revision)
	if o.dryRun {
		return o.printOutcome("underWay")
	}
	if err := o.Agreed(ctx, o.questionText(earlier.Question), o.yes || earlier.Question == recover.NoQuestion); err != nil {
		return err
	}
	return o.finishEarlier(ctx, earlier)
}

// finishEarlier waits for the end of an earlier recovery. One that is abandoned in time has nothing to test.
func (o *recoverOptions) finishEarlier(ctx context.Context, earlier *recover.Earlier) error {
	proof, err := earlier.Finish(ctx, o.progress())
	if o.allLost = earlier.Rebuild; err == nil && proof == nil && earlier.Abandoned && earlier.Rebuild {
		o.Noticef("the rebuild was given up, and the control plane stays stopped; recover with --rebuild starts it over")
		return o.printOutcome("givenUp")
	}
	if err == nil && proof == nil && earlier.Abandoned {
		o.Noticef("%s", command.Textf("the recovery was given up, and the old data is in place; see whether it works: %s", cli.SeeStatus).With(o.HintFlags))
		return o.printOutcome("givenUp")
	}
	return o.finish(proof, err)
}

// sourceName returns what the plan and the question call a source.
func (o *recoverOptions) sourceName(source recover.DataSource) string {
	return map[recover.SourceKind]string{
		recover.NodeData:     "the data of " + source.Member,
		recover.DamagedData:  "the damaged data of " + source.Member,
		recover.RunningEtcd:  "the running etcd",
		recover.SnapshotFile: o.source.fromFile,
		recover.ArchiveState: "the archive",
		recover.OldData:      "the data from before the recovery",
		recover.OlderData:    "the data from before an earlier recovery",
	}[source.Kind]
}

// warn prints a warning about a recovery. backup is nil if none is restored.
func (o *recoverOptions) warn(about recover.Warning, backup *recover.Review) {
	switch about {
	case recover.WarnAlreadyUndone:
		o.Warn(warning.Advisory("the last recovery was given up, so it is already undone; answer no, unless you want to undo the one before it"))
	case recover.WarnBackupMembers:
		o.Warn(warning.Advisory("this node's data is older than the backup, or lost; switch off any control plane node that is not among the members below, " +
			"or there will be two clusters"))
	case recover.WarnMovedPods:
		o.warnOfMovedPods(backup)
	}
}

// warnOfMovedPods says what may happen to pods if no node has newer data than the backup.
func (o *recoverOptions) warnOfMovedPods(backup *recover.Review) {
	where := "a new or unreachable node"
	if backup.EncryptedPods {
		where = "another node"
	} else {
		o.Warn(warning.Advisory("don't restart kubelets now; where one was restarted since the failure, pods with volumes may be killed and replaced"))
	}
	o.Warn(warning.Advisory("a pod that has moved to %s since the backup may run twice; if that would damage a shared volume, "+
		"stop the application on its node first", where))
}

// explainRefusal adds the next steps to an error of recover.Propose.
func (o *recoverOptions) explainRefusal(err error, nodes []*recover.Remote) error {
	missing, managed := new(recover.MissingError), new(nodecheck.ManagedError)
	oneMore := rerun.Set("--ssh", rerun.List(append(rerun.Each(o.ssh), rerun.Login)...))
	switch {
	case errors.As(err, &missing):
		return cli.WithHints(err, command.Textf("if its connection failed (see the warning above), fix that, and then run this again: %s", cli.SameAgain),
			command.Textf("if you did not name it, add it to the nodes: %s", oneMore),
			o.leaveOut(missing.Members))
	case errors.Is(err, recover.ErrNoData): // without data, the nodes may not know all members
		return cli.WithHints(err, command.Textf("if there is another control plane node, add it, because it may have its data: %s", oneMore),
			command.Textf("otherwise name a backup: %s", rerun.Set("--from-file", rerun.File)))
	case errors.As(err, &managed):
		return ownersWay(err, cli.OverrideHint)
	case errors.Is(err, recover.ErrGivenUp):
		return cli.WithHint(err, "nothing to do; to undo the one before it, which may be long ago, confirm that at a terminal: %s", rerun.Without("--yes"))
	case errors.Is(err, recover.ErrQuorum):
		earlier := command.Textf("to take the whole cluster back to a snapshot FILE: %s", rerun.Set("--from-file", rerun.File))
		if o.source.spec.NamesArchive() {
			earlier = command.Textf("to take the whole cluster back to an earlier TIME: %s", rerun.Set("--at", rerun.Moment))
		}
		var hints []command.Text
		for _, n := range nodes {
			switch {
			case n.Quorum:
			case n.HasData() && !slices.ContainsFunc(nodes, func(other *recover.Remote) bool { return other.Quorum && other.Revision >= n.Revision }):
				hints = append(hints, command.Textf("%s has later data than the others, which may have started anew; to recover from it, as root on %s: %s",
					n.Member, n.Member, command.New(command.Nothing, "recover", "--on-node", "--from-this-node")))
			default:
				hints = append(hints, command.Textf("to rebuild only %s from the others: %s", n.Member, command.New(command.Cluster, "member", "replace", n.Member)))
			}
		}
		return cli.WithHints(err, append(hints, undeleteInstead, earlier)...)
	}
	return err
}

func (o *recoverOptions) leaveOut(gone []string) command.Text {
	return command.Textf("if it is gone for good, switch it off, and leave it out: %s", rerun.Set("--lost", rerun.List(rerun.Each(slices.Concat(o.Lost, gone))...)))
}

// withRaise adds the command that raises the quota, if only that is in the way and etcd can be restarted member by member.
func (o *recoverOptions) withRaise(err error, nodes []*recover.Remote, size int64) error {
	found, ok := errors.AsType[*nodecheck.ObstacleError](err)
	onlyQuota := ok && !slices.ContainsFunc(found.Obstacles, func(o nodecheck.Obstacle) bool { return o.Kind != nodecheck.QuotaKind })
	if !onlyQuota || len(nodes) < 3 || slices.ContainsFunc(nodes, func(n *recover.Remote) bool { return !n.Quorum }) {
		return err
	}
	raise := slices.Concat([]string{"tune", "--apply", "--set", fmt.Sprint("quota-backend-bytes=", restore.QuotaNeeded(size))}, o.KubeFlags())
	if len(o.ssh) > 0 {
		raise = append(raise, "--ssh", strings.Join(o.ssh, ","))
	}
	return cli.WithHints(err, command.Textf("raise the quota first: %s", command.New(command.Nothing, raise...)), command.Textf("then run this again: %s", cli.SameAgain))
}

var undeleteInstead = command.Textf("to bring back only what was deleted: %s", command.New(command.Cluster, "undelete", "TYPE/NAME"))

// send gives a node the snapshot file, or the archive's state if archive is not nil.
func (o *recoverOptions) send(ctx context.Context, to *recover.Remote, archive *source.Plan) (*recover.Review, error) {
	o.Noticef("sending the backup to %s, and checking it there", to.Member)
	if archive == nil {
		return recover.SendFile(ctx, to, o.file)
	}
	var review *recover.Review
	err := archive.WithBase(ctx, func() (err error) {
		review, err = recover.SendArchive(ctx, to, archive.Archive, archive.ArchivePlan)
		return err
	})
	return review, err
}

func (o *recoverOptions) printRecoverPlan(ctx context.Context, plan *recoverPlan) error {
	if o.dryRun && o.Format.Structured() {
		return o.Format.Print(o.Out, render.Object{Kind: "RecoveryPlan", Name: "main", Value: plan})
	}
	screen := o.PlanScreen()
	viewSources(screen, plan.Sources)
	screen.Line()
	var (
		names []string
		quota restore.Quota
		lists []recover.MemberList
	)
	for _, n := range plan.Nodes {
		names, quota, lists = append(names, n.Member), quota.Min(n.Quota, "on "+n.Member), append(lists, n.Lists...)
	}
	if plan.Backup != nil {
		lists = append(lists, plan.Backup.Lists...)
	}
	viewMembers(screen, names, plan.LeftOut, lists)
	viewMachines(screen, plan.Machines)
	viewSize(screen, plan.Size, quota)
	if plan.Backup == nil && !o.Back {
		viewUnseen(screen, plan.Nodes)
	}
	if o.Back {
		viewUndoneSince(screen, plan.Nodes[0].Look)
	} else if plan.Backup != nil && plan.archive == nil {
		cli.ViewFact(screen, "undone", "all later changes")
	}
	if plan.Undone != nil {
		viewLostResources(screen, besideMachines(plan.Undone, plan.Machines))
	}
	if plan.Backup != nil {
		if a := plan.archive; a != nil {
			loss, _ := a.Loss(ctx) // damage after the restore point does not prevent the restore, and the view says "unknown"
			o.source.reached = plan.Sources[0].Revision
			viewMoment(screen, a, o.source.now())
			o.source.viewUndone(screen, a, besideMachines(loss, plan.Machines))
		}
		viewReview(screen, plan.Backup, o.HintFlags)
		viewAgents(screen, plan.Agents, o.KubeFlags())
		if recover.Quorum(plan.Nodes) {
			screen.Line(render.Cell{Text: undeleteInstead.With(o.HintFlags).String()})
		}
	}
	if o.dryRun {
		cli.NothingChanged(screen)
	}
	return screen.Flush()
}

// finish shows how a recovery has ended.
func (o *recoverOptions) finish(proof *recover.Proof, err error) error {
	switch {
	case errors.Is(err, recover.ErrReturned) && !errors.Is(err, recover.ErrNotReady):
		return cli.WithHint(err, "remove the cause before you try again; to see whether all nodes work: %s", o.sameWay("status"))
	case errors.Is(err, recover.ErrLate):
		return cli.WithHint(err, "to go back to the old data now: %s", cli.SameAgain)
	case err != nil:
		return err
	case proof == nil: // the node that was to test it is gone
		o.Warn(warning.Advisory("the nodes have finished, but no test of the result was seen; check it: %s", cli.SeeStatus))
		return cmp.Or[error](o.printOutcome("untested"), cli.ExitWith(cli.ExitFindings))
	case !o.allLost:
		o.Noticef("%s", command.Textf("the old data is kept; to go back to it: %s", o.sameWay("undo")))
	}
	return o.printProof(proof)
}

// sameWay returns a recover command that reaches the nodes the same way as this one.
func (o *recoverOptions) sameWay(args ...string) command.Command {
	sameWay := slices.Concat([]string{"recover"}, args, o.KubeFlags())
	for _, flag := range [][]string{{"--ssh", strings.Join(o.ssh, ",")}, {"--helper-image", o.image}, {"--program", o.program}} {
		if flag[1] != "" {
			sameWay = append(sameWay, flag...)
		}
	}
	if o.Port != recover.DefaultPort && slices.Contains(args, "undo") {
		sameWay = append(sameWay, "--port", fmt.Sprint(o.Port))
	}
	return command.New(command.Nothing, sameWay...)
}
