package recover

import (
	"crypto/rand"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// TestPeers has a node query another one. Without the key that control plane nodes share it gets no answer.
func TestPeers(t *testing.T) {
	key := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: []byte("etcd's authority")})
	config := func(key []byte) string {
		dir := t.TempDir()
		put(t, dir, map[string]string{"pki/etcd/ca.key": string(key)})
		return filepath.Join(dir, "pki/etcd/ca.key")
	}
	shared, err := sharedConfig(config(key))
	if err != nil {
		t.Fatal(err)
	}
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := listener.Addr().(*net.TCPAddr).Port
	there := restore.Target{Name: "node1", PeerURLs: []string{"https://127.0.0.1:2380"}}
	snapshot := filepath.Join(t.TempDir(), "snapshot.db")
	put(t, filepath.Dir(snapshot), map[string]string{"snapshot.db": "the data"})
	var heard []State
	stop := newPeers(trust{shared: shared}, port).serve(listener, snapshot, func(s State) State {
		heard = append(heard, s)
		return State{Member: "node1", Phase: Stopped, Vote: Back}
	})
	defer func() {
		if err := stop(); err != nil {
			t.Error(err)
		}
	}()

	plan := &Plan{ID: "x", Members: []restore.Target{{Name: "node0"}, there}}
	got := newPeers(trust{shared: shared}, port).tellAll(t.Context(), State{Member: "node0", Plan: plan, Phase: Prepared})
	if len(got) != 1 || got[0].Member != "node1" || got[0].Phase != Stopped || got[0].Vote != Back {
		t.Errorf("node1 answers %+v", got)
	}
	if len(heard) != 1 || heard[0].Member != "node0" || heard[0].Plan.ID != "x" {
		t.Errorf("node1 heard %+v", heard)
	}
	copied := filepath.Join(t.TempDir(), "copy")
	if err := newPeers(trust{shared: shared}, port).fetch(t.Context(), there, copied); err != nil {
		t.Error(err)
	}
	if text, err := os.ReadFile(copied); string(text) != "the data" {
		t.Errorf("the snapshot is %q, %v", text, err)
	}

	stranger, err := sharedConfig(config(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: []byte(rand.Text())})))
	if err != nil {
		t.Fatal(err)
	}
	if s, err := newPeers(trust{shared: stranger}, port).tell(t.Context(), there, State{Member: "node0"}); err == nil || len(heard) != 1 {
		t.Errorf("a stranger got %+v", s)
	}
}
