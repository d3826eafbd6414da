package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// plane is a cluster in which a restart takes one look, and always passes the leadership on.
type plane struct {
	mu        sync.Mutex
	states    []State
	broken    string // the member that doesn't come back
	restarted []string
	requests  int
	dieAt     int // the request during which the caller is killed
	kill      context.CancelFunc
}

func newPlane(flags ...string) *plane {
	p := &plane{}
	for i := range 3 {
		manifest := "kind: Pod\nspec:\n  containers:\n  - command:\n    - etcd\n"
		for _, flag := range flags {
			manifest += "    - " + flag + "\n"
		}
		p.states = append(p.states, State{Member: fmt.Sprint("node", i), Manifest: manifest, Running: true, Probe: nodecheck.Probe{Quorum: true, Leads: i == 0}})
	}
	return p
}

// open returns a new caller, and its context.
func (p *plane) open(t *testing.T) (context.Context, *Rollout) {
	ctx, kill := context.WithCancel(t.Context())
	p.kill = kill
	r := &Rollout{notice: func(string) {}, every: time.Millisecond, Hold: func(context.Context) error { return nil }}
	for i, s := range p.states {
		r.Nodes = append(r.Nodes, &Node{State: s, name: s.Member, send: func(ctx context.Context, q request) (State, error) { return p.serve(ctx, t, i, q) }})
	}
	return ctx, r
}

func (p *plane) serve(ctx context.Context, t *testing.T, i int, q request) (State, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil {
		return State{}, ctx.Err()
	}
	switch s := &p.states[i]; {
	case q.Forget:
		s.Job = nil
	case q.Start != nil:
		if slices.ContainsFunc(p.states, func(s State) bool { return !s.Quorum }) || q.Start.Before != s.Manifest {
			t.Errorf("%s restarts while another member is down, or from another manifest", s.Member)
		}
		if s.Leads {
			s.Leads, p.states[(i+1)%3].Leads = false, true
		}
		s.Job, s.Quorum, p.restarted = q.Start, false, append(p.restarted, s.Member)
	case s.Job.running():
		ended := *s.Job
		if ended.Ended, s.Quorum, s.Job = time.Now(), true, &ended; s.Member == p.broken {
			ended.Failure, ended.RolledBack = "it did not start", true
		} else {
			s.Manifest = ended.After
		}
		p.checkTimeouts(t)
	}
	if p.requests++; p.requests == p.dieAt {
		p.kill()
		return State{}, context.Canceled
	}
	return p.states[i], nil
}

// checkTimeouts: every member waits for at least five heartbeats of any other.
func (p *plane) checkTimeouts(t *testing.T) {
	for _, a := range p.states {
		for _, b := range p.states {
			leader, _, _ := timings(a.Manifest, nil)
			if follower, _, _ := timings(b.Manifest, nil); 5*leader.Heartbeat > follower.Election {
				t.Errorf("%s has %v while %s has %v", a.Member, leader, b.Member, follower)
			}
		}
	}
}

func (p *plane) want(t *testing.T, goal Flags) {
	t.Helper()
	for _, s := range p.states {
		if e, err := edit(s.Manifest, goal); err != nil || e.Added != nil {
			t.Errorf("%s lacks %q: %v", s.Member, e.Added, err)
		}
	}
}

