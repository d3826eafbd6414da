package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// turn runs a step if the cluster is still as planned.
func (d *defrag) turn(ctx context.Context, i int, step DefragStep) error {
	if err := d.settle(ctx, i); err != nil {
		return err
	}
	overview, err := hold(ctx, d.lock, d.members, d.asPlanned)
	if err != nil {
		return err
	}
	d.notify(PhaseBegins, i, nil)
	switch step.Action {
	case ActionMove:
		err = d.move(ctx, overview, step)
	case ActionCompact:
		if err = d.members.compact(ctx, overview, step.Revision, true, d.Timeout); etcd.MayHaveHappened(err) {
			d.note = "the history may be deleted"
		}
	case ActionDisarm:
		err = d.disarm(ctx, overview)
	default:
		err = d.defragment(ctx, i, step, overview)
	}
	return err
}

func (d *defrag) asPlanned(overview etcd.Overview) error {
	if err := asError(unwell(overview)); err != nil {
		return err
	}
	if !slices.Equal(memberIDs(overview), d.plan.Members) {
		return withNext(fmt.Errorf("%w: its members have changed since the plan was made, or can't be listed", errChanged), planAgain)
	}
	leader, _ := leaderOf(overview)
	d.report.Leader, d.full = nameOf(leader), isFull(overview)
	if leader.ID() != d.leader {
		return withNext(fmt.Errorf("%w: the leader has changed to %s", errChanged, nameOf(leader)), planAgain)
	}
	return nil
}

// lookAtMember is the advice after a defragmentation without an answer. Older versions of etcd crash if it fills the disk.
var lookAtMember = command.Textf("if it has crashed, check its disk for free space and for a leftover member/snap/db.tmp.*; see whether it answers again: %s", statusCommand)

// defragment defragments a member and waits until the cluster is healthy again.
func (d *defrag) defragment(ctx context.Context, i int, step DefragStep, overview etcd.Overview) error {
	if err := d.checkMember(ctx, step); err != nil {
		return err
	}
	view, _ := find(overview, step.ID)
	client := d.members.client(view)
	if client == nil {
		return withNext(fmt.Errorf("%w: %s can't be reached", ErrUnready, step.Member), seeDown)
	}
	other, through := d.members.voter(overview, step.ID)
	if other == nil && overview.Tally.Voters > 1 {
		return withNext(fmt.Errorf("%w: no other member can be reached, to check the cluster meanwhile", ErrUnready), seeDown)
	}
	if _, slow := other.(etcd.EtcdctlControl); slow { // starting etcdctl takes longer than the stalls that are measured
		other, through = nil, ""
	}
	notified := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(notified)
		d.notify(PhaseUncancelable, i, nil)
	})
	result := DefragResult{Member: step.Member, Before: view.Status.DBSize, Through: through}
	err := d.rewrite(ctx, client, other, step, &result)
	if !stop() {
		<-notified
	}
	d.report.LongestStall = max(d.report.LongestStall, result.Stall)
	if etcd.MayHaveHappened(err) {
		d.note = step.Member + " may be done, or still running"
		return withNext(fmt.Errorf("no answer after %s; it may still be running, and can't be stopped: %w", result.Pause.Round(time.Second), err), lookAtMember)
	}
	if err != nil {
		return explainDisk(err, step)
	}
	d.notify(PhaseWaits, i, nil)
	after, err := d.members.await(ctx, d.Timeout, d.Healthy, d.asPlanned, errChanged)
	if now, ok := find(after, step.ID); ok && now.Status != nil {
		result.After = now.Status.DBSize
		result.Reclaimed = result.Before - result.After
		d.report.Reclaimed += result.Reclaimed
	}
	d.report.Members = append(d.report.Members, result)
	switch {
	case errors.Is(err, errChanged):
		return fmt.Errorf("it is done: %w", err)
	case err != nil:
		d.note = step.Member + " was not seen healthy after that"
		return fmt.Errorf("it is done, but the member is not healthy after %s: %w", d.Healthy, err)
	}
	d.noteSpeed(step, result.Pause)
	d.notify(PhaseDone, i, &result)
	return nil
}

