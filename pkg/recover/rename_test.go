package recover

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node/nodetest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

const ownName, plannedName = "node0-aece5e54", "node0-ad58aef2"

// hearing returns a node that has heard of a plan with a member of this name at its address.
func hearing(t *testing.T, kind node.Kind, name string) *run {
	t.Helper()
	needs.Linux(t, "the paths of a node")
	root := t.TempDir()
	nodetest.NewSystemd(t, root).Control("stop", "k3s.service")
	n := &Node{nodecheck.Node{Member: ownName, PeerURLs: []string{"https://10.0.0.1:2380"}, DataDir: root + "/server/db/etcd",
		Kubernetes: root + nodecheck.Kubernetes, Kind: kind}}
	n.Service = node.Service{
		Distro: distro.K3s, Unit: "k3s.service", File: root + "/etc/config.yaml", DataDir: n.DataDir, Flags: map[node.Part]map[string]string{node.Etcd: {"name": ownName}},
	}
	put(t, n.DataDir, map[string]string{"name": ownName})
	r := &run{Node: n, journal: &Journal{Node: *n, State: State{Member: ownName}}}
	other := restore.Target{Name: "node1-8affe836", PeerURLs: []string{"https://10.0.0.2:2380"}}
	r.answer(State{Member: other.Name, Plan: &Plan{ID: "plan", From: other.Name, Members: []restore.Target{other, {Name: name, PeerURLs: n.PeerURLs}}}})
	r.joinRenamed()
	return r
}

func TestAServerTakesItsPlannedNameAndGivesItBack(t *testing.T) {
	t.Parallel()
	first := hearing(t, node.K3s, plannedName)
	journal, err := ReadJournal(first.Kubernetes) // as after a restart
	if err != nil || !journal.UnderWay() || journal.State.Member != plannedName || journal.Node.Member != plannedName {
		t.Fatalf("got %+v, %v", journal, errors.Join(err, first.other))
	}
	r := &run{Node: &journal.Node, journal: journal}
	wantName := func(want string, failed error) {
		t.Helper()
		if got, err := os.ReadFile(filepath.Join(r.DataDir, "name")); string(got) != want || failed != nil {
			t.Fatalf("k3s has the name %q, not %q: %v", got, want, errors.Join(err, failed))
		}
	}
	wantName(ownName, nil)
	_, err = r.Runner().Hold(allParts...)
	wantName(plannedName, err)
	_, err = r.goBack(t.Context(), &State{Phase: Prepared})
	wantName(ownName, err)
}

func TestOnlyTheSameServerTakesAnotherName(t *testing.T) {
	t.Parallel()
	if r := hearing(t, "", plannedName); r.journal.UnderWay() || r.other != nil {
		t.Errorf("kubeadm has %+v, %v", r.journal.State, r.other)
	}
	if r := hearing(t, node.K3s, "gone-ad58aef2"); r.journal.UnderWay() || !errors.Is(r.other, ErrRefused) {
		t.Errorf("another server has %+v, %v", r.journal.State, r.other)
	}
}

func TestStartedAnew(t *testing.T) {
	t.Parallel()
	r, server := hearing(t, node.K3s, plannedName), etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client, created := server.Open(0).Raw(), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	etcdtest.Put(t, client, namespaceKeys+"kube-system", `{"apiVersion":"v1","kind":"Namespace","metadata":{"creationTimestamp":"2026-01-01T00:00:00Z"}}`)
	manifests := r.Runner().System().Manifests()
	put(t, manifests, map[string]string{"rolebindings.yaml": ""})
	if err := errors.Join(os.MkdirAll(filepath.Dir(database(r.DataDir)), 0o700), os.Rename(takeSnapshot(t, client), database(r.DataDir))); err != nil {
		t.Fatal(err)
	}
	for staged, want := range map[time.Duration]bool{-time.Minute: true, time.Minute: false} {
		if err := errors.Join(os.Chtimes(manifests, created, created.Add(staged)), os.Chtimes(r.DataDir+"/member", created, created.Add(time.Hour))); err != nil {
			t.Fatal(err)
		}
		if got := r.startedAnew(t.Context()); got != want {
			t.Errorf("with manifests of %s after kube-system: got %t", staged, got)
		}
	}
}
