package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// node is the truth about one machine of a made-up cluster. The zero value works.
type node struct {
	off, stopped, hung, wiped bool
	peerPort, clientPort      Reach // what a firewall makes of them
	otherCA, damaged          bool
}

// world derives what node0 sees from the truth, through [etcd.Observe].
type world struct {
	nodes     []node
	restarted bool // the members have started since, so one without a quorum answers nobody
	alarms    []etcd.Alarm
}

func (w world) runs(i int) bool { return !w.nodes[i].off && !w.nodes[i].stopped && !w.nodes[i].wiped }

func (w world) linked(i, j int) bool {
	a, b := w.nodes[i], w.nodes[j]
	return i != j && w.runs(i) && w.runs(j) && a.peerPort == "" && b.peerPort == "" && a.otherCA == b.otherCA
}

// leader returns the member that i follows, or 0.
func (w world) leader(i int) (id etcd.ID) {
	votes := 0
	for j, n := range w.nodes {
		if (i == j || w.linked(i, j)) && !n.hung {
			votes, id = votes+1, etcd.ID(j+1)
		}
	}
	switch {
	case 2*votes > len(w.nodes):
		return id
	case w.nodes[i].hung:
		return etcd.ID(len(w.nodes))
	}
	return 0
}

func (w world) reach(i int, firewall Reach) Reach {
	switch {
	case w.nodes[i].off:
		return PortNoRoute
	case !w.runs(i):
		return cmp.Or(firewall, PortRefused)
	}
	return cmp.Or(firewall, PortOpen)
}

// reader is member i of a world.
type reader struct {
	world
	i    int
	list []etcd.Member
}

func (r reader) Status(context.Context) (etcd.Status, error) {
	switch n := r.nodes[r.i]; {
	case !r.runs(r.i), r.i > 0 && n.clientPort != "":
		return etcd.Status{}, errors.New("no connection")
	case r.restarted && r.leader(r.i) == 0:
		return etcd.Status{}, context.DeadlineExceeded
	case n.otherCA != r.nodes[0].otherCA:
		return etcd.Status{}, etcd.ErrUntrusted
	}
	return etcd.Status{ClusterID: 9, MemberID: etcd.ID(r.i + 1), Leader: r.leader(r.i), Revision: 50}, nil
}

func (r reader) Members(context.Context) ([]etcd.Member, error) { return r.list, nil }
func (r reader) Alarms(context.Context) ([]etcd.Alarm, error)   { return r.alarms, nil }

func (r reader) Health(context.Context) error {
	if r.nodes[r.i].hung {
		return context.DeadlineExceeded
	}
	return nil
}

func (w world) observe(t *testing.T) *facts {
	f := kubeadm(len(w.nodes))
	state := f.onNode()
	if w.runs(0) {
		state.Process.PID = 7
	} else if w.nodes[0].wiped {
		state.Data.Written = time.Time{}
	}
	var list []etcd.Member
	var sources []etcd.Source
	for _, m := range f.Members {
		list = append(list, *m.Member)
	}
	for i, m := range list {
		sources = append(sources, etcd.Source{Name: m.Name, Node: m.Name, Peers: m.PeerURLs, Reader: reader{w, i, list}})
	}
	f.Overview = etcd.Observe(t.Context(), sources, time.Hour)
	f.Ports, f.Links, f.Hashes = map[string]Ports{}, map[string]Fact[[]etcd.ID]{}, map[string]Fact[etcd.Hash]{}
	for i, n := range w.nodes {
		name := list[i].Name
		if i > 0 {
			f.Ports[name] = Ports{
				Client: Port{Address: name + ":2379", Reach: w.reach(i, n.clientPort)},
				Peer:   Port{Address: name + ":2380", Reach: w.reach(i, cmp.Or(w.nodes[0].peerPort, n.peerPort))},
			}
		}
		if f.Members[i].Status == nil {
			continue
		}
		var peers []etcd.ID
		for j := range w.nodes {
			if w.linked(i, j) {
				peers = append(peers, etcd.ID(j+1))
			}
		}
		f.Links[name] = Known(peers)
		if w.alarms != nil {
			f.Hashes[name] = Known(etcd.Hash{Hash: map[bool]uint32{true: uint32(i + 1)}[n.damaged]})
		}
	}
	return f
}

