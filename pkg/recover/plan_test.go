package recover

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// world is a control plane whose nodes follow the table, with all that may happen to them.
type world struct {
	plan    *Plan
	journal []State            // on each node's disk
	seen    []map[string]State // in each node's process
	etcd    []string           // what runs: old, new or nothing
	api     []bool             // with the new data
	log     []string
}

func newWorld(nodes int) *world {
	w := &world{plan: &Plan{ID: "x"}, api: make([]bool, nodes)}
	for i := range nodes {
		name := fmt.Sprint("node", i)
		w.plan.Members = append(w.plan.Members, restore.Target{Name: name})
		w.journal = append(w.journal, State{Member: name, Plan: w.plan})
		w.seen, w.etcd = append(w.seen, map[string]State{}), append(w.etcd, "old")
	}
	return w
}

func (w *world) count(etcd string) (n int) {
	for _, e := range w.etcd {
		if e == etcd {
			n++
		}
	}
	return n
}

// act runs a node's next step. If the process dies, the step is done but not recorded.
func (w *world) act(i int, back, dies bool) protocolStep {
	own := w.journal[i]
	w.seen[i][own.Member] = own
	step := next(w.plan, own.Member, w.seen[i], back)
	switch step {
	case stepWait, stepRest:
		return step
	case stepPrepare:
		own.Phase = Prepared
	case stepStop:
		w.etcd[i], own.Phase = "", Stopped
	case stepStartEtcd:
		w.etcd[i], own.Phase = "new", Started
	case stepServe:
		w.etcd[i] = "new" // a process that died may have stopped it to vote
		if w.count("new") <= len(w.etcd)/2 {
			return stepWait
		}
		own.Phase = Serving
	case stepVoteForward:
		own.Vote = Forward
	case stepStartAPIServer:
		w.api[i], own.Phase = true, Answering
	case stepFinish:
		own.Phase = Done
	case stepVoteBack:
		if own.Phase >= Stopped {
			w.etcd[i] = ""
		}
		own.Phase, own.Vote = min(own.Phase, Stopped), Back
	case stepReturn:
		w.etcd[i], own.Phase, own.Vote = "old", Returned, Back
	}
	w.log = append(w.log, fmt.Sprintf("%s: step %d from %s, dies %t", own.Member, step, w.journal[i].Phase, dies))
	if dies {
		w.seen[i] = map[string]State{}
	} else {
		w.journal[i] = own
	}
	return step
}

func (w *world) wrong() string {
	majority := len(w.etcd)/2 + 1
	if w.count("old") >= majority && w.count("new") >= majority {
		return "two clusters"
	}
	for i := range w.api {
		if w.api[i] && w.count("old") > 0 {
			return "an API server has started on the new data, and the old comes back"
		}
	}
	return ""
}

// TestNextIsSafe lets nodes die at any step, lose sight of each other and give up at any time. There are never two
// clusters, and once all nodes can continue, they end up with the same data.
func TestNextIsSafe(t *testing.T) {
	needs.Time(t, "it tries many random cases")
	ends := map[string]int{}
	for seed := range uint64(6000) {
		random := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(1 + random.IntN(5))
		impatient := random.IntN(3) == 0
		check := func() {
			if wrong := w.wrong(); wrong != "" {
				t.Fatalf("seed %d: %s: %v\n%v", seed, wrong, w.etcd, w.log)
			}
		}
		nodes := len(w.etcd)
		for range random.IntN(150) {
			i, j := random.IntN(nodes), random.IntN(nodes)
			if random.IntN(2) == 0 {
				w.seen[i][w.journal[j].Member] = w.journal[j]
				continue
			}
			w.act(i, impatient && random.IntN(20) == 0, random.IntN(10) == 0)
			check()
		}
		for range 100 {
			for i := range nodes {
				for _, s := range w.journal {
					w.seen[i][s.Member] = s
				}
				w.act(i, false, false)
				check()
			}
		}
		for _, s := range w.journal {
			if s.Phase != w.journal[0].Phase || s.Phase != Done && s.Phase != Returned {
				t.Fatalf("seed %d: they end as %v\n%v", seed, w.journal, w.log)
			}
		}
		ends[w.journal[0].Phase.String()]++
	}
	if ends["done"] < 500 || ends["returned"] < 500 {
		t.Errorf("the worlds end as %v: that tests too little", ends)
	}
}

