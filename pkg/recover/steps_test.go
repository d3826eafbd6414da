package recover

import (
	"net"
	"os"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// A node makes the snapshot that it has fetched its database, and gets the same data as the node that keeps it.
func TestPrepareUsesUpItsCopy(t *testing.T) {
	t.Parallel()
	server, authority := etcdtest.StartServer(t), certs.NewAuthority("etcd")
	server.Put(t, namespaceKeys+"default", "{}")
	file, err := snapshot.Open(t.Context(), server.Save(t))
	if err != nil {
		t.Fatal(err)
	}
	first := &run{Node: newDisk(t, authority, "node0", "127.0.0.1").node(), journal: &Journal{}}
	data, _ := os.ReadFile(file.Path)
	put(t, first.DataDir, map[string]string{"recover/snapshot.db": string(data)})
	trust, err := first.trust()
	if err != nil {
		t.Fatal(err)
	}
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	second := &run{Node: newDisk(t, authority, "node1", "127.0.0.2").node(), journal: &Journal{}, peers: newPeers(trust, listener.Addr().(*net.TCPAddr).Port)}
	defer second.peers.serve(listener, first.snapshotPath(), nil)() //nolint:errcheck // the test is over
	plan := &Plan{ID: "id", From: "node0", SHA256: file.SHA256, Members: []restore.Target{{Name: "node0", PeerURLs: first.PeerURLs}, {Name: "node1", PeerURLs: second.PeerURLs}}}
	want, err := first.prepare(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		var got string
		if err := within(t.Context(), startTime, func() (err error) { got, err = second.prepare(t.Context(), plan); return err }); err != nil || got != want {
			t.Fatalf("got %q, want %q: %v", got, want, err)
		}
		// Its copy is gone. A process that is killed leaves it like this.
		if err := os.Link(database(second.fresh()), second.snapshotPath()); err != nil {
			t.Fatal(err)
		}
	}
}