func TestRun(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it is killed at each request in turn")
	for _, test := range []struct {
		from []string
		goal Flags
		want string
	}{
		{nil, Flags{quotaFlag: "1"}, "node1 node2 node0"},
		{nil, Flags{heartbeatFlag: "150", electionFlag: "1650", "a": "b"}, "node1 node2 node0"},
		{nil, Flags{heartbeatFlag: "600", electionFlag: "6000", "a": "b"}, "node1 node2 node0 node0 node2 node1"},
		{[]string{"--heartbeat-interval=600", "--election-timeout=6000"}, Flags{heartbeatFlag: "100", electionFlag: "1000"}, "node1 node2 node0 node0 node2 node1"},
		{[]string{"--a=b"}, Flags{"a": "b"}, ""},
	} {
		p := newPlane(test.from...)
		ctx, r := p.open(t)
		shown, _ := newPlan(r.Nodes, test.goal)
		done, err := r.Run(ctx, test.goal, time.Minute)
		if got := strings.Join(p.restarted, " "); err != nil || got != test.want || len(done) != len(shown) {
			t.Errorf("%v: restarted %q of %d that were shown, want %q: %v", test.goal, got, len(shown), test.want, err)
		}
		p.want(t, test.goal)

		// Killed at any request, the next run finds the goal, and restarts no member more often.
		for dieAt := 1; dieAt <= p.requests; dieAt++ {
			killed := newPlane(test.from...)
			killed.dieAt = dieAt
			ctx, r := killed.open(t)
			if _, err := r.Run(ctx, test.goal, time.Minute); err == nil {
				t.Fatalf("%v: it survived request %d", test.goal, dieAt)
			}
			ctx, r = killed.open(t)
			if err := r.begin(ctx); err != nil || maps.Equal(r.Unfinished(), test.goal) != (killed.restarted != nil) {
				t.Errorf("%v, killed at %d: goes on with %v, %v", test.goal, dieAt, r.Unfinished(), err)
			}
			if _, err := r.Run(ctx, test.goal, time.Minute); err != nil || len(killed.restarted) != len(p.restarted) {
				t.Errorf("%v, killed at %d: restarted %q: %v", test.goal, dieAt, killed.restarted, err)
			}
			killed.want(t, test.goal)
		}
	}
}

func TestRunStopsWithoutTheLock(t *testing.T) {
	p := newPlane()
	ctx, r := p.open(t)
	lost := errors.New("the lock is lost")
	r.Hold = func(context.Context) error {
		if len(p.restarted) > 0 {
			return lost
		}
		return nil
	}
	if _, err := r.Run(ctx, Flags{"a": "b"}, time.Minute); !errors.Is(err, lost) || len(p.restarted) != 1 {
		t.Errorf("restarted %q: %v", p.restarted, err)
	}
}

func TestRunStopsAtAFailure(t *testing.T) {
	p := newPlane()
	p.broken = "node2"
	ctx, r := p.open(t)
	_, err := r.Run(ctx, Flags{"a": "b"}, time.Minute)
	if !errors.Is(err, ErrRolledBack) || !strings.Contains(err.Error(), "node1: it keeps the new settings") || len(p.restarted) != 2 {
		t.Errorf("restarted %q: %v", p.restarted, err)
	}
	if goal, err := r.Unfinished(), r.Failure(); goal != nil || err != nil {
		t.Errorf("the next run goes on with %v, %v", goal, err)
	}
	for says, change := range map[string]func(*State){
		"doesn't work on node0": func(s *State) { s.Quorum = false },
		"as its manifest says":  func(s *State) { s.Running = false },
		"another command":       func(s *State) { s.Job = &Job{ID: "other", Ended: time.Now()} },
	} {
		p = newPlane()
		ctx, r = p.open(t)
		change(&p.states[0])
		if _, err := r.Run(ctx, Flags{"a": "b"}, time.Minute); err == nil || !strings.Contains(err.Error(), says) || p.restarted != nil {
			t.Errorf("%s: restarted %q: %v", says, p.restarted, err)
		}
	}
}

// A member that an earlier run has restarted with other values doesn't have the new ones.
func TestFailureAfterAnotherGoal(t *testing.T) {
	_, r := newPlane().open(t)
	r.Nodes[0].Job, r.Nodes[1].Job = &Job{Goal: Flags{"a": "earlier"}}, &Job{Goal: Flags{"a": "b"}, Failure: "it did not start"}
	if err := r.Failure(); err == nil || strings.Contains(err.Error(), "node0") {
		t.Errorf("got %v", err)
	}
}

