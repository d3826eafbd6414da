package connect

import (
	"fmt"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestAnotherClusterHidesNoMember(t *testing.T) {
	t.Parallel()
	servers := etcdtest.Start(t, 2, etcdtest.Options{})
	const home = "/var/lib/rancher/k3s/server/"
	c := openDisk(t, servers, Files{home + "tls/etcd/server-ca.crt", home + "tls/etcd/client.crt", home + "tls/etcd/client.key"}, map[string]string{
		home + "db/etcd/config": fmt.Sprintf("name: a\nlisten-client-urls: %s\n", servers.Members[0].ClientURL),
	})
	search := nodeSearch{cluster: *c.Node, timeout: time.Minute}
	wiped := []etcd.Member{{Name: "c", PeerURLs: []string{"https://192.0.2.3:2380"}}}
	if got := search.withOwn(t.Context(), c.Members[0], wiped); len(got) != 3 {
		t.Errorf("got %v, want c, a and b", got)
	}
	servers.Members[0].Stop()
	if got := search.withOwn(t.Context(), c.Members[0], wiped); len(got) != 1 {
		t.Errorf("got %v, want the only list that there is", got)
	}
}

// Wiped members list the survivor as one that never started, because it refuses their new cluster.
func TestAMemberThatNeverStartedMayRunInAnotherCluster(t *testing.T) {
	t.Parallel()
	servers := etcdtest.Start(t, 2, etcdtest.Options{})
	const home = "/var/lib/rancher/k3s/server/"
	c := openDisk(t, servers, Files{home + "tls/etcd/server-ca.crt", home + "tls/etcd/client.crt", home + "tls/etcd/client.key"}, map[string]string{
		home + "db/etcd/config": fmt.Sprintf("name: a\nlisten-client-urls: %s\n", servers.Members[0].ClientURL),
	})
	search := nodeSearch{cluster: *c.Node, options: servers.ClientOptions(), timeout: time.Minute}
	peers := []string{"https://127.0.0.2:2380"}
	listed := []etcd.Member{{Name: "a", ClientURLs: []string{servers.Members[0].ClientURL}}, {Name: "survivor", PeerURLs: peers}}
	stored := []etcd.Member{{Name: "survivor", PeerURLs: peers, ClientURLs: []string{servers.Members[1].ClientURL}}}
	if got := search.strays(t.Context(), listed, stored); len(got) != 1 || got[0].ClientURLs[0] != servers.Members[1].ClientURL {
		t.Errorf("got %v, want the second server", got)
	}
}
