package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// MemberRun configures ChangeMembers. A duration of 0 means its default.
type MemberRun struct {
	Timeout time.Duration // how long a member may take to answer; default 5s
	// Wait is how long a learner may take to start and to catch up; default 10m.
	Wait time.Duration
	// Healthy is how long the cluster may take to become healthy after a step; default 1m.
	Healthy time.Duration
	// OnEvent receives the progress; it may be nil.
	OnEvent func(MemberEvent)
	// OnNotice receives the safeguards that the run has to do without; it may be nil.
	OnNotice func(warning.Warning)
}

// MemberEvent reports the progress of a plan.
type MemberEvent struct {
	Number  int // of the step, from 1
	Of      int
	Step    MemberStep
	Done    bool
	Waiting string // what the step is waiting for; empty when it starts or ends
}

// MemberReport is the result of running a plan.
type MemberReport struct {
	Done  []MemberStep  `json:"done"`
	Added *etcd.Member  `json:"added,omitempty"`
	List  []etcd.Member `json:"members,omitempty"` // the member list at the end, as far as it is known
	// After is the shape of the cluster at the end; nil if unknown.
	After    *Shape `json:"after,omitempty"`
	Finished bool   `json:"finished"`
	// Progress says what is done and what is not, if the run ended early.
	Progress string `json:"stands,omitempty"`
}

// ChangeMembers runs a plan, and locks out other commands while it does. It observes the cluster before each step, and
// stops between two steps at the first thing that is not as planned, or when ctx ends. The report says what was done.
func ChangeMembers(ctx context.Context, members Members, plan MemberPlan, run MemberRun) (MemberReport, error) {
	if len(plan.Refusals) > 0 {
		return MemberReport{}, asError(plan.Refusals)
	}
	run.Timeout = orDefault(run.Timeout, defaultTimeout)
	run.Wait = orDefault(run.Wait, 10*time.Minute)
	run.Healthy = orDefault(run.Healthy, defaultHealthy)
	c := &memberChange{MemberRun: run, members: members, plan: plan, list: slices.Clone(plan.Members), leader: plan.Leader}
	c.report.Done = []MemberStep{}
	c.lock = &lock.Lock{Members: members, Work: lock.Change, Timeout: run.Timeout, Notice: c.notice}
	defer c.lock.Release(ctx)
	for i, step := range plan.Steps {
		if err := c.turn(ctx, i, step); err != nil {
			c.fail(ctx)
			return c.report, fmt.Errorf("step %d of %d, %s: %w", i+1, len(plan.Steps), step, err)
		}
	}
	c.report.Finished = true
	c.close(ctx)
	return c.report, nil
}

// memberChange is a run of a plan.
type memberChange struct {
	MemberRun
	members Members
	plan    MemberPlan
	list    []etcd.ID     // the expected member list, sorted
	leader  etcd.ID       // the expected leader
	known   []etcd.Member // the last observed list, with the changes since
	asked   bool          // the current step was sent to etcd, and no answer came
	ran     bool          // the learner was running at the last check
	// catchesUp is like ran, but also if the learner is far behind.
	catchesUp bool
	lock      *lock.Lock
	report    MemberReport
}

func (c *memberChange) notify(i int, done bool, text string) {
	if c.OnEvent != nil {
		c.OnEvent(MemberEvent{i + 1, len(c.plan.Steps), c.plan.Steps[i], done, text})
	}
}

func (c *memberChange) notice(text string) {
	if c.OnNotice != nil {
		c.OnNotice(warning.Note(warning.Detour, "%s", text))
	}
}

// turn runs a step if the cluster is still as planned.
func (c *memberChange) turn(ctx context.Context, i int, step MemberStep) error {
	overview, err := hold(ctx, c.lock, c.members, func(overview etcd.Overview) error {
		return errors.Join(c.asPlanned(overview), asError(c.refusals(overview, i)))
	})
	if err != nil {
		return err
	}
	c.known = listOf(overview)
	c.notify(i, false, "")
	switch step.Action {
	case ActionMove:
		err = c.move(ctx, overview, step)
	case ActionAdd:
		err = c.add(ctx, i, overview, step)
	case ActionRemove:
		err = c.remove(ctx, i, overview, step)
	default:
		err = c.promote(ctx, i, step)
	}
	if err == nil {
		c.notify(i, true, "")
	}
	return err
}

