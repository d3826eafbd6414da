package maintain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// readyShare is how much of the leader's log a learner must have before etcd promotes it (server/v3
// etcdserver, readyPercentThreshold).
const readyShare = 0.9

// stuck returns the advice for a learner that was not promoted in time.
func (c *memberChange) stuck(step MemberStep) command.Text {
	if c.catchesUp {
		return command.Textf("it is catching up, so give it more time: %s", rerun.Set("--wait", rerun.Duration))
	}
	return command.Textf("start it with an empty data directory; if it doesn't join, %s; to give it up: %s", askItsNode, command.New(command.Cluster, "member", "remove", step.ID.String()))
}

// promote waits until the learner has started and caught up, promotes it, and waits until it is
// healthy.
func (c *memberChange) promote(ctx context.Context, i int, step MemberStep) error {
	waiting, cancel := context.WithTimeout(ctx, c.Wait)
	defer cancel()
	for last := ""; ; {
		waits, err := c.tryPromote(waiting, i, step)
		if waiting.Err() != nil && last != "" {
			waits = last // this attempt was cut short
		}
		switch {
		case err != nil && ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			return err
		case waits == "":
			return c.await(ctx, func(overview etcd.Overview) error { return c.checkVoter(overview, step.ID) })
		}
		c.notify(i, false, waits)
		last = waits
		if deadline.Sleep(waiting, time.Second) != nil {
			if err := ctx.Err(); err != nil {
				return err
			}
			return withNext(fmt.Errorf("%w: after %s it is still a learner: %s", ErrUnready, c.Wait, waits), c.stuck(step))
		}
	}
}

// checkVoter returns nil if the member is a healthy voter.
func (c *memberChange) checkVoter(overview etcd.Overview, id etcd.ID) error {
	view, ok := find(overview, id)
	switch {
	case !ok || view.Member == nil:
		return withNext(fmt.Errorf("%w: %s is no longer in the member list", ErrUnready, id), seeMembers)
	case isLearner(view): // it applies its own promotion later than the leader
		return withNext(fmt.Errorf("%w: it is still a learner", ErrUnready), seeMembers)
	case view.Source != "" && !view.Healthy:
		return fmt.Errorf("%w: it is not healthy%s", ErrUnready, because(view))
	}
	return c.asPlanned(overview)
}

// tryPromote promotes the learner if it has caught up; otherwise it returns what it is waiting
// for.
func (c *memberChange) tryPromote(ctx context.Context, i int, step MemberStep) (waits string, err error) {
	before := c.ran
	c.ran = false
	overview := etcd.Observe(ctx, c.members, c.Timeout)
	if ctx.Err() != nil {
		return "time ran out", nil
	}
	if err := c.asPlanned(overview); err != nil {
		return err.Error(), nil // a starting learner or an election may cause this for a moment
	}
	view, ok := find(overview, step.ID)
	if !ok || view.Member == nil {
		return "", withNext(fmt.Errorf("%w: %s is no longer in the member list", ErrUnready, step.Member), seeMembers)
	}
	if view.Member.Name == "" {
		return "it is not started", nil
	}
	client, err := c.leaderClient(overview)
	if err != nil {
		return "", err
	}
	share, known := c.share(ctx, client, view)
	text := fmt.Sprintf("it has %.0f%% of the leader's log", 100*share)
	why := c.whyDown(ctx, client, overview, view)
	if ctx.Err() == nil {
		c.catchesUp = why == ""
	}
	switch {
	case why != "":
		return why, nil
	case known && share < readyShare:
		return text, nil
	case known:
		c.notify(i, false, text)
	}
	if c.ran = true; !before { // a learner that has just died may still look alive
		return "it runs; checking again", nil
	}
	if err := c.lock.Hold(ctx); err != nil { // the wait may have been long
		return "", err
	}
	err = c.ask(ctx, func(ctx context.Context) error { return client.PromoteMember(ctx, step.ID) })
	if errors.Is(err, rpctypes.ErrMemberLearnerNotReady) {
		return "etcd says that it has not caught up yet", nil
	}
	if err == nil {
		c.markDone(step)
	}
	return "", err
}

// share returns how much of the leader's log a learner has, according to the leader, or else to the
// learner itself.
func (c *memberChange) share(ctx context.Context, leader etcd.Control, view etcd.MemberView) (share float64, known bool) {
	vars, _ := leaderVars(ctx, leader, c.Timeout) // etcd checks the share itself when it promotes
	raft := vars.Raft
	if progress, found := raft.Progress[view.Member.ID]; found && raft.Commit > 0 {
		return float64(progress.Match) / float64(raft.Commit), true
	}
	if view.Status == nil || view.Lag == nil {
		return 0, false
	}
	return float64(view.Status.RaftIndex) / float64(view.Status.RaftIndex+*view.Lag), true
}

// whyDown returns why a learner seems to be down; empty if it runs. etcd checks only its share of
// the log, which a learner keeps when it dies: if promoted, it could cost the quorum at once. The
// leader also knows about learners that we can't connect to (server/v3 rafthttp, peerStatus).
func (c *memberChange) whyDown(ctx context.Context, client etcd.Control, overview etcd.Overview, view etcd.MemberView) string {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	connected, err := c.connections(ctx, client, c.leaderID(overview))
	if connected != nil {
		if connected[view.Member.ID.String()] < 1 {
			return "the leader is not connected to it"
		}
		return ""
	}
	switch {
	case view.Status != nil:
		return ""
	case err != nil:
		return fmt.Sprintf("it is not known whether it runs: the leader's metrics can't be read (%s), and it doesn't answer%s", etcd.Shorten(err), because(view))
	}
	return "there is no sign that it runs" + because(view)
}

// connections returns the number of connections from the leader to each member; nil if unknown.
func (c *memberChange) connections(ctx context.Context, client etcd.Control, leader etcd.ID) (map[string]float64, error) {
	page, err := client.Page(ctx, "/metrics")
	if err != nil {
		return nil, err
	}
	metrics, err := page.Metrics()
	if err != nil {
		return nil, err
	}
	var found map[string]float64
	metrics.Each("etcd_network_active_peers", func(labels map[string]string, value float64) {
		if labels["Local"] != leader.String() {
			return
		}
		if found == nil {
			found = map[string]float64{}
		}
		found[labels["Remote"]] += value
	})
	return found, nil
}
