package planning

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func TestExamineNode(t *testing.T) {
	n := &recover.Node{Host: "127.0.0.1", DataDir: t.TempDir(), Kubernetes: t.TempDir()}
	pki := filepath.Join(n.Kubernetes, "pki", "etcd")
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err := errors.Join(err, os.MkdirAll(pki, 0o700), os.WriteFile(filepath.Join(pki, "ca.key"), []byte("-----BEGIN KEY-----\na2V5\n-----END KEY-----\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	examine := func(o recover.Options) error {
		return ExamineNode(t.Context(), n, Request{Options: o, DryRun: true}, recover.Uncertain())
	}
	if err := examine(recover.Options{}); err != nil {
		t.Error(err)
	}
	if err := examine(recover.Options{Survivor: true}); !errors.Is(err, recover.ErrRefused) || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a survivor without data: %v", err)
	}
	err = examine(recover.Options{Port: listener.Addr().(*net.TCPAddr).Port})
	if found, ok := errors.AsType[*recover.ObstacleError](err); !ok || found.Obstacles[0].Kind != recover.BusyPort {
		t.Errorf("a port in use: %v", err)
	}
}

func TestProver(t *testing.T) {
	plan := &recover.Plan{From: "b", Members: []restore.Target{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	for want, lost := range map[string][]string{"b": {"a"}, "a": {"b"}, "c": {"a", "b"}} {
		if got := Prover(plan, lost); got != want {
			t.Errorf("without %v, %s makes the proof; want %s", lost, got, want)
		}
	}
}
