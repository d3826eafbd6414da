package recover

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func TestExamineNode(t *testing.T) {
	n := &Node{nodecheck.Node{Host: "127.0.0.1", DataDir: t.TempDir(), Kubernetes: t.TempDir()}}
	pki := filepath.Join(n.Kubernetes, "pki", "etcd")
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err := errors.Join(err, os.MkdirAll(pki, 0o700), os.WriteFile(filepath.Join(pki, "ca.key"), []byte("-----BEGIN KEY-----\na2V5\n-----END KEY-----\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	examine := func(o Options) error {
		o.Overruled = nodecheck.Uncertain()
		return examineNode(t.Context(), n, Request{Options: o, DryRun: true})
	}
	if err := examine(Options{}); err != nil {
		t.Error(err)
	}
	if err := examine(Options{Survivor: true}); !errors.Is(err, ErrRefused) || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a survivor without data: %v", err)
	}
	err = examine(Options{Port: listener.Addr().(*net.TCPAddr).Port})
	if found, ok := errors.AsType[*nodecheck.ObstacleError](err); !ok || found.Obstacles[0].Kind != nodecheck.BusyPortKind {
		t.Errorf("a port in use: %v", err)
	}
}

// A recovery must not stop this node and then wait for a machine that is gone.
func TestPlanOnNodeWithASilentMember(t *testing.T) {
	own := ListedMember{Name: "a", PeerURLs: []string{"https://127.0.0.1:1"}}
	left := Look{Node: Node{nodecheck.Node{Member: own.Name, PeerURLs: own.PeerURLs, Kubernetes: t.TempDir()}}}
	left.Lists = []MemberList{{Source: ListedByData, Binding: true, Members: []ListedMember{
		own, {Name: "down", PeerURLs: []string{"https://127.0.0.1:2"}}, {Name: "gone", PeerURLs: []string{"https://127.0.0.1:99999"}}, // it can't be dialed
	}}}
	_, err := chooseMembersHere(t.Context(), left, nil, nil, nil)
	if silent, ok := errors.AsType[*SilentError](err); !ok || !slices.Equal(silent.Members, []string{"gone"}) {
		t.Errorf("it ends with %v", err)
	}
	overruled := []nodecheck.ObstacleKind{nodecheck.CertificateKind}
	if p, err := chooseMembersHere(t.Context(), left, nil, []string{"gone"}, overruled); err != nil || len(p.Members) != 2 {
		t.Errorf("named as lost: %v, %v", p.Members, err)
	}
	if p, err := chooseMembersHere(t.Context(), left, nil, nil, nodecheck.Uncertain()); err != nil || len(p.Members) != 3 {
		t.Errorf("overruled: %v, %v", p.Members, err)
	}
}

func TestProver(t *testing.T) {
	plan := &Plan{From: "b", Members: []restore.Target{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	for want, lost := range map[string][]string{"b": {"a"}, "a": {"b"}, "c": {"a", "b"}} {
		if got := proverOf(plan, lost); got != want {
			t.Errorf("without %v, %s makes the proof; want %s", lost, got, want)
		}
	}
}
