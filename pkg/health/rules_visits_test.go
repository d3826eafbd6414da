package health

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// visit returns what node i of three sees, if the silent members don't answer it.
func visit(i int, silent ...int) Visit {
	f, name := kubeadm(3), fmt.Sprint("node", i)
	state := f.onNode()
	f.Own, state.MemberName, state.Pods[0] = name, name, *f.Pods[name]
	if !slices.Contains(silent, i) {
		state.Process.PID = 7
	}
	if silent != nil {
		f.stop(silent...)
	}
	return Visit{Login: "root@" + name, Seen: Known(f.Observation)}
}

func rulesWith(v Visit, change func(*Observation)) Visit {
	change(v.Seen.Value)
	return v
}

// The verdict is the same in whatever order the nodes are named.
func TestSeveralNodesGetOneVerdict(t *testing.T) {
	full := func(o *Observation) { o.Node.Disk = &nodecheck.Disk{Size: 1 << 30} }
	wiped := func(o *Observation) { o.Node.Data.Written, o.Node.Data.Database = time.Time{}, nil }
	stale := func(o *Observation) { o.Cache = Known(Cache{Revision: 90, Stored: 50}) }
	foreign := func(o *Observation) {
		for _, m := range o.Members {
			m.Status.MemberID += 10
		}
	}
	lossy := func(o *Observation) {
		o.Ports = map[string]Ports{"node2": {Peer: Port{Address: "10.0.0.3:2380", Reach: PortOpen}}}
		o.Node.Kernel.Unacknowledged = []string{"10.0.0.3"}
	}
	away := Visit{Login: "root@node2", Seen: Unknown[*Observation]("no route"), Hint: "ssh -t root@node2"}
	for name, test := range map[string]struct {
		visits      [3]Visit
		state       etcd.State
		says, never string
	}{
		"well":        {[...]Visit{visit(0), visit(1), visit(2)}, etcd.Healthy, "3 of 3 members", "Fix: ."},
		"no login":    {[...]Visit{visit(0), visit(1), away}, etcd.Attention, "root@node2 was not checked: no route.*ssh -t root@node2", "replace"},
		"off":         {[...]Visit{visit(0, 2), visit(1, 2), away}, etcd.Degraded, "no route.*start etcd on node2", "recover"},
		"full":        {[...]Visit{visit(0, 2), visit(1, 2), rulesWith(visit(2, 2), full)}, etcd.Degraded, "Fix: on node2: free space", "status"},
		"cut off":     {[...]Visit{visit(0, 2), visit(1, 2), visit(2, 0, 1)}, etcd.Degraded, "node2: open port 2380", "recover|start etcd"},
		"stale cache": {[...]Visit{visit(0), rulesWith(visit(1), stale), visit(2)}, etcd.AtRisk, "on node1: the API server is ahead", "node[02]"},
		"no way from the API server": {
			[...]Visit{visit(0), visit(1), rulesWith(visit(2, 0, 1, 2), func(o *Observation) { o.Node, o.Own = nil, "" })},
			etcd.AtRisk, "can't be used from root@node2.*firewall", "recover|start etcd",
		},
		"only another node sees why": {
			[...]Visit{rulesWith(visit(0, 2), lossy), visit(1, 2), visit(2, 0, 1)}, etcd.Degraded, "Fix: seen from node0: check the MTU", "start etcd",
		},
		"most are wiped": {
			[...]Visit{visit(0, 1, 2), rulesWith(visit(1, 1, 2), wiped), rulesWith(visit(2, 1, 2), wiped)}, etcd.Down, "Fix: recover from.*--ssh", "replace",
		},
		"one is wiped, and one only stopped": {
			[...]Visit{visit(0, 1, 2), rulesWith(visit(1, 1, 2), wiped), visit(2, 1, 2)}, etcd.Down, "on node1: etcd has no data.*Fix: on node2: ", "Fix: recover",
		},
		"two clusters": {
			[...]Visit{visit(0), visit(1), rulesWith(visit(2), foreign)}, etcd.AtRisk, "separate clusters.*name only", "replace",
		},
		"two causes": {
			[...]Visit{visit(0, 1, 2), rulesWith(visit(1, 1, 2), wiped), rulesWith(visit(2, 1, 2), full)}, etcd.Down,
			"on node2: the disk.*on node1: etcd has no data.*Fix: on node2: free space", "recover",
		},
	} {
		for first := range test.visits {
			o := *test.visits[0].Seen.Value
			o.Visits = slices.Concat(test.visits[first:], test.visits[:first])
			v := Evaluate(&o).Verdict(o.Tally)
			if v.State != test.state || !regexp.MustCompile("(?s)"+test.says).MatchString(words(v)) || regexp.MustCompile(test.never).MatchString(words(v)) {
				t.Errorf("%s, from node%d on: %s: %s", name, first, v.State, words(v))
			}
		}
	}
}
