package recover

import (
	"os"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Kubernetes' API servers often lose a race for an object. Counting those updates would let this node win against an
// archive that is newer.
func TestAFailedUpdateInTheLogIsNoWrite(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	member := c.Members[0]
	etcdtest.Put(t, c.Open(0).Raw(), "pod", "first")
	member.Stop()
	behind, err := os.ReadFile(database(member.Dir))
	if err != nil {
		t.Fatal(err)
	}
	member.Start()
	client := c.Open(0).Raw()
	for range 3 { // only the first finds the revision that it has read
		update := client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision("pod"), "=", 2)).Then(clientv3.OpPut("pod", "second"))
		if _, err := update.Commit(); err != nil {
			t.Fatal(err)
		}
	}
	etcdtest.Put(t, client, "last", "") // etcd logs that an entry is committed together with the next one
	member.Stop()
	put(t, member.Dir, map[string]string{"member/snap/db": string(behind)}) // as after a power cut
	data, err := snapshot.ReadDataDir(t.Context(), database(member.Dir))
	if err != nil {
		t.Fatal(err)
	}
	n := &Node{nodecheck.Node{DataDir: member.Dir}}
	if got := n.loggedWrites(t.Context(), data); got < 1 || got > 2 {
		t.Errorf("%d writes, want the one update, and perhaps the last put", got)
	}
}