func TestNext(t *testing.T) {
	at := func(phases ...Phase) map[string]State {
		w := newWorld(3)
		seen := map[string]State{}
		for i, phase := range phases {
			s := w.journal[i]
			s.Phase = phase
			seen[s.Member] = s
		}
		return seen
	}
	vote := func(seen map[string]State, votes ...Vote) map[string]State {
		seen = maps.Clone(seen)
		for i, v := range votes {
			s := seen[fmt.Sprint("node", i)]
			s.Vote = v
			seen[s.Member] = s
		}
		return seen
	}
	plan := newWorld(3).plan
	for _, test := range []struct {
		name string
		seen map[string]State
		back bool
		want protocolStep
	}{
		{"alone", at(Joined), false, stepWait},
		{"all are there", at(Joined, Joined, Joined), false, stepPrepare},
		{"one can't be seen, others are further", at(Joined, Prepared), false, stepWait},
		{"one has not prepared", at(Prepared, Prepared, Joined), false, stepWait},
		{"all have prepared", at(Prepared, Prepared, Prepared), false, stepStop},
		{"one has not stopped", at(Stopped, Stopped, Prepared), false, stepWait},
		{"all have stopped", at(Stopped, Stopped, Stopped), false, stepStartEtcd},
		{"one has started: all had stopped", at(Stopped, Started), false, stepStartEtcd},
		{"etcd has a quorum", at(Serving, Started, Started), false, stepVoteForward},
		{"one vote", vote(at(Serving, Serving, Serving), Forward), false, stepWait},
		{"two votes", vote(at(Serving, Serving, Serving), Forward, Forward), false, stepStartAPIServer},
		{"too late to give up", vote(at(Serving, Serving, Serving), None, Forward, Forward), true, stepStartAPIServer},
		{"it gives up", at(Stopped, Stopped, Prepared), true, stepVoteBack},
		{"another gives up", vote(at(Stopped, Stopped, Stopped), None, Back), false, stepVoteBack},
		{"only this one gave up", vote(at(Stopped, Stopped, Stopped), Back), false, stepWait},
		{"a majority gave up", vote(at(Stopped, Stopped, Stopped), Back, Back), false, stepReturn},
		{"outvoted", vote(at(Stopped, Serving, Serving), Back, Forward, Forward), false, stepStartEtcd},
		{"it gave up before it stopped anything", vote(at(Prepared), Back), false, stepReturn},
	} {
		if got := next(plan, "node0", test.seen, test.back); got != test.want {
			t.Errorf("%s: step %d, want %d", test.name, got, test.want)
		}
	}
}

// TestYields: of two plans for the same data one yields, or nodes would keep switching between them and never agree.
func TestYields(t *testing.T) {
	plans := []*Plan{
		{ID: "a", SHA256: "1", Revision: 5}, {ID: "b", SHA256: "1", Revision: 5},
		{ID: "c", SHA256: "2", Revision: 7, Undoes: "x"}, {ID: "d", SHA256: "3", Revision: 8, Undoes: "x"}, {ID: "e", SHA256: "4", Revision: 8, Undoes: "x"},
	}
	for _, p := range plans {
		for _, other := range plans {
			same := p.Undoes == other.Undoes && p != other
			mine := &run{Options: Options{Node: &Node{}}, journal: &Journal{State: State{Plan: p}}}
			theirs := &run{Options: Options{Node: &Node{}}, journal: &Journal{State: State{Plan: other}}}
			if one, two := mine.joins(other), theirs.joins(p); one && two || (one || two) != same {
				t.Errorf("%s joins %s: %t, and the other way round: %t", p.ID, other.ID, one, two)
			}
		}
	}
}

// TestWithLost is node a of three, which is told that c is switched off.
func TestWithLost(t *testing.T) {
	plan := &Plan{ID: "id", Members: []restore.Target{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	for name, test := range map[string]struct {
		seen map[string]State
		want protocolStep
	}{
		"no node may start":      {map[string]State{"a": {Phase: Stopped}, "b": {Phase: Stopped}}, stepVoteBack},
		"two can finish":         {map[string]State{"a": {Phase: Stopped}, "b": {Phase: Started}}, stepStartEtcd},
		"the votes are split":    {map[string]State{"a": {Phase: Stopped, Vote: Back}, "b": {Phase: Serving, Vote: Forward}}, stepReturn},
		"the new data is in use": {map[string]State{"a": {Phase: Stopped, Vote: Back}, "b": {Phase: Answering, Vote: Forward}}, stepStartEtcd},
		"a was outvoted":         {map[string]State{"a": {Phase: Started, Vote: Back}, "b": {Phase: Serving, Vote: Forward}}, stepServe},
		"b has begun to undo it": {map[string]State{"a": {Phase: Stopped, Vote: Back}, "b": {Phase: Serving, Vote: Forward, undoes: true}}, stepStartEtcd},
		"b has not been heard":   {map[string]State{"a": {Phase: Stopped, Vote: Back}}, stepWait},
		"c answers after all":    {map[string]State{"a": {Phase: Stopped}, "b": {Phase: Stopped}, "c": {Phase: Stopped}}, stepStartEtcd},
	} {
		for member, s := range test.seen {
			s.Member, s.Plan = member, plan
			test.seen[member] = s
		}
		if got := next(plan, "a", withLost(plan, test.seen, []string{"c"}), false); got != test.want {
			t.Errorf("%s: step %d, want %d", name, got, test.want)
		}
	}
	outvoted := map[string]State{"a": {Member: "a", Plan: plan, Phase: Started, Vote: Back}}
	if got := next(plan, "a", withLost(plan, outvoted, []string{"b", "c"}), false); got != stepReturn {
		t.Errorf("without b either, there is no quorum to wait for: step %d", got)
	}
}