func TestRefusals(t *testing.T) {
	const scripted = "kind: Pod\nspec: {containers: [{command: [sh, -c, etcd]}]}"
	_, r := newPlane().open(t)
	var members []etcd.MemberView
	for _, n := range r.Nodes {
		members = append(members, etcd.MemberView{Name: n.Member, Member: &etcd.Member{}, Status: &etcd.Status{DBSize: 3 << 30, ClusterID: 1}})
	}
	learner := append(slices.Clone(members[:2]), etcd.MemberView{Name: "node2", Member: &etcd.Member{Learner: true}})
	if !shortensTimeout(r.Nodes, Flags{electionFlag: "999"}) || shortensTimeout(r.Nodes, Flags{electionFlag: "1000", heartbeatFlag: "50"}) {
		t.Error("only a lower election timeout is shorter")
	}
	of := func(members []etcd.MemberView) etcd.Overview { return etcd.Overview{Members: members} }
	full := func(members []etcd.MemberView) etcd.Overview {
		return etcd.Overview{Members: members, Alarms: []etcd.Alarm{{Type: noSpace}}}
	}
	foreign := append(slices.Clone(members[:2]), etcd.MemberView{Name: "node2", Member: &etcd.Member{}, Status: &etcd.Status{ClusterID: 2}})
	plan := func(goal Flags) error { _, err := newPlan(r.Nodes, goal); return err }
	for name, test := range map[string]struct{ got, want error }{
		"three":                       {admit(r.Nodes, of(members), false), nil},
		"two":                         {admit(r.Nodes[:2], of(members[:2]), true), ErrNoSpare},
		"one":                         {admit(r.Nodes[:1], of(members[:1]), false), ErrSingle},
		"one, by force":               {admit(r.Nodes[:1], of(members[:1]), true), nil},
		"a member has no node":        {admit(r.Nodes[:1], of(members), true), ErrNodes},
		"no list":                     {admit(r.Nodes, of(nil), true), ErrUnhealthy},
		"a learner":                   {admit(r.Nodes, of(learner), true), ErrUnhealthy},
		"a large quota":               {CheckRoom(Flags{quotaFlag: "4294967296"}, of(members)), nil},
		"no quota":                    {CheckRoom(Flags{"a": "b"}, of(members)), nil},
		"a small quota":               {CheckRoom(Flags{quotaFlag: "8"}, of(members)), ErrValue},
		"the default quota":           {CheckRoom(Flags{quotaFlag: "0"}, of(members)), ErrValue},
		"small requests":              {CheckLimits(Flags{"max-request-bytes": "10"}), ErrValue},
		"a forced cluster":            {admitNodes([]*Node{{State: State{Obstacles: []nodecheck.Obstacle{{Kind: nodecheck.ForcedKind}}}}}), nodecheck.ErrRefused},
		"a script":                    {admitNodes([]*Node{{State: State{Member: "node0", Manifest: scripted}}}), ErrManifest},
		"one that is full":            {admit(r.Nodes[:1], full(members[:1]), false), nil},
		"two that are full":           {admit(r.Nodes[:2], full(members[:2]), false), nil},
		"another cluster's node":      {admit(r.Nodes, of(foreign), false), ErrNodes},
		"nodes that ask one member":   {admit(r.Nodes, of(append(members[:1:1], members...)), false), nil},
		"on a node, with others down": {admitOne(of(members), false), ErrUnhealthy},
		"full, and another flag":      {CheckRoom(Flags{"a": "b"}, full(members)), ErrValue},
		"full, and no limit":          {CheckRoom(Flags{quotaFlag: "-1"}, full(members)), nil},
		"a long heartbeat":            {plan(Flags{heartbeatFlag: "300"}), ErrValue},
		"a negative timeout":          {plan(Flags{electionFlag: "-1"}), ErrValue},
	} {
		if !errors.Is(test.got, test.want) {
			t.Errorf("%s: %v, want %v", name, test.got, test.want)
		}
	}
}

// host runs etcd as the process 3 with the manifest "old", and as pid says with "new".
type host struct {
	node.Host
	file string
	pid  func() int
}

func (h host) Config(node.Part) string    { return h.file }
func (h host) LastWords(time.Time) string { return "" }
func (h host) EtcdProcess(manifest string) int {
	return map[string]int{"old": 3, "new": h.pid()}[manifest]
}

