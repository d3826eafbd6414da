package health

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// In each way of being no member, a fix that adds one first ends the join that is under way.
func TestOneLearnerAtATime(t *testing.T) {
	for name, leaveOut := range map[string]func(*facts){
		"a Node": func(f *facts) {
			f.ControlPlane.Value = append(f.ControlPlane.Value, ControlNode{Name: "new", Address: "10.0.0.9"})
		},
		"a pod": func(f *facts) { f.stop(2); f.Members[2].Member = nil },
		"this node": func(f *facts) {
			f.onNode()
			f.stop(0)
			f.Members[0].Member = nil
		},
	} {
		for healthy, first := range map[bool]string{true: "member promote node4", false: "member remove node4"} {
			f := kubeadm(5)
			f.Members[4].Member.Learner, f.Members[4].Status.Learner, f.Members[4].Healthy = true, true, healthy
			leaveOut(f)
			adds := 0
			for _, found := range Evaluate(f.Observation) {
				if before, _, ok := strings.Cut(found.Fix.String(), "member add"); ok {
					adds++
					if !strings.Contains(before, first) {
						t.Errorf("%s: want %q first in: %s", name, first, found.Fix)
					}
				}
			}
			if adds == 0 {
				t.Errorf("%s: no fix adds it:\n%s", name, words(f.judge()))
			}
		}
	}
}

func TestFixesNameTheMembersPeerPort(t *testing.T) {
	f := kubeadm(3)
	for i, m := range f.Members {
		m.Member.PeerURLs[0] = fmt.Sprintf("https://10.0.0.%d:7001", i+1) // its pod has the same slice
	}
	f.loseLeader()
	if said := words(f.judge()); !strings.Contains(said, "open port 7001") || strings.Contains(said, "2380") {
		t.Error(said)
	}
}

func TestTheOnlyMemberKeepsItsDatabase(t *testing.T) {
	for log, usable := range map[string]bool{
		"walpb: crc mismatch": true, "failed to read WAL, cannot be repaired: wal: max entry size limit exceeded": true, "": true,
		"panic: freepages: failed to get all reachable pages": false, "failed to open database: invalid database": false,
	} {
		f := world{nodes: []node{{stopped: true, wiped: log == ""}}}.observe(t)
		db := f.Node.Data.Database
		db.Database, db.Members = "/var/lib/etcd/member/snap/db", []etcd.Member{{ID: 1, Name: "node0"}}
		if log != "" {
			f.Node.Log = &nodecheck.Exit{Kind: nodecheck.Damaged, Text: log}
		}
		v := f.judge()
		if strings.Contains(v.Fix.String(), "recover "+db.Database) != usable || !strings.Contains(allWays(v), "recover FILE") {
			t.Errorf("%q:\n%s", log, words(v))
		}
	}
}

func TestTheDatabaseOfOneOfSeveralIsTheLastResort(t *testing.T) {
	f := world{nodes: []node{{wiped: true}, {stopped: true}, {stopped: true}}}.observe(t)
	ways := Evaluate(f.Observation)[0].ways()
	if last := ways[len(ways)-1].String(); !strings.HasPrefix(last, "if no node and no backup has newer data, recover from its database") {
		t.Error(ways)
	}
}

func TestAMemberThatIsDownHidesNoWrongAddress(t *testing.T) {
	for server, want := range map[string]etcd.Level{"https://127.0.0.1:2379": etcd.LevelWarning, "https://10.0.0.99:2379": etcd.LevelCritical} {
		f := world{nodes: []node{{stopped: true}, {}, {}}}.observe(t)
		f.Node.URL, f.Node.APIServer = "https://127.0.0.1:2379", &nodecheck.APIServer{Servers: []string{server}, Refused: errors.New("refused")}
		if v := f.judge(); v.Level != want {
			t.Errorf("%s: want %s for\n%s", server, want, words(v))
		}
	}
}

// Syncs end so many seconds after the member has first answered.
func TestADiskThatIsStillSlow(t *testing.T) {
	for ends, want := range map[[3]int]etcd.Level{{-6, -3, 1}: etcd.LevelWarning, {-7, -4, -1}: etcd.LevelOK, {-90, -3, 1}: etcd.LevelOK} {
		f := world{nodes: make([]node, 3)}.observe(t)
		f.Members[0].Status.At = f.At
		for _, end := range ends {
			f.Node.Run.SlowSyncs = append(f.Node.Run.SlowSyncs, nodecheck.SlowSync{Ended: f.At.Add(time.Duration(end) * time.Second), Took: 2800 * time.Millisecond})
		}
		if v := f.judge(); v.Level != want || strings.Contains(v.Summary, "up to 2.8s") != (want != etcd.LevelOK) {
			t.Errorf("%v: want %s for\n%s", ends, want, words(v))
		}
	}
}
