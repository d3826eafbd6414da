package recover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node/nodetest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// testUnit is the unit of a node. The node's kubelet also does the work of systemd.
type testUnit struct {
	nodetest.Systemd
	pods     []string // that the unit runs instead of the kubelet
	runs     bool
	onlyEtcd bool // as k3s was told when it started
}

// wanted returns the manifest of each pod, or "" for one that a unit doesn't run at the moment.
func (n *testNode) wanted() map[string]string {
	manifests := map[string]string{}
	for _, pod := range allPods {
		manifests[pod] = node.StaticPods{Kubernetes: n.Kubernetes}.Config(node.Part(pod))
	}
	u := n.unit
	if u == nil {
		return manifests
	}
	wanted := u.Wanted() // once, because a start may come at any time
	if !u.runs && wanted {
		u.Runs(0) // from here on, a stop waits
		u.onlyEtcd = exists(n.Service.File + ".d/zz-kubectl-etcd.yaml")
	}
	u.runs = wanted
	for _, pod := range u.pods {
		if manifests[pod] = ""; u.runs && (pod == etcdPod || !u.onlyEtcd) {
			manifests[pod] = filepath.Join(u.Root, pod+".yaml")
		}
	}
	return manifests
}

// report tells systemctl whether the unit has a process.
func (n *testNode) report() {
	if n.unit != nil && !n.unit.runs {
		n.unit.Ended()
	}
}

// servicePlane is a plane whose nodes have a unit.
func servicePlane(t *testing.T, kind node.Kind, count int) *plane {
	t.Helper()
	var disks []string
	for range count {
		disks = append(disks, filepath.Join(t.TempDir(), "etc"))
	}
	p := newPlane(t, count, disks...)
	for i, n := range p.nodes {
		root := filepath.Dir(disks[i])
		u := &testUnit{Systemd: nodetest.NewSystemd(t, root), pods: []string{etcdPod}}
		service := node.Service{Distro: distro.Kubespray, Unit: "etcd.service", File: root + "/etc/etcd.env", DataDir: n.DataDir}
		put(t, root, map[string]string{"etc/kubernetes/pki/ca.key": files(t, n.Kubernetes)["pki/etcd/ca.key"]})
		if kind == node.K3s {
			u.pods, service = allPods, node.Service{Distro: distro.K3s, Unit: "k3s.service", File: root + "/etc/config.yaml", DataDir: root + "/server/db/etcd"}
			put(t, root+"/server", map[string]string{"tls/etcd/server-ca.key": files(t, n.Kubernetes)["pki/ca.key"], "cred/admin.kubeconfig": adminConfig, "token": "secret"})
			if err := errors.Join(os.Mkdir(root+"/server/db", 0o700), os.Symlink(n.DataDir, service.DataDir)); err != nil {
				t.Fatal(err)
			}
		}
		n.mu.Lock()
		for _, pod := range u.pods {
			if err := os.Rename(n.manifest(pod), filepath.Join(root, pod+".yaml")); err != nil {
				t.Error(err)
			}
		}
		n.Kind, n.Service, n.unit = kind, service, u
		n.wanted()
		n.mu.Unlock()
	}
	return p
}

func storedLease(holder string) string {
	lease, _ := (&coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{HolderIdentity: &holder}}).Marshal()
	message, _ := (&runtime.Unknown{Raw: lease}).Marshal()
	return protobufMagic + string(message)
}