// checkMember returns an error if the member is busy, or if its pause would be too long judging by
// how long the earlier members took.
func (d *defrag) checkMember(ctx context.Context, step DefragStep) error {
	if d.Busy != nil {
		for _, busy := range d.Busy(ctx, step.ID) {
			return withNext(fmt.Errorf("%w: %s %s", ErrUnready, step.Member, busy), waitMinutes)
		}
	}
	if d.speed > 0 && step.Limit > 0 {
		if pause := step.estimate(d.speed); pause > step.Limit {
			return withNext(fmt.Errorf("%w: judging by the earlier members it would pause for about %s, and at most %s is allowed (%s)",
				ErrUnready, deadline.Estimate.Format(pause), deadline.Estimate.Format(step.Limit), limitFrom), allowPause(d.plan.system))
		}
	}
	return nil
}

// leastMeasured is the smallest size at which a defragmentation shows the speed of the disk. Below
// it, most of the time goes into creating files.
const leastMeasured = 16 << 20

func (d *defrag) noteSpeed(step DefragStep, pause time.Duration) {
	if step.DBSizeInUse < leastMeasured || pause <= 0 {
		return
	}
	speed := float64(step.DBSizeInUse) / pause.Seconds()
	if d.speed == 0 || speed < d.speed {
		d.speed = speed
	}
}

// rewrite defragments a member, and meanwhile measures how etcd responds through another
// one.
func (d *defrag) rewrite(ctx context.Context, client, other etcd.Control, step DefragStep, result *DefragResult) error {
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(d.longest, 3*step.estimate(10<<20), 3*step.Pause))
	defer cancel()
	watch := watchThrough(bounded, other, d.Timeout)
	began := time.Now()
	err := client.Defragment(bounded)
	result.Pause = time.Since(began)
	result.Stall, result.Failed = watch.end()
	return err
}

// settle pauses between two defragmentations.
func (d *defrag) settle(ctx context.Context, i int) error {
	if d.Settle <= 0 || i == 0 || d.plan.Steps[i-1].Action != ActionDefrag || count(d.plan.Steps[i:], ActionDefrag) == 0 {
		return nil
	}
	d.notify(PhaseSettles, i, nil)
	return deadline.Sleep(ctx, d.Settle)
}

// move moves the leadership, if the leader itself sees the other member in sync. It ignores the end
// of ctx, because otherwise the new leader would be unknown.
func (d *defrag) move(ctx context.Context, overview etcd.Overview, step DefragStep) error {
	view, _ := find(overview, step.ID)
	client := d.members.client(view)
	if client == nil {
		return withNext(fmt.Errorf("%w: %s can't be reached", ErrUnready, step.Member), seeDown)
	}
	ctx = context.WithoutCancel(ctx)
	if err := checkCaughtUp(ctx, client, step.ToID, step.To, d.Timeout, func(text string) { d.report.Unchecked = text }); err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	if err := client.MoveLeader(bounded, step.ToID); err != nil {
		return err
	}
	d.leader = step.ToID
	_, err := d.members.await(ctx, d.Timeout, d.Healthy, d.asPlanned, nil)
	d.report.Moved = err == nil
	return err
}

func (d *defrag) disarm(ctx context.Context, overview etcd.Overview) error {
	if refusal := sizeRefusal(overview); refusal != nil {
		if slices.ContainsFunc(overview.Members, func(v etcd.MemberView) bool { return v.Status != nil && tooLarge(v, v.Status.DBSize) }) {
			return withNext(fmt.Errorf("%w: %s", ErrFull, refusal.Reason), d.plan.moreRoom)
		}
		return withNext(fmt.Errorf("the alarm NOSPACE stays, because %s", refusal.Reason), refusal.Instead)
	}
	done, err := disarmAll(context.WithoutCancel(ctx), d.members, overview, alarmsOf(overview, NoSpace), d.Timeout)
	d.report.Disarmed = done
	return err
}