func words(v Verdict) string {
	return strings.Join(slices.Concat([]string{v.Summary}, v.Reasons, []string{"Fix: " + allWays(v)}), "\n")
}

// rulesTrouble is a way in which a machine fails. named is in a verdict that has found it, and claimed only in one that is sure.
type rulesTrouble struct {
	node
	named, claimed string
}

func troubles() []rulesTrouble {
	all := []rulesTrouble{
		{node{off: true}, "machine is off", ""},
		{node{stopped: true}, "start etcd on|does not run", ""},
		{node{wiped: true}, "has no write-ahead log|see why etcd doesn't answer", "has no write-ahead log"},
		{node{hung: true}, "disk hangs", "disk hangs"},
		{node{otherCA: true}, "another CA|certificates|see why etcd doesn't answer", "another CA"},
	}
	for _, reach := range []Reach{PortRefused, PortNoRoute, PortDropped} {
		all = append(all, rulesTrouble{node{peerPort: reach}, "can't reach the peer port", "can't reach the peer port"},
			rulesTrouble{node{clientPort: reach}, "open its client port", "open its client port"})
	}
	return all
}

// Each trouble hits each set of machines, while they run and across a restart.
func TestTheNamedCauseIsTheTrueOne(t *testing.T) {
	for _, trouble := range troubles() {
		for _, size := range []int{3, 5} {
			for hit := 2; hit < 2<<size; hit++ {
				w := world{nodes: make([]node, size), restarted: hit&1 == 1}
				for i := range size {
					if hit&(2<<i) != 0 {
						w.nodes[i] = trouble.node
					}
				}
				harmless := trouble.otherCA && !slices.Contains(w.nodes, node{}) || trouble.clientPort != "" && hit < 4
				if w.nodes[0].off || harmless || trouble.hung && w.restarted {
					continue
				}
				v := w.observe(t).judge()
				if v.Level == etcd.LevelOK || !regexp.MustCompile(trouble.named).MatchString(words(v)) {
					t.Errorf("%+v on %b of %d: want %q in\n%s", trouble.node, hit, size, trouble.named, words(v))
					break
				}
			}
		}
	}
}

// With any troubles on three machines, no cause is claimed that is not there, and no member that runs is to be started.
func TestNoFactIsContradicted(t *testing.T) {
	all := append(troubles(), rulesTrouble{})
	start, claims := regexp.MustCompile(`Fix: (start etcd on|switch) ([^;,]*)`), map[string]*regexp.Regexp{}
	for _, one := range all {
		claims[one.claimed] = regexp.MustCompile(one.claimed)
	}
	for n := range 2 * len(all) * len(all) * len(all) {
		hit := []rulesTrouble{all[n/2%len(all)], all[n/2/len(all)%len(all)], all[n/2/len(all)/len(all)]}
		w := world{nodes: []node{hit[0].node, hit[1].node, hit[2].node}, restarted: n%2 == 1}
		if w.nodes[0].off {
			continue
		}
		f := w.observe(t)
		said := words(f.judge())
		for claim, pattern := range claims {
			if claim != "" && pattern.MatchString(said) && !slices.ContainsFunc(hit, func(one rulesTrouble) bool { return one.claimed == claim }) {
				t.Fatalf("%+v: it claims %q:\n%s", w, claim, said)
			}
		}
		for name, ports := range f.Ports {
			if (ports.Client.Reach == PortOpen || ports.Peer.Reach == PortOpen) && strings.Contains(start.FindString(said), name) {
				t.Fatalf("%+v: %s runs:\n%s", w, name, said)
			}
		}
	}
}

