package maintain

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

func look(t *testing.T, m Members) etcd.Overview {
	t.Helper()
	return etcd.Observe(t.Context(), m, patience)
}

// must runs a plan, and fails the test if it doesn't finish.
func must(t *testing.T, m Members, plan MemberPlan, wait time.Duration) MemberReport {
	t.Helper()
	report, err := ChangeMembers(t.Context(), m, plan, MemberRun{Timeout: patience, Wait: wait})
	if err != nil || !report.Finished || report.Progress != "" || len(report.Done) != len(plan.Steps) {
		t.Fatalf("%+v: %v", report, err)
	}
	return report
}

func found(t *testing.T, o etcd.Overview, text string) etcd.MemberView {
	t.Helper()
	view, err := FindMember(o, text)
	if err != nil {
		t.Fatal(err)
	}
	return view
}

// A learner is added, started with the printed settings and promoted; then the leader is removed.
func TestMembersComeAndGo(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	c.Fill(50, 100)
	m := membersOf(c)
	fresh := c.Prepare()
	add := PlanAdd(look(t, m), NewMember{Name: fresh.Name, PeerURLs: []string{fresh.PeerURL}})
	report := must(t, m, add, 0)
	if report.Added == nil || !report.Added.Learner || len(report.List) != 4 || report.After.Learners != 1 || report.After.Voters != 3 {
		t.Fatalf("%+v", report)
	}

	again := PlanAdd(look(t, m), NewMember{Name: fresh.Name, PeerURLs: []string{fresh.PeerURL}})
	if again.Existing == nil || again.Existing.ID != report.Added.ID || !again.Empty() {
		t.Errorf("added once more: %+v", again)
	}

	id := report.Added.ID.String()
	promote := PlanPromote(look(t, m), found(t, look(t, m), id))
	var (
		told  []string
		early MemberReport
		err   error
	)
	// On a busy machine, a short wait can end before the members have answered once.
	for wait := 1500 * time.Millisecond; wait < time.Minute && !slices.Contains(told, "it is not started"); wait *= 2 {
		early, err = ChangeMembers(t.Context(), m, promote, MemberRun{Timeout: patience, Wait: wait, OnEvent: func(e MemberEvent) { told = append(told, e.Waiting) }})
	}
	if !errors.Is(err, ErrUnready) || !strings.Contains(err.Error(), "it is not started") || early.Finished || !slices.Contains(told, "it is not started") {
		t.Errorf("promoted before it ran: %+v, %v, told %q", early, err, told)
	}

	c.Join(fresh, InitialCluster(report.List, report.Added.ID, fresh.Name))
	m = membersOf(c)
	told = nil
	promote = PlanPromote(look(t, m), found(t, look(t, m), id))
	if _, err := ChangeMembers(t.Context(), m, promote, MemberRun{Timeout: patience, OnEvent: func(e MemberEvent) { told = append(told, e.Waiting) }}); err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(told, func(s string) bool { return strings.HasSuffix(s, "% of the leader's log") }) {
		t.Errorf("how far it was nobody told: %q", told)
	}
	if shape := ShapeOf(look(t, m)); shape != newShape(4, 4, 0) {
		t.Errorf("after the promotion: %s", shape)
	}

	leader := c.Members[c.Leader()]
	remove := planRemove(look(t, m), found(t, look(t, m), leader.Name))
	if len(remove.Steps) != 2 || remove.Steps[0].Action != ActionMove {
		t.Fatalf("plan: %s", script(remove))
	}
	left := must(t, m, remove, 0)
	if len(left.List) != 3 || slices.ContainsFunc(left.List, func(m etcd.Member) bool { return m.Name == leader.Name }) {
		t.Errorf("members are %+v", left.List)
	}
}

func TestReplaceTheLost(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Configure: steady.Leader})
	c.Fill(50, 100)
	m := membersOf(c)
	lost := c.Members[c.Follower()]
	lost.Stop()
	fresh := c.Prepare()
	overview := look(t, m)
	plan := PlanReplace(overview, found(t, overview, lost.Name), ReplaceOptions{With: NewMember{Name: lost.Name, PeerURLs: []string{fresh.PeerURL}}})
	report := must(t, m, plan, 0)
	if len(report.List) != 3 || report.After.Voters != 2 || report.After.Learners != 1 || report.Added.Name != lost.Name {
		t.Fatalf("%+v", report)
	}
	c.Join(fresh, InitialCluster(report.List, report.Added.ID, fresh.Name)) // it chooses its own name
	m = membersOf(c)
	overview = look(t, m)
	must(t, m, PlanPromote(overview, found(t, overview, report.Added.ID.String())), time.Minute)
	if shape := ShapeOf(look(t, m)); shape != newShape(3, 3, 0) {
		t.Errorf("after the replacement: %s", shape)
	}
}

