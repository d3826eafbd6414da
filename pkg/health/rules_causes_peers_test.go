package health

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

func TestWhatKeepsPeersApart(t *testing.T) {
	link := func(f *facts, source string, peers ...etcd.ID) { f.Links[source] = Known(peers) }
	complain := func(f *facts, text string) {
		link(f, "node0", 3)
		f.Node.Run.Complaints = []nodecheck.Complaint{{Peer: 2, At: f.At, Text: text}}
	}
	servesElsewhere := func(f *facts, members ...int) {
		link(f, "node0", 3)
		f.Ports["node1"] = Ports{Peer: Port{Address: "10.0.0.2:2380", Reach: PortDropped}}
		for _, i := range members {
			f.Members[i].Member.ClientURLs = []string{"https://127.0.0.1:2379", "https://10.7.0." + f.Members[i].ID().String() + ":2379"}
		}
	}
	for want, change := range map[string]func(*facts){
		"3 of 3 members":                        func(f *facts) { complain(f, "x509: it was so"); link(f, "node0", 2, 3) },
		"node1 and node2 have no connection":    func(f *facts) { link(f, "node1", 1); link(f, "node2", 1) },
		"can't connect to node1: x509: expired": func(f *facts) { complain(f, "x509: expired") },
		"in DNS":                                func(f *facts) { complain(f, "dial tcp: lookup node1: no such host") },
		"large packets":                         func(f *facts) { link(f, "node0"); f.Node.Run.Stalled = f.At; f.stop(0, 1, 2) },
		"can't reach the peer port of node1": func(f *facts) {
			link(f, "node0", 3)
			f.Ports["node1"] = Ports{Peer: Port{Address: "node1:2380", Reach: PortDropped}}
		},
		"peer port of node1 (node1:2380: no answer)": func(f *facts) {
			complain(f, "dial tcp: i/o timeout")
			link(f, "node0", 2, 3)
			f.Ports["node1"] = Ports{Peer: Port{Address: "node1:2380", Reach: PortDropped}}
		},
		"Fix: see whether its address has changed, as root on node1": func(f *facts) { servesElsewhere(f, 1) },
		"has changed, as root on 10.7.0.2": func(f *facts) {
			servesElsewhere(f, 1)
			f.System.ID, f.Members[1].Node = distro.Kubespray, ""
		},
		"Fix: open port 2380":          func(f *facts) { servesElsewhere(f, 0, 1, 2) },
		"NO_PROXY":                     func(f *facts) { complain(f, "Forbidden"); f.Node.Kernel.Proxied = true },
		"calls from 10.1.1.1":          func(f *facts) { f.Node.Run.Misnamed = nodecheck.Complaint{At: f.At, Text: "10.1.1.1"}; f.stop(0, 1, 2) },
		"for TLS, as root on node1":    func(f *facts) { f.Node.Run.Misnamed = nodecheck.Complaint{At: f.At, Text: "10.0.0.2"} },
		"its certificate, so the loss": func(f *facts) { f.Node.Run.Misnamed = nodecheck.Complaint{At: f.At, Text: "10.1.1.1"} },
		"which a reboot may empty":     func(f *facts) { f.Pods["node1"].DataDir = "/tmp/etcd" },
		"Fix: check the MTU":           func(f *facts) { f.Node.Kernel.Unacknowledged = []string{"node1"}; f.stop(1) },
		"if that works, wait":          func(f *facts) { f.Node.Kernel.Unacknowledged = []string{"node1"}; f.stop(1) },
		"the same cgroup driver":       func(f *facts) { f.Node.Run.Again, f.Node.Process.PID = true, 0; f.stop(0) },
		"other members are connected to node1": func(f *facts) {
			link(f, "node0", 3)
			f.stop(1)
			f.Ports["node1"] = Ports{Client: Port{Reach: PortRefused}, Peer: Port{Reach: PortRefused}}
		},
		"only when it starts": func(f *facts) {
			f.stop(0)
			f.Members[0].Err, f.Members[0].Error = etcd.ErrClientCert, "client certificate refused (CN=own, until then)"
			valid := &x509.Certificate{Subject: pkix.Name{CommonName: "own"}, NotAfter: f.At}
			f.Node.Certificates = []nodecheck.Certificate{{Role: nodecheck.OwnClient, Chain: []*x509.Certificate{valid}}}
		},
		"advertise-client-urls of node1": func(f *facts) {
			f.Members[1].Member.ClientURLs, f.Members[2].Member.ClientURLs = []string{"https://10.0.0.3:2379"}, []string{"https://10.0.0.3:2379"}
		},
		"the TLS handshake fails": func(f *facts) {
			f.stop(1)
			f.Members[1].Error = "remote error: tls: internal error"
		},
		"open the client port of node1": func(f *facts) {
			f.stop(1)
			f.Node, f.Ports, f.Members[1].Source = nil, nil, "10.0.0.2:2379"
		},
		"given https://10.0.0.9:2379": func(f *facts) {
			for i, m := range f.Members {
				m.Member.ClientURLs = []string{fmt.Sprintf("https://10.0.0.%d:2379", i+1)}
			}
			f.Node.APIServer = &nodecheck.APIServer{Servers: []string{"https://127.0.0.1:2379", "https://10.0.0.2:2379", "https://10.0.0.9:2379"}}
		},
		"change --etcd-prefix": func(f *facts) {
			f.Empty.Value, f.UsualPrefix, f.Node.APIServer = true, true, &nodecheck.APIServer{Prefix: "/x"}
		},
	} {
		f := world{nodes: make([]node, 3)}.observe(t)
		change(f)
		if said := words(f.judge()); !strings.Contains(said, want) {
			t.Errorf("want %q in\n%s", want, said)
		}
	}
}