func TestJob(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	works := nodecheck.Probe{Quorum: true, Answers: true}
	pids := 0
	for name, test := range map[string]struct {
		file     string // at the start
		failure  string // saved by an earlier process
		pid      func() int
		probe    nodecheck.Probe // with the new manifest
		says     string
		wantFile string
	}{
		"it comes back":            {"old", "", func() int { return 7 }, works, "", "new"},
		"killed after the write":   {"new", "", func() int { return 7 }, works, "", "new"},
		"it doesn't start":         {"old", "", func() int { return 0 }, works, "did not start", "old"},
		"it keeps crashing":        {"old", "", func() int { pids++; return pids }, works, "kept restarting", "old"},
		"it finds no leader":       {"old", "", func() int { return 7 }, nodecheck.Probe{Answers: true}, "did not become healthy", "old"},
		"it breaks the API server": {"old", "", func() int { return 7 }, nodecheck.Probe{Quorum: true}, "API server", "old"},
		"etcd is full":             {"old", "", func() int { return 7 }, nodecheck.Probe{Quorum: true}, "", "new"},
		"killed while going back":  {"new", "earlier", func() int { return 7 }, works, "earlier", "old"},
		"undone by hand":           {"old", "", func() int { return 7 }, works, "interrupted", "old"},
		"found days later":         {"old", "", func() int { return 7 }, works, "before it began", "old"},
		"edited by hand meanwhile": {"other", "", func() int { return 7 }, works, "something else has changed", "other"},
	} {
		file := filepath.Join(t.TempDir(), "etcd.yaml")
		read := func() string { text, _ := os.ReadFile(file); return string(text) }
		var saved Job
		job := &Job{Before: "old", After: "new", GiveUpAfter: time.Second, Answered: true, Failure: test.failure, Received: time.Now()}
		job.Begun = test.file == "new" || name == "undone by hand"
		job.Full = name == "etcd is full"
		if test.says == "" { // it doesn't wait that out
			job.GiveUpAfter = time.Minute
		}
		if name == "found days later" {
			job.Received = job.Received.AddDate(0, 0, -2)
		}
		err := errors.Join(node.WriteFile(file, test.file), job.do(t.Context(), machine{
			Host: host{file: file, pid: test.pid}, every: time.Millisecond, save: func(j *Job) error { saved = *j; return nil },
			probe: func(context.Context) nodecheck.Probe {
				return map[string]nodecheck.Probe{"old": works, "new": test.probe}[read()]
			},
		}))
		if err != nil || saved.running() || read() != test.wantFile || saved.RolledBack != (test.wantFile == "old") ||
			!strings.Contains(saved.Failure, test.says) || (saved.Failure == "") != (test.says == "") {
			t.Errorf("%s: the manifest is %q; %+v, %v", name, read(), saved, err)
		}
	}
}

// A recovery leaves the new manifest only to a member that works with it.
func TestAbort(t *testing.T) {
	for name, test := range map[string]struct {
		file, failure  string
		quorum         bool
		wantFile, says string
	}{
		"it works":          {"new", "", true, "new", "keeps them"},
		"it has no quorum":  {"new", "", false, "old", "old manifest again"},
		"it was going back": {"new", "earlier", true, "old", "old manifest again"},
		"edited by hand":    {"other", "", false, "other", "something else has changed"},
	} {
		file := filepath.Join(t.TempDir(), "etcd.yaml")
		var saved Job
		job := &Job{Before: "old", After: "new", Begun: true, Failure: test.failure}
		err := errors.Join(node.WriteFile(file, test.file), job.abort(t.Context(), machine{
			Host: host{file: file, pid: func() int { return 7 }}, save: func(j *Job) error { saved = *j; return nil },
			probe: func(context.Context) nodecheck.Probe { return nodecheck.Probe{Quorum: test.quorum} },
		}))
		if text, _ := os.ReadFile(file); err != nil || saved.running() || string(text) != test.wantFile || !strings.Contains(saved.outcome(), test.says) {
			t.Errorf("%s: the manifest is %q; %s, %v", name, text, saved.outcome(), err)
		}
	}
}