// refusals returns why step i must not be done any more. A change of the leader only prepares the
// next step, so that one is checked too.
func (c *memberChange) refusals(overview etcd.Overview, i int) []Refusal {
	refusals := recheck(overview, c.plan.Steps[i])
	if c.plan.Steps[i].Action == ActionMove && i+1 < len(c.plan.Steps) {
		refusals = append(refusals, recheck(overview, c.plan.Steps[i+1])...)
	}
	return refusals
}

// recheck returns the refusals for a step, given the current state of the cluster.
func recheck(overview etcd.Overview, step MemberStep) []Refusal {
	p := newMemberPlanner(overview)
	switch view, ok := find(overview, step.ID); {
	case step.Action == ActionMove:
		if to, ok := find(overview, step.ToID); !ok || !fitToLead(to) {
			p.refuse(seeHealth, "%s is no longer a healthy voter that has caught up%s", step.To, because(to))
		}
	case step.Action == ActionAdd:
		p.add(NewMember{Name: step.Member, PeerURLs: step.PeerURLs, Voter: !step.Learner})
	case step.Action == ActionRemove && ok && view.Member != nil:
		if step.Lost && (view.Status != nil || view.HiddenByCtl()) {
			p.refuse(replaceAnyway, "%s answers again: it is not lost", step.Member)
		}
		p.remove(view)
	}
	return p.plan.Refusals
}

// asPlanned returns an error unless there is a quorum, the members are the expected ones, and the
// leader too if the plan moves it.
func (c *memberChange) asPlanned(overview etcd.Overview) error {
	switch {
	case overview.Disagree:
		return fmt.Errorf("%w: the members disagree about the member list", ErrUnready)
	case !hasQuorum(overview):
		return withNext(fmt.Errorf("%w: there is no quorum, or too few members can be reached", ErrUnready), seeDown)
	case !slices.Equal(memberIDs(overview), c.list):
		return withNext(fmt.Errorf("%w: its members have changed since the plan was made, or can't be listed", ErrUnready), planAgain)
	}
	leader, ok := leaderOf(overview)
	switch {
	case !ok:
		return withNext(fmt.Errorf("%w: there is no clear leader", ErrUnready), awaitElection)
	case c.moves() && leader.ID() != c.leader:
		return withNext(fmt.Errorf("%w: the leader has changed to %s", ErrUnready, nameOf(leader)), planAgain)
	}
	return nil
}

// moves reports whether the plan moves the leadership.
func (c *memberChange) moves() bool {
	return slices.ContainsFunc(c.plan.Steps, func(s MemberStep) bool { return s.Action == ActionMove })
}

// leaderClient returns a client of the leader.
func (c *memberChange) leaderClient(overview etcd.Overview) (etcd.Control, error) {
	leader, ok := leaderOf(overview)
	if !ok {
		return nil, withNext(fmt.Errorf("%w: there is no clear leader", ErrUnready), awaitElection)
	}
	client := c.members.client(leader)
	if client == nil {
		return nil, withNext(fmt.Errorf("%w: the leader, %s, can't be reached", ErrUnready, nameOf(leader)), seeDown)
	}
	return client, nil
}

// ask calls do with a timeout. An interrupted call may still take effect, so it is not canceled
// with ctx.
func (c *memberChange) ask(ctx context.Context, do func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(c.Timeout, 10*time.Second))
	defer cancel()
	err := do(ctx)
	c.asked = err != nil && unanswered(err)
	return err
}

// connected is how long etcd wants its voters to be connected before it changes the member list
// (server/v3 etcdserver, HealthInterval), plus some margin.
const connected = 15 * time.Second

// askUntilConnected retries while etcd says that its voters have not been connected for long
// enough, for example after one has started or was promoted.
func (c *memberChange) askUntilConnected(ctx context.Context, i int, do func(ctx context.Context) error) error {
	for began := time.Now(); ; {
		err := c.ask(ctx, do)
		if !errors.Is(err, rpctypes.ErrUnhealthy) || time.Since(began) > connected {
			return err
		}
		c.notify(i, false, "etcd says that its voters are not connected, or not for five seconds yet")
		if deadline.Sleep(ctx, time.Second) != nil {
			return ctx.Err()
		}
	}
}