func TestANodeWithAnotherCAHasLostNoData(t *testing.T) {
	said := words(world{nodes: []node{{otherCA: true, wiped: true}, {}, {}}}.observe(t).judge())
	if !strings.Contains(said, "another CA") || strings.Contains(said, "recover") || strings.Contains(said, "has no write-ahead log") {
		t.Error(said)
	}
}

func TestAdviceForCorruptFitsTheMoment(t *testing.T) {
	const removed = 77
	for name, test := range map[string]struct {
		nodes   []node
		by      etcd.ID
		fix     string
		blocked bool
	}{
		"one differs":              {[]node{{}, {}, {damaged: true}}, 3, "member replace node2", true},
		"etcd blames another":      {[]node{{}, {damaged: true}, {}}, 3, "member replace node1", true},
		"the wrong one has gone":   {[]node{{}, {damaged: true}, {}}, removed, "member replace node1", true},
		"no majority":              {[]node{{}, {damaged: true}}, 0, "back up every member", true},
		"it was replaced":          {[]node{{}, {}, {}}, removed, "--overrule corrupt", false},
		"it was repaired in place": {[]node{{}, {}, {}}, 3, "--overrule corrupt", false},
		"the only one is left":     {[]node{{}}, removed, "--overrule corrupt", false},
		"the only one has it":      {[]node{{}}, 1, "--deep", false},
		"one can't be compared":    {[]node{{}, {}, {stopped: true}}, removed, "--deep", false},
	} {
		f := world{nodes: test.nodes, alarms: []etcd.Alarm{{MemberID: test.by, Type: "CORRUPT"}}}.observe(t)
		blocked := len(Evaluate(f.Observation).Blocking(DisarmCorrupt)) > 0
		if v := f.judge(); v.Level != etcd.LevelCritical || !strings.Contains(v.Fix.String(), test.fix) || blocked != test.blocked {
			t.Errorf("%s: blocked is %t\n%s", name, blocked, words(v))
		}
	}
}

// Whatever else is wrong, a finding blocks its operation, no fix names that, and the order of the rules doesn't matter.
func TestFindingsAgree(t *testing.T) {
	for name, test := range map[string]struct {
		change    func(*facts)
		blocks    Operation
		forbidden string
	}{
		"empty":       {func(f *facts) { f.Empty.Value = true }, ChangeMembers, "etcd member"},
		"maybe empty": {func(f *facts) { f.Empty.Reason = TooLate }, ChangeMembers, "etcd member"},
		"no volume":   {func(f *facts) { f.fill(maintain.Contents{Stored: 99 << 20}); f.Pods["node1"].DataDir = "" }, Restart, "--apply"},
	} {
		for _, trouble := range append(troubles(), rulesTrouble{}) {
			f := world{nodes: []node{{}, {}, trouble.node}}.observe(t)
			f.Members[0].Quota, f.ControlPlane.Value = 100<<20, append(f.ControlPlane.Value, ControlNode{Name: "outside"})
			test.change(f)
			all, backward := Evaluate(f.Observation), allRules()
			if len(all.Blocking(test.blocks)) == 0 ||
				slices.ContainsFunc(all, func(one Finding) bool { return strings.Contains(fmt.Sprint(one.ways()), test.forbidden) }) {
				t.Errorf("%s, %+v: %+v", name, trouble.node, all)
			}
			slices.Reverse(backward)
			if got, want := words(evaluate(factsOf(f.Observation), backward).Verdict(f.Tally)), words(f.judge()); got != want {
				t.Errorf("%s, in the other order:\n%s\nwant\n%s", name, got, want)
			}
		}
	}
}

func TestAnEmptyStrayMayBeReplaced(t *testing.T) {
	for probed, blocked := range map[string]bool{"node2": false, "node0": true} {
		f := kubeadm(3)
		f.Disagree, f.Members[2].Status.Leader, f.Empty.Value, f.Probed = true, 3, true, probed
		if said := words(f.judge()); len(Evaluate(f.Observation).Blocking(ChangeMembers)) > 0 != blocked || strings.Contains(said, "member replace") == blocked {
			t.Errorf("%s is empty:\n%s", probed, said)
		}
	}
}