// TestServices takes the nodes back to a snapshot, with one process killed while k3s runs only etcd, and undoes that.
func TestServices(t *testing.T) {
	t.Parallel()
	for _, kind := range []node.Kind{node.EtcdService, node.K3s} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			p, leader := servicePlane(t, kind, 2), leaderKeys+string(node.Scheduler)
			client := p.nodes[0].open()
			write(t, client, configMaps+"before", nodecheck.BootstrapKey("secret"))
			if _, err := client.Put(t.Context(), leader, storedLease("node0")); err != nil {
				t.Fatal(err)
			}
			snapshot := takeSnapshot(t, client)
			write(t, client, configMaps+"after")
			for _, part := range p.interrupt([]string{"starting etcd"}, Options{}, Options{Snapshot: snapshot}) {
				if err := part.wait(t); err != nil {
					t.Fatal(err)
				}
			}
			p.wantKeys(configMaps+"before", configMaps+"after")
			p.wantKeys(configMaps+"before", leader)

			// What the first API server has found shows whether it started after the correction.
			client = p.nodes[0].open()
			first, err := client.Get(t.Context(), "/first/", clientv3.WithFirstRev()...) // its node may finish before the other one has started
			if err != nil || first.Count != 2 {
				t.Fatalf("%v, %v", first, err)
			}
			then, err := client.Get(t.Context(), leader, clientv3.WithRev(first.Kvs[0].ModRevision))
			if err != nil || (then.Count == 1) != (kind == node.K3s) || then.Count == 1 && !strings.Contains(string(then.Kvs[0].Value), leaderName) {
				t.Errorf("the API server has found the scheduler's lease as %v, %v", then, err)
			}
			for _, n := range p.nodes {
				if j, err := ReadJournal(n.Kubernetes); err != nil || j.Node.Kind != kind || j.Node.Service.Unit != n.Service.Unit {
					t.Errorf("%s has the journal %+v, %v", n.Member, j, err)
				}
				if left, _ := filepath.Glob(n.unit.Root + "/etc/*.d"); left != nil || len(files(t, n.unit.Root+"/etc/systemd")) > 0 {
					t.Errorf("%s is still held", n.Member)
				}
			}
			p.recover(Options{Back: true}, Options{Back: true})
			p.wantKeys(configMaps+"after", configMaps+"none")
		})
	}
}

// A server of k3s takes part although its folder db was deleted, with its name and its settings.
func TestK3sWithoutItsData(t *testing.T) {
	t.Parallel()
	needs.Linux(t, "the paths of a node")
	root := t.TempDir()
	systemd := nodetest.NewSystemd(t, root)
	put(t, root, map[string]string{
		"etc/hostname": "node0", "var/lib/rancher/k3s/server/token": "secret", "etc/systemd/system/k3s.service": "[Service]\nExecStart=/usr/local/bin/k3s server\n",
		"etc/rancher/k3s/config.yaml": "cluster-init: true\nnode-ip: 10.0.0.1\nhttps-listen-port: 8443\nkube-apiserver-arg: [etcd-prefix=/own]\n",
	})
	find := func() (*Node, error) {
		n, err := nodecheck.ReadNode(root)
		if err != nil {
			return nil, err
		}
		return &Node{*n}, nil
	}
	n, err := find()
	if err != nil {
		t.Fatal(err)
	}
	got := []string{distro.NodeOfMember(n.Member), n.Host, n.Health, n.APIServer, string(n.prefix())}
	if want := []string{"node0", "10.0.0.1", "http://127.0.0.1:2381/health", "127.0.0.1:8443", "/own/"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if err := n.CheckFree(1); err != nil {
		t.Error(err)
	}
	systemd.Set("load", "not-found")
	if _, err := find(); !errors.Is(err, ErrRefused) || !errors.As(err, new(*node.ByHandError)) {
		t.Errorf("without the unit: %v", err)
	}
	if err := os.Remove(root + "/usr/bin/systemctl"); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Now stop k3s", "rc-service k3s stop"} {
		_, err := find()
		byHand, ok := errors.AsType[*node.ByHandError](err)
		if !ok {
			t.Fatal(err)
		}
		if steps := fmt.Sprint(byHand.System.RestoreSteps(distro.Restore{})); !strings.Contains(steps, want) || strings.Contains(steps, "systemctl") {
			t.Errorf("want %q: %s", want, steps)
		}
		put(t, root, map[string]string{"etc/init.d/k3s": "#!/sbin/openrc-run"})
	}
}