func (c *memberChange) move(ctx context.Context, overview etcd.Overview, step MemberStep) error {
	client, err := c.leaderClient(overview)
	if err != nil {
		return err
	}
	if err := checkCaughtUp(ctx, client, step.ToID, step.To, c.Timeout, c.notice); err != nil {
		return err
	}
	if err := c.ask(ctx, func(ctx context.Context) error { return client.MoveLeader(ctx, step.ToID) }); err != nil {
		return err
	}
	c.leader = step.ToID
	c.markDone(step)
	return c.await(ctx, c.asPlanned)
}

func (c *memberChange) add(ctx context.Context, i int, overview etcd.Overview, step MemberStep) error {
	client, err := c.leaderClient(overview)
	if err != nil {
		return err
	}
	var id etcd.ID
	err = c.askUntilConnected(ctx, i, func(ctx context.Context) (err error) {
		id, err = client.AddMember(ctx, step.PeerURLs, step.Learner)
		// An ID is made of the URLs and the second, so it may be that of a removed member (server/v3 membership, computeMemberID).
		if errors.Is(err, rpctypes.ErrMemberNotFound) && deadline.Sleep(ctx, time.Second) == nil {
			id, err = client.AddMember(ctx, step.PeerURLs, step.Learner)
		}
		return err
	})
	if err != nil {
		if id = c.findAdded(ctx, step); id == 0 {
			return err
		}
	}
	c.added(step, id)
	c.markDone(step)
	return c.await(ctx, c.asPlanned)
}

func (c *memberChange) remove(ctx context.Context, i int, overview etcd.Overview, step MemberStep) error {
	view, ok := find(overview, step.ID)
	if !ok || view.ID() == c.leaderID(overview) {
		return withNext(fmt.Errorf("%w: %s leads", ErrUnready, step.Member), planAgain)
	}
	client, err := c.leaderClient(overview)
	if err != nil {
		return err
	}
	c.lock.Avoid(view.Source)
	err = c.askUntilConnected(ctx, i, func(ctx context.Context) error { return client.RemoveMember(ctx, step.ID) })
	if err != nil && !c.wasRemoved(ctx, step.ID) {
		return err
	}
	c.list = slices.DeleteFunc(c.list, func(id etcd.ID) bool { return id == step.ID })
	c.known = slices.DeleteFunc(c.known, func(m etcd.Member) bool { return m.ID == step.ID })
	c.markDone(step)
	c.members = c.members.without(view.Source) // the removed member is stopping; a request at that moment makes it panic (server/v3 membership, IsLocalMemberLearner)
	return c.await(ctx, c.asPlanned)
}

// findAdded returns the ID of the member that an unanswered call added; 0 if it added none.
func (c *memberChange) findAdded(ctx context.Context, step MemberStep) etcd.ID {
	for _, member := range c.listMembers(ctx) {
		if member.Name == "" && !slices.Contains(c.list, member.ID) && slices.Equal(sorted(member.PeerURLs), sorted(step.PeerURLs)) {
			return member.ID
		}
	}
	return 0
}

// wasRemoved reports whether an unanswered call removed the member.
func (c *memberChange) wasRemoved(ctx context.Context, id etcd.ID) bool {
	list := c.listMembers(ctx)
	return len(list) > 0 && !slices.ContainsFunc(list, func(m etcd.Member) bool { return m.ID == id })
}

// listMembers returns the member list, even after ctx has ended; nil if no member answers.
func (c *memberChange) listMembers(ctx context.Context) []etcd.Member {
	_, list, _ := etcd.AnyMembers(context.WithoutCancel(ctx), c.members, c.Timeout)
	return list
}

func (c *memberChange) leaderID(overview etcd.Overview) etcd.ID {
	leader, _ := leaderOf(overview)
	return leader.ID()
}

// await waits until want accepts the cluster after a step.
func (c *memberChange) await(ctx context.Context, want func(etcd.Overview) error) error {
	if _, err := c.members.await(ctx, c.Timeout, c.Healthy, want, nil); err != nil {
		return fmt.Errorf("it is done, but the cluster is not healthy after %s: %w", c.Healthy, err)
	}
	return nil
}