// If a replacement is interrupted after the removal, the report says so, and the addition can be planned again.
func TestInterruptedReplace(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	m := membersOf(c)
	lost := c.Members[c.Follower()]
	lost.Stop()
	overview := look(t, m)
	newcomer := NewMember{Name: lost.Name, PeerURLs: []string{lost.PeerURL}}
	plan := PlanReplace(overview, found(t, overview, lost.Name), ReplaceOptions{With: newcomer})
	ctx, cancel := context.WithCancel(t.Context())
	report, err := ChangeMembers(ctx, m, plan, MemberRun{Timeout: patience, OnEvent: func(e MemberEvent) {
		if e.Step.Action == ActionRemove && !e.Done {
			cancel()
		}
	}})
	if !errors.Is(err, context.Canceled) || report.Finished || len(report.Done) != 1 || report.Added != nil {
		t.Fatalf("%+v: %v", report, err)
	}
	if !strings.Contains(report.Progress, "done: remove "+lost.Name) || !strings.Contains(report.Progress, "not done: add "+lost.Name) || len(report.List) != 2 {
		t.Errorf("stands: %s; %+v", report.Progress, report.List)
	}
	must(t, m, PlanAdd(look(t, m), newcomer), 0)
}

func TestMoveLeadership(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	m := membersOf(c)
	to := c.Members[c.Follower()]
	overview := look(t, m)
	view := found(t, overview, to.Name)
	must(t, m, planMove(overview, &view), 0)
	if leader := c.Members[c.Leader()]; leader != to {
		t.Errorf("%s leads, want %s", leader.Name, to.Name)
	}
	must(t, m, planMove(look(t, m), nil), 0)
	if leader := c.Members[c.Leader()]; leader == to {
		t.Errorf("%s leads still", leader.Name)
	}
}

// The leadership is not moved to a member that has died since the plan was made.
func TestSuccessorDiedMeanwhile(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	m := membersOf(c)
	to := c.Members[c.Follower()]
	view := found(t, look(t, m), to.Name)
	plan := planMove(look(t, m), &view)
	to.Stop()
	report, err := ChangeMembers(t.Context(), m, plan, MemberRun{Timeout: patience})
	if !errors.Is(err, ErrUnready) || len(report.Done) != 0 || !strings.Contains(err.Error(), "is no longer a healthy voter") {
		t.Errorf("%+v: %v", report, err)
	}
}

// If the cluster has changed since the plan was made, nothing is done.
func TestMembersChangedMeanwhile(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(c *etcdtest.Cluster, m Members){
		"another learner": func(c *etcdtest.Cluster, _ Members) { c.AddLearner() },
		"a voter died": func(c *etcdtest.Cluster, _ Members) {
			for i, member := range c.Members { // neither the leader nor the member to remove
				if i != c.Leader() && member.Name != "b" {
					member.Stop()
					return
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
			m := membersOf(c)
			plan := planRemove(look(t, m), found(t, look(t, m), "b"))
			meanwhile(c, m)
			c.Leader()
			report, err := ChangeMembers(t.Context(), m, plan, MemberRun{Timeout: patience})
			if !errors.Is(err, ErrUnready) || len(report.Done) != 0 || report.Finished {
				t.Fatalf("%+v: %v", report, err)
			}
			if view, err := FindMember(look(t, m), "b"); err != nil || view.Member == nil {
				t.Errorf("b was removed: %v", err)
			}
		})
	}
}

// A call without an answer may have succeeded: the member list shows it.
func TestMemberCallsWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	m := membersOf(c)
	leader := c.Members[c.Leader()]
	line := etcdtest.NewLine(leader.Addr())
	through := leader.Endpoint()
	through.Dial = func(ctx context.Context) (net.Conn, error) { return line.Dial(ctx) }
	for i, source := range m {
		if source.Name == "etcd-"+leader.Name {
			m[i].Client = c.OpenWith(through, c.ClientOptions())       // observing uses another connection
			if _, err := m[i].Client.Status(t.Context()); err != nil { // connect before the answers are blocked
				t.Fatal(err)
			}
		}
	}
	mute := func(e MemberEvent) {
		if !e.Done && e.Waiting == "" {
			line.Hold()
			time.AfterFunc(10500*time.Millisecond, line.Release)
		}
	}
	run := MemberRun{Timeout: 5 * time.Second, OnEvent: mute} // shorter than the silence
	report, err := ChangeMembers(t.Context(), m, PlanAdd(look(t, m), NewMember{Name: "d", PeerURLs: []string{"http://127.0.0.1:1"}}), run)
	if err != nil || report.Added == nil || len(report.List) != 4 {
		t.Fatalf("added: %+v, %v", report, err)
	}
	report, err = ChangeMembers(t.Context(), m, planRemove(look(t, m), found(t, look(t, m), report.Added.ID.String())), run)
	if err != nil || len(report.List) != 3 {
		t.Fatalf("removed: %+v, %v", report, err)
	}
}

