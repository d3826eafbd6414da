package collect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestWrongServersAreAnObstacleWithoutAQuorum(t *testing.T) {
	needs.Linux(t, "the paths of a node")
	dir := filepath.Join(t.TempDir(), "manifests")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, flag := range map[string]string{"etcd": "listen-client-urls=https", "kube-apiserver": "etcd-servers=http"} {
		pod := `{kind: Pod, spec: {containers: [{command: [` + name + `, "--` + flag + `://127.0.0.1:2379"]}]}}`
		if err := os.WriteFile(filepath.Join(dir, name+".yaml"), []byte(pod), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, quorum := range []*bool{nil, new(false), new(true)} {
		f := &health.Observation{Kubeadm: true, Node: &nodecheck.State{Live: true}}
		f.Node.Manifest, f.Tally.HasQuorum = filepath.Join(dir, "etcd.yaml"), quorum
		found := obstacles(t.Context(), f, false)
		named := len(found) == 1 && strings.Contains(found[0].Fix, "correct etcd-servers in "+dir)
		if works := quorum != nil && *quorum; named == works {
			t.Errorf("with a quorum: %t; got %q", works, found)
		}
	}
}

func TestAnotherPrefixIsAnObstacleWithoutAQuorum(t *testing.T) {
	needs.Linux(t, "the paths of a node")
	sources := etcdtest.Start(t, 1, etcdtest.Options{}).Sources()
	for _, prefix := range []string{"/registry", "/tenant"} {
		etcdtest.Put(t, sources[0].Client.Raw(), prefix+"/namespaces/default", "stored")
	}
	o := Observer{Cluster: &connect.Cluster{Members: []*connect.Member{{Source: sources[0]}}}, Timeout: time.Minute}
	f := &health.Observation{Kubeadm: true, Overview: etcd.Observe(t.Context(), sources, time.Minute), Node: &nodecheck.State{Live: true}}
	f.Node.Manifest = filepath.Join(t.TempDir(), "manifests", "etcd.yaml")
	for _, works := range []bool{false, true} {
		for _, prefix := range []string{"/registry", "/tenant", "/typo"} {
			f.Members[0].Healthy, f.Node.APIServer = works, &nodecheck.APIServer{Prefix: prefix}
			if found := o.otherPrefix(t.Context(), f); (len(found) > 0) != (!works && prefix == "/typo") {
				t.Errorf("%s, with a quorum: %t; got %q", prefix, works, found)
			}
		}
	}
}