// Only a newer etcd takes a new member while another one is down.
func TestNoReplacementThatIsRefused(t *testing.T) {
	for version, want := range map[string]string{"3.5.12": "member remove node2", "3.6.16": "member replace node0"} {
		f := world{nodes: []node{{wiped: true}, {}, {stopped: true}, {}, {}}}.observe(t)
		for _, m := range f.Working() {
			m.Status.Version = version
		}
		if said := words(f.judge()); !strings.Contains(said, want) {
			t.Errorf("%s: want %q in\n%s", version, want, said)
		}
	}
	hidden := world{nodes: []node{{wiped: true}, {clientPort: PortDropped}, {}}}
	if said := words(hidden.observe(t).judge()); strings.Contains(said, "member replace") {
		t.Error(said)
	}
}

// Just after a firewall begins to drop packets, etcd still counts its connections, and has logged nothing.
func TestClosedPeerPortIsNoSlowDisk(t *testing.T) {
	for reach, want := range map[Reach]string{PortOpen: "a disk hangs", PortDropped: "can't reach the peer port"} {
		f := world{nodes: []node{{}, {hung: true}, {}}}.observe(t)
		f.Ports["node1"] = Ports{Client: Port{Reach: PortOpen}, Peer: Port{Address: "node1:2380", Reach: reach}}
		if said := words(f.judge()); !strings.Contains(said, want) || reach != PortOpen && strings.Contains(said, "disk") {
			t.Errorf("want only %q in\n%s", want, said)
		}
	}
}

// A member whose link has just come back looks like one with a hung disk.
func TestAStalledMemberMayOnlyAwaitAConnection(t *testing.T) {
	for _, lag := range []uint64{0, 138} {
		f := world{nodes: []node{{}, {hung: true}, {}}}.observe(t)
		f.Members[1].Lag = &lag
		said := words(f.judge())
		for _, want := range []string{"a disk hangs", "after an outage", "wait a minute"} {
			if !strings.Contains(said, want) {
				t.Errorf("%d entries behind: no %q in\n%s", lag, want, said)
			}
		}
	}
}