func TestAFailedRequestIsNeverSilent(t *testing.T) {
	const why = "it was refused"
	for i, fail := range []func(*facts){
		func(f *facts) { f.Empty.Reason = why },
		func(f *facts) { f.onNode().Unread = []string{why} },
		func(f *facts) { f.Cache.Reason = why },
		func(f *facts) { f.ControlPlane.Reason = why },
		func(f *facts) { f.ControlPlane.Value[0].Refused.Reason = why },
		func(f *facts) { f.Flags = map[string]Fact[map[string]string]{"node1": {Reason: why}} },
		func(f *facts) { f.Exits = map[string]Fact[*nodecheck.Exit]{"node1": {Reason: why}} },
		func(f *facts) { f.Running = map[string]Fact[time.Duration]{"node1": {Reason: why}} },
		func(f *facts) { f.Hashes = map[string]Fact[etcd.Hash]{"node1": {Reason: why}} },
	} {
		f := kubeadm(3)
		fail(f)
		if said := fmt.Sprint(words(f.judge()), Unchecked(f.Observation)); !strings.Contains(said, why) {
			t.Errorf("fact %d: %s", i, said)
		}
	}
}

func TestAnAPIServerAheadOfEtcd(t *testing.T) {
	for revision, want := range map[int64]etcd.Level{49: etcd.LevelOK, 50: etcd.LevelOK, 51: etcd.LevelCritical} {
		f := kubeadm(3)
		f.Cache.Value = Cache{Revision: revision, Stored: 50}
		if v := f.judge(); v.Level != want {
			t.Errorf("at %d: %s", revision, words(v))
		}
	}
}

// Whatever hides the other members, and whatever is wrong here, they may work. A recovery would undo their writes.
func TestNoRecoveryIsAdvisedBlindly(t *testing.T) {
	hidden := []node{{off: true}, {clientPort: PortDropped}, {clientPort: PortDropped, peerPort: PortDropped}}
	offered := 0
	for _, own := range []node{{}, {wiped: true}, {stopped: true}, {hung: true}, {peerPort: PortDropped}} {
		for n := range 2 * len(hidden) * len(hidden) {
			w := world{nodes: []node{own, hidden[n/2%len(hidden)], hidden[n/2/len(hidden)]}, restarted: n%2 == 1}
			for _, way := range Evaluate(w.observe(t).Observation)[0].ways() {
				if before, _, found := strings.Cut(way.String(), "kubectl etcd recover"); found {
					offered++
					if !strings.Contains(before, "if ") {
						t.Errorf("%+v: %s", w, way)
					}
				}
			}
		}
	}
	if offered == 0 {
		t.Error("no recovery was offered")
	}
}

func TestACrashLoopHasOneFix(t *testing.T) {
	for _, nodes := range [][]node{{{}, {}, {stopped: true}}, {{}, {stopped: true}, {stopped: true}}} {
		f := world{nodes: nodes}.observe(t)
		between := f.judge().Fix.String()
		f.Ports["node2"] = Ports{Client: Port{Reach: PortOpen}, Peer: Port{Reach: PortOpen}}
		if starting := f.judge().Fix.String(); starting != between || !strings.Contains(between, "status --on-node") {
			t.Errorf("while it starts: %s\nbetween two starts: %s", starting, between)
		}
	}
}

func TestAQuorumOfCrashingMembersIsCritical(t *testing.T) {
	for port, want := range map[Reach]etcd.Level{"": etcd.LevelWarning, PortDropped: etcd.LevelWarning, PortRefused: etcd.LevelCritical} {
		if v := (world{nodes: []node{{wiped: true}, {clientPort: port}, {}}}).observe(t).judge(); v.Level != want {
			t.Errorf("client port %q: want %s for\n%s", port, want, words(v))
		}
	}
}
