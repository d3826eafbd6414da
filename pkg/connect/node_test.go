package connect

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/bbolt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

func TestRemoteURL(t *testing.T) {
	for _, test := range []struct {
		urls []string
		want string
	}{
		{[]string{"https://127.0.0.1:2379", "https://10.0.0.1:2379"}, "https://10.0.0.1:2379"},
		{[]string{"https://localhost:2379", "https://[::1]:2379", "https://etcd-1.example:2379"}, "https://etcd-1.example:2379"},
		{[]string{"https://127.0.0.1:2379"}, "https://127.0.0.1:2379"},
	} {
		if got := remoteURL(test.urls); got != test.want {
			t.Errorf("%v: %s", test.urls, got)
		}
	}
}

// Without a database, the other members are guessed from --initial-cluster and --etcd-servers.
func TestMembersFromTheManifest(t *testing.T) {
	n := nodeSearch{cluster: discover.LocalCluster{
		Cluster: discover.Cluster{Pods: []discover.Pod{{TLS: true, ClientPort: 4001}}},
		Peers:   []discover.Peer{{Name: "a", URLs: []string{"https://10.0.0.1:2380"}}, {Name: "b", URLs: []string{"https://[fd00::2]:2380"}}},
		Servers: []string{"https://10.0.0.1:4001", "https://10.0.0.3:4001"},
	}}
	members, origin := n.known()
	want := []etcd.Member{
		{Name: "a", PeerURLs: []string{"https://10.0.0.1:2380"}, ClientURLs: []string{"https://10.0.0.1:4001"}},
		{Name: "b", PeerURLs: []string{"https://[fd00::2]:2380"}, ClientURLs: []string{"https://[fd00::2]:4001"}},
		{Name: "10.0.0.3:4001", ClientURLs: []string{"https://10.0.0.3:4001"}},
	}
	if diff := cmp.Diff(want, members); diff != "" || !strings.Contains(origin, "--etcd-servers") {
		t.Errorf("from %s (-want +got):\n%s", origin, diff)
	}
}

// etcd 3.5.12 stores neither the name nor the client URLs of a member that joined later.
func TestNamelessMembersAreAsked(t *testing.T) {
	n := nodeSearch{data: &snapshot.DataDir{Members: []etcd.Member{{ID: 2, PeerURLs: []string{"https://10.0.0.2:2380"}}}}}
	n.cluster.Pods = []discover.Pod{{TLS: true, ClientPort: 2379}}
	members, _ := n.known()
	if diff := cmp.Diff([]string{"https://10.0.0.2:2379"}, members[0].ClientURLs); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// A fix sends the user to the machine of such a member, which its ID would not name.
func TestNamelessMembersAreCalledAfterTheirMachines(t *testing.T) {
	var n nodeSearch
	n.cluster.Peers = []discover.Peer{{Name: "b", URLs: []string{"https://10.0.0.2:2380"}}}
	for peer, want := range map[string]string{"https://10.0.0.2:2380": "b", "https://10.0.0.3:2380": "10.0.0.3", "https://10.0.0.3:2390": "10.0.0.3:2390"} {
		opened := &Cluster{Members: n.others([]etcd.Member{{ID: 2, PeerURLs: []string{peer}, ClientURLs: []string{"http://127.0.0.1:1"}}}, nil)}
		if err := opened.Close(); err != nil || opened.Members[0].Name != want {
			t.Errorf("%s is called %s, want %s (%v)", peer, opened.Members[0].Name, want, err)
		}
	}
}

// A wiped member that may not start leaves a database without buckets. There is nothing in it to warn about, or to keep.
func TestNoNoteAboutDataThatIsGone(t *testing.T) {
	var n nodeSearch
	n.cluster.Pods, n.cluster.DataDir = []discover.Pod{{}}, t.TempDir()
	n.cluster.Database = filepath.Join(n.cluster.DataDir, "db")
	db, err := bbolt.Open(n.cluster.Database, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if notes := n.readData(t.Context()); len(notes) > 0 || n.dataLeft() != "" {
		t.Errorf("notes %q and %q", notes, n.dataLeft())
	}
}

func TestNoNoteAboutADeletedDirectory(t *testing.T) {
	var n nodeSearch
	n.cluster.Distro, n.cluster.Pods, n.cluster.DataDir = "k3s", []discover.Pod{{}}, filepath.Join(t.TempDir(), "etcd")
	n.cluster.Database = filepath.Join(n.cluster.DataDir, "db")
	if notes := n.readData(t.Context()); len(notes) > 0 || n.dataLeft() != "" {
		t.Errorf("notes %q and %q", notes, n.dataLeft())
	}
}

func TestLoopbackNote(t *testing.T) {
	for _, test := range []struct {
		root, url string
		noted     bool
	}{
		{"/mnt", "https://127.0.0.1:2379", true},
		{"/mnt", "https://[::1]:2379", true},
		{"/mnt/", "https://localhost:2379", true},
		{"/mnt", "https://10.0.0.1:2379", false},
		{"/mnt", "https://etcd-1.example:2379", false},
		{"/", "https://127.0.0.1:2379", false},
		{"//", "https://127.0.0.1:2379", false},
	} {
		n := nodeSearch{root: test.root}
		n.cluster.URL = test.url
		notes := n.loopback()
		if noted := len(notes) == 1 && strings.Contains(notes[0], test.root); noted != test.noted {
			t.Errorf("%s on %s: %q", test.url, test.root, notes)
		}
	}
}
