package recover

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// addFlag changes etcd's manifest. The kubelet of a plane uses it at the next start.
func (n *testNode) addFlag(flag string) {
	n.t.Helper()
	pod, err := discover.ReadStaticPod(n.manifest(etcdPod))
	if err != nil {
		n.t.Fatal(err)
	}
	put(n.t, n.Kubernetes, map[string]string{"manifests/etcd.yaml": manifest(n.t, append(pod.Spec.Containers[0].Command, flag)...)})
}

// What waiting can't cure ends a recovery long before its time is up, and is named.
func TestIncurable(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		flag string
		want error
		says string
	}{
		"etcd exits": {"--exit=panic", ErrReturned, "node0: etcd exits again and again"},
		"other data": {"--data-dir=" + t.TempDir(), ErrReturned, "node0: etcd runs on other data than the restored"},
		"the quota":  {"--quota-backend-bytes=1000", ErrRefused, "node0: etcd would refuse writes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newPlane(t, 1).nodes[0]
			snapshot := takeSnapshot(t, n.open())
			n.addFlag(test.flag)
			err := n.recover(Options{Snapshot: snapshot, GiveUpAfter: time.Hour}).wait(t)
			if err == nil || !strings.Contains(err.Error(), test.want.Error()+": "+test.says) {
				t.Errorf("it ends with %v", err)
			}
			if left, _ := os.ReadDir(n.data()); exists(n.snapshotPath()) || exists(n.fresh()) || !exists(database(n.DataDir)) {
				t.Errorf("it leaves %v", left)
			}
		})
	}
}

// crashing is a host on which a part exits three times. Then it ends the watch.
type crashing struct {
	node.Host
	looks int
	end   func()
}

func (c *crashing) Latest(node.Part) node.Run {
	if c.looks++; c.looks > 3 {
		c.end()
		return node.Run{}
	}
	return node.Run{PID: -c.looks} // no process of this machine
}

// An etcd that works counts, although it has just exited a few times, as on a disk that was full for a moment.
func TestServesAfterExits(t *testing.T) {
	t.Parallel()
	n, w := newPlane(t, 1).nodes[0], &watch{}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	w.Watch(ctx, &crashing{end: cancel}, node.Etcd)
	own, client := State{Phase: Started, Plan: &Plan{Survivor: true}}, n.open()
	r := &run{Node: n.Node, journal: &Journal{State: own}, watches: map[node.Part]*watch{node.Etcd: w}}
	r.Notice = func(command.Text) {}
	r.Etcd = func(context.Context) (*clientv3.Client, func() error, error) {
		return client, func() error { return nil }, nil
	}
	if r.exits(t.Context(), node.Etcd) == nil {
		t.Fatal("the exits were not counted")
	}
	err := within(t.Context(), time.Minute, func() error {
		_, err := r.serve(t.Context(), &own)
		return err
	})
	if err != nil || own.Phase != Serving {
		t.Errorf("it is %s: %v", own.Phase, err)
	}
}

// An API server that keeps exiting is no reason to give up while another one may only be slow.
func TestOneCauseIsNotAll(t *testing.T) {
	plan, now := &Plan{Members: []restore.Target{{Name: "a"}, {Name: "b"}}}, time.Now()
	r := &run{Node: &Node{nodecheck.Node{Member: "a"}}, limits: limits{patience: time.Hour}, seen: map[string]State{"b": {}},
		heard: map[string]time.Time{"b": now}}
	if r.noneWillAnswer(plan) {
		t.Error("b is not waited for")
	}
	if r.seen["b"] = (State{Cause: "it exits"}); !r.noneWillAnswer(plan) {
		t.Error("b is waited for")
	}
}

func TestProofOfOneCluster(t *testing.T) {
	t.Parallel()
	c, old := etcdtest.Start(t, 2, etcdtest.Options{Plain: true, Configure: steady.Leader}), etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	sources := c.Sources()
	for i := range sources {
		sources[i].Name = c.Members[i].Name
	}
	both := []restore.Target{{Name: sources[0].Name}, {Name: sources[1].Name}}
	for says, j := range map[string]*Journal{
		"":                    {State: State{Plan: &Plan{Members: both}}},
		"has the members":     {State: State{Plan: &Plan{Members: both[:1]}}},
		"zero has not joined": {State: State{Plan: &Plan{Members: []restore.Target{{Name: "zero"}}}}},
		"other data":          {State: State{Plan: &Plan{Members: both}}, NewRevision: restore.DefaultBump},
	} {
		if err := j.oneCluster(t.Context(), sources); (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
	joined := &Journal{Node: Node{nodecheck.Node{Kind: node.K3s}}, State: State{Plan: &Plan{Members: both[:1]}}}
	if err := joined.oneCluster(t.Context(), sources); err != nil {
		t.Errorf("a server of k3s has joined by itself: %v", err)
	}
	listed, err := old.Open(0).Members(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	j := &Journal{Node: Node{nodecheck.Node{Kubernetes: t.TempDir()}},
		leftOut: []OtherMember{{ListedMember: ListedMember{Name: "old", PeerURLs: listed[0].PeerURLs}}}}
	if problems := j.oldMembers(t.Context()); len(problems) != 1 {
		t.Errorf("an old member runs: %q", problems)
	}
	old.Members[0].Stop()
	problems := j.oldMembers(t.Context())
	for end := time.Now().Add(time.Minute); problems != nil && time.Now().Before(end); problems = j.oldMembers(t.Context()) {
		time.Sleep(100 * time.Millisecond) // another test, or a child that it forks, may have the port for a moment
	}
	if problems != nil {
		t.Errorf("it is stopped: %q", problems)
	}
}
