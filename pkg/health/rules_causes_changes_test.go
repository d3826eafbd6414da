package health

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

func TestChangeThatHasStoppedHalfway(t *testing.T) {
	off, blank, stopped := node{off: true}, node{wiped: true}, node{stopped: true}
	ended := func(f *facts) { f.Node.Log = &nodecheck.Exit{Text: "cannot fetch cluster info from peer urls"} }
	added := func(f *facts) {
		last := f.Members[len(f.Members)-1]
		last.Member.Name = ""
		f.Node.Run.Complaints = []nodecheck.Complaint{{Peer: last.ID(), At: f.At, Text: "dial tcp: network is unreachable"}}
		f.Node.Run.Misnamed = nodecheck.Complaint{At: f.At, Text: "10.1.1.1"}
	}
	skips := func(f *facts) {
		for i := range f.Members {
			f.Members[i].Write = etcd.WriteSkipped
		}
	}
	waits := func(f *facts) { f.Members[0].Member.Name, f.Node.Process.PID = "", 7 }
	for _, c := range []struct {
		want, not string
		nodes     []node
		change    func(*facts)
	}{
		{"Fix: switch node2 on", "are connected", []node{{}, {}, off}, func(f *facts) { f.Links["node1"] = Known([]etcd.ID{1, 3}) }},
		{"member remove node2", "firewall", []node{{}, {}, off}, func(f *facts) { f.ControlPlane.Value = f.ControlPlane.Value[:2] }},
		{"Fix: switch node2 on", "no control plane Node", []node{{}, {}, off}, func(f *facts) { f.ControlPlane.Value = nil }},
		{"if that address is wrong, remove its member", "NAT", []node{{}, {}, off}, added},
		{"if that address is wrong, recover", "member remove", []node{{}, off}, added},
		{"Fix: switch node2 on", "no control plane Node", []node{{}, {}, off}, func(f *facts) {
			f.ControlPlane.Value[2] = ControlNode{Name: "renamed", Address: "10.0.0.3"}
		}},
		{"no such host", "switch its machine on", []node{{}, {}, off}, func(f *facts) {
			added(f)
			f.Node.Run.Complaints[0].Text = "dial tcp: lookup node2: no such host"
		}},
		{"if that shows no cause, compare", "has no write-ahead log", []node{blank, {}, {}}, func(f *facts) { ended(f); f.Members[0].Member.Name = "" }},
		{"Fix: correct initial-cluster", "correct the member list", []node{blank, {}, {}}, func(f *facts) {
			f.Node.Peers = []discover.Peer{{Name: "node1", URLs: []string{"http://localhost:2380"}}}
		}},
		{"but this node reaches none of its ports", "has no write-ahead log", []node{blank, {}, {clientPort: PortDropped}}, func(f *facts) {
			waits(f)
			f.Ports["node2"] = Ports{Client: f.Ports["node2"].Client, Peer: Port{Reach: PortDropped}}
		}},
		{"MTU", "has no write-ahead log", []node{blank, {}, {}}, func(f *facts) { waits(f); f.Node.Run.Stalled = f.At }},
		{"Fix: ", "has no write-ahead log", []node{blank, {}, {}}, waits},
		{"Fix: back it up, as root on node1", "member replace", []node{blank, {}, {}}, skips},
		{"Fix: see whether the other members work, as root on node2", "member replace", []node{{}, {}, {clientPort: PortDropped}}, skips},
		{"if etcd can't be brought back there, recover", "or recover from", []node{{}, stopped, stopped}, func(*facts) {}},
		{"disk hangs", "address is wrong", []node{{}, {hung: true}, off}, added},
		{"Fix: switch node1 and node2 on", "has no write-ahead log", []node{blank, off, off}, ended},
		{"if they are gone for good, keep them off, and recover", "member replace", []node{{}, off, off}, func(*facts) {}},
		{"has no write-ahead log", "firewall", []node{blank, blank, blank}, ended},
		{"MTU", "has no write-ahead log", []node{blank, {clientPort: PortDropped}, {clientPort: PortDropped}}, func(f *facts) { f.Node.Run.Stalled = f.At }},
		{"NO_PROXY", "has no write-ahead log", []node{blank, {}, {}}, func(f *facts) { ended(f); f.Members[0].Member.Name, f.Node.Kernel.Proxied = "", true }},
		{"has node1 at http://localhost:2380", "has no write-ahead log", []node{blank, stopped}, func(f *facts) {
			f.Node.Peers = []discover.Peer{{Name: "node1", URLs: []string{"http://localhost:2380"}}}
		}},
		{"Fix: recover from the data that is left, on this node", "start etcd", []node{{}, blank}, func(f *facts) {
			f.Members[0].Member.PeerURLs, f.Members[1].Member.Name = []string{"http://localhost:2380"}, ""
		}},
		{"its data lists it at https://10.0.0.1:2380", "start etcd", []node{{}, stopped, stopped}, func(f *facts) {
			const moved = "https://10.7.0.1:2380"
			f.Node.Pods[0].PeerURLs, f.Node.Pods[0].Settings["listen-peer-urls"] = []string{moved}, discover.Setting{Value: moved}
		}},
	} {
		f := world{nodes: c.nodes}.observe(t)
		c.change(f)
		if said := words(f.judge()); !strings.Contains(said, c.want) || strings.Contains(said, c.not) {
			t.Errorf("want %q without %q in\n%s", c.want, c.not, said)
		}
	}
}

func TestNoSecondLearnerIsAdvised(t *testing.T) {
	f := world{nodes: []node{{wiped: true}, {}, {}}}.observe(t)
	f.Members[0].Member.Name, f.Members[0].Member.Learner, f.Node.NoKubelet = "", true, true
	all := evaluateWith(f.Observation, Result{ID: "H01", Level: Critical, Summary: "2 voters", Remedy: command.Textf("add one")}.rule(false))
	if fix := all.Verdict(f.Tally).Fix.String(); !strings.Contains(fix, "start kubelet") {
		t.Error(fix)
	}
}

// One member that is only stopped gives the survivor a quorum, without any loss.
func TestLostDataLeadsToAStoppedMemberFirst(t *testing.T) {
	blank, stopped, off := node{wiped: true}, node{stopped: true}, node{off: true}
	const recovery = " off, and recover from the data that is left"
	for _, c := range []struct {
		want    string
		nodes   []node
		learner bool // the last member
	}{
		{"as root on node2: kubectl etcd status --on-node; if fewer than 2 members have their data, recover", []node{blank, {}, stopped}, false},
		{"Fix: see why etcd doesn't answer, as root on node3 and node4", []node{blank, {}, {}, blank, stopped}, false},
		{"as root on node1 and node2: kubectl etcd status --on-node; if fewer than 2 members have their data, recover", []node{blank, stopped, stopped}, false},
		{recovery, []node{blank, stopped, off}, false},
		{recovery, []node{blank, {}, off}, false},
		{recovery, []node{blank, {}, stopped, off, off}, false},
		{recovery, []node{blank, {}, off, off, stopped, stopped}, true},
	} {
		f := world{nodes: c.nodes}.observe(t)
		if c.learner {
			f.Members[len(c.nodes)-1].Member.Learner = true
		}
		if said := words(f.judge()); !strings.Contains(said, c.want) {
			t.Errorf("want %q in\n%s", c.want, said)
		}
	}
}
