package check

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// The printed command raises the quota, whether or not the manifest has one.
func TestQuotaFix(t *testing.T) {
	needs.Linux(t, "GNU sed")
	const size = 3 << 30
	for _, flag := range []string{"", "    - --quota-backend-bytes=1000\n"} {
		host := node.StaticPods{Kubernetes: t.TempDir()}
		manifest := host.Config(node.Etcd)
		if err := os.Mkdir(filepath.Dir(manifest), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(manifest, []byte("kind: Pod\nspec:\n  containers:\n  - command:\n    - etcd\n    - --data-dir=/var/lib/etcd\n"+flag), 0o600); err != nil {
			t.Fatal(err)
		}
		found := Quota(host, size)
		if len(found) != 1 {
			t.Fatalf("with %q: %v", flag, found)
		}
		_, fix, _ := strings.Cut(found[0].Fix, ": ")
		if out, err := exec.CommandContext(t.Context(), "sh", "-c", fix).CombinedOutput(); err != nil || Quota(host, size) != nil {
			t.Errorf("%s: %v %s", fix, err, out)
		}
	}
}

// A member may advertise an address that only some clients use, with a check of their own.
func TestOneAddressIsEnough(t *testing.T) {
	pair := certs.NewAuthority("etcd").Issue(certs.Leaf{Names: []string{"node0"}})
	for urls, want := range map[string]int{"https://balancer:2379,https://node0:2379": 0, "https://node1:2379": 1} {
		host := node.StaticPods{Kubernetes: t.TempDir()}
		both := filepath.Join(host.Kubernetes, "server.pem")
		manifest := fmt.Sprintf("kind: Pod\nspec:\n  containers:\n  - command: [etcd, --cert-file=%s, --key-file=%[1]s, '--advertise-client-urls=%s']", both, urls)
		err := errors.Join(os.Mkdir(filepath.Dir(host.Config(node.Etcd)), 0o700), os.WriteFile(host.Config(node.Etcd), []byte(manifest), 0o600),
			os.WriteFile(both, slices.Concat(pair.CertPEM, pair.KeyPEM), 0o600))
		if found := (&Node{Kubernetes: host.Kubernetes}).PeerCertificates(); err != nil || len(found) != want {
			t.Errorf("%s: %v, %v", urls, found, err)
		}
	}
}

func TestLiveHolder(t *testing.T) {
	t.Parallel()
	members := etcdtest.Start(t, 1, etcdtest.Options{Plain: true, Configure: steady.Leader}).Sources()
	other := &lock.Lock{Members: members, Work: lock.Defrag, Timeout: 20 * time.Second}
	if err := other.Hold(t.Context()); err != nil {
		t.Fatal(err)
	}
	if found := liveHolder(t.Context(), members, time.Minute); len(found) != 1 || !strings.Contains(found[0].Problem, "defragmentation") {
		t.Errorf("while it is renewed: %v", found)
	}
	other.Leave()
	if found := liveHolder(t.Context(), members, time.Second); found != nil {
		t.Errorf("its holder was killed: %v", found)
	}
}