// A learner that died still has its log, which is all that etcd checks. Promoted, it would be a
// voter that is down, and could cost the quorum. So it isn't promoted, whether we can connect to it
// or only the leader knows about it.
func TestNoVoteForASilentLearner(t *testing.T) {
	t.Parallel()
	for name, reachable := range map[string]bool{"with a way to it": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
			c.Fill(20, 100)
			learner := c.AddLearner()
			m := membersOf(c)
			plan := PlanPromote(look(t, m), found(t, look(t, m), learner.Name))
			if !reachable {
				m = m.without(m[1].Name)
			}
			learner.Stop()
			report, err := ChangeMembers(t.Context(), m, plan, MemberRun{Timeout: patience, Wait: 3 * time.Second})
			if !errors.Is(err, ErrUnready) || report.Finished {
				t.Errorf("%+v: %v", report, err)
			}
			if shape := ShapeOf(look(t, m)); shape != newShape(1, 1, 1) {
				t.Errorf("after it: %s", shape)
			}
		})
	}
}

// A promotion that succeeded without an answer is reported as done.
func TestPromotedWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true, Configure: unansweredCalls[*pb.MemberPromoteRequest](t, func() {})})
	learner := c.AddLearner()
	m := membersOf(c)
	plan := PlanPromote(look(t, m), found(t, look(t, m), learner.Name))
	report, err := ChangeMembers(t.Context(), m, plan, MemberRun{Timeout: 10 * time.Second}) // a change gets that long anyway
	if !errors.Is(err, context.DeadlineExceeded) || report.Finished {
		t.Fatalf("%+v: %v", report, err)
	}
	if len(report.Done) != 1 || strings.Contains(report.Progress, "not") || len(report.List) != 2 || report.List[1].Learner {
		t.Errorf("%+v: %v", report, err)
	}
}

// darkened is a connection that can be told to deliver no more answers.
type darkened struct {
	*etcd.Client
	dark *atomic.Bool
}

func (u darkened) Status(ctx context.Context) (etcd.Status, error) {
	if u.dark.Load() {
		return etcd.Status{}, errors.New("dark")
	}
	return u.Client.Status(ctx)
}

// A step that succeeded counts as done even if no member answers afterwards.
func TestDoneButNotSeen(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	m := membersOf(c)
	var dark atomic.Bool
	m[0].Reader = darkened{m[0].Client, &dark}
	plan := PlanAdd(look(t, m), NewMember{Name: "b", PeerURLs: []string{"http://127.0.0.1:1"}})
	report, err := ChangeMembers(t.Context(), m, plan, MemberRun{Timeout: patience, Healthy: time.Second, OnEvent: func(MemberEvent) { dark.Store(true) }})
	if !errors.Is(err, ErrUnready) || report.Finished || report.Added == nil || len(report.Done) != 1 || strings.Contains(report.Progress, "not") {
		t.Errorf("%+v: %v", report, err)
	}
	if want := []string{"a", ""}; !slices.Equal(want, namesOf(report.List)) {
		t.Errorf("the list is %+v, want %q", report.List, want)
	}
}

func namesOf(members []etcd.Member) (names []string) {
	for _, member := range members {
		names = append(names, member.Name)
	}
	return names
}

// A lost member that came back while the user was asked is not removed.
func TestReplacedCameBack(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	m := membersOf(c)
	lost := c.Members[c.Follower()]
	lost.Stop()
	newcomer := NewMember{Name: lost.Name, PeerURLs: []string{lost.PeerURL}}
	overview := look(t, m)
	plan := PlanReplace(overview, found(t, overview, lost.Name), ReplaceOptions{With: newcomer})
	lost.Start()
	c.Leader()
	m = membersOf(c)
	report, err := ChangeMembers(t.Context(), m, plan, MemberRun{Timeout: patience})
	if !errors.Is(err, ErrUnready) || len(report.Done) != 0 || !strings.Contains(err.Error(), "answers again") {
		t.Errorf("%+v: %v", report, err)
	}
}
