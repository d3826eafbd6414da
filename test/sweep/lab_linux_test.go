//go:build slow

package sweep

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
)

var (
	program = flag.String("program", "", "the `file` to test (default a new build)")
	inside  = flag.Bool("inside", false, "this process has the namespaces for one lab")
)

func TestMain(m *testing.M) {
	switch played, err := lab.StandIn(os.Args); {
	case !played:
		m.Run()
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1) //nolint:forbidigo // this is the main of a stand-in
	}
}

// Each situation runs in a process of its own, which has no route out. With -short, each request fails in only one way.
func TestSweepOfNodes(t *testing.T) {
	etcd, err := binaries.Ensure(t.Context(), t.Output(), binaries.Etcd37)
	must(t, err)
	self, err := os.Executable()
	must(t, err)
	if *program == "" {
		*program = filepath.Join(t.TempDir(), "kubectl-etcd")
		build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", *program, "../../cmd/kubectl-etcd")
		build.Stderr, build.Env = t.Output(), append(os.Environ(), "CGO_ENABLED=0")
		must(t, build.Run())
	}
	each(t, NodeSituations(), 6, func(in NodeSituation) string { return in.Name }, func(t *testing.T, in NodeSituation) {
		if *inside {
			startSite(t, in, self, etcd).sweep(t)
			return
		}
		chosen := strings.Split(flag.Lookup("test.run").Value.String(), "/")
		run := strings.ReplaceAll(t.Name(), "/", "/^") + "$/" + strings.Join(chosen[min(2, len(chosen)):], "/")
		c := exec.CommandContext(t.Context(), "sh", "-c", `"$@"; exit`, "sh", self, "-inside", "-program", *program, // the shell waits for orphans
			"-test.run="+run, "-test.timeout=1h", fmt.Sprint("-test.short=", testing.Short()), fmt.Sprint("-test.v=", testing.Verbose()))
		c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET}
		out, err := c.CombinedOutput()
		t.Logf("%s", out)
		must(t, err)
	})
}

func startSite(t *testing.T, in NodeSituation, self, etcd string) *site {
	product, err := os.ReadFile(*program)
	must(t, err)
	sum := sha256.Sum256(product)
	l, err := lab.New(lab.Programs{
		Self: self, Product: *program, Sum: sum[:],
		Tools: map[string]string{"etcdctl": etcd + "/etcdctl"}, Etcd: map[string]string{binaries.EtcdVersion: etcd + "/etcd"},
	}, cmp.Or(judge.Layout(in.Layout), judge.Kubeadm), binaries.EtcdVersion)
	must(t, err)
	var nodes []*lab.Node
	for i := range max(in.Members, 1) + 1 {
		n, err := l.NewMachine(i)
		must(t, err)
		t.Cleanup(func() { must(t, n.SwitchOff(context.Background())) })
		nodes = append(nodes, n)
	}
	s, members := &site{NodeSituation: in, first: nodes[0], runs: 20000}, nodes[:len(nodes)-1]
	var peers []string
	for _, n := range members {
		must(t, n.Furnish())
		peers, s.logins = append(peers, n.MemberName()+"="+n.PeerURL()), append(s.logins, "root@"+n.Name)
	}
	for _, n := range members {
		must(t, n.Configure(binaries.EtcdVersion, "--initial-cluster="+strings.Join(peers, ","), "--heartbeat-interval=500", "--election-timeout=5000"))
	}
	for _, n := range nodes {
		must(t, n.SwitchOn(t.Context()))
	}
	s.installGate(t)
	for _, name := range []string{"/ca.crt", "/client.crt", "/client.key"} {
		must(t, os.Link(lab.Laptop+name, lab.Shared+name))
	}
	must(t, s.script(t, "until etcdctl get /registry/leases/ --prefix --keys-only | grep -q node0; do sleep 1; done"))
	for key, object := range systemObjects(l, members) {
		must(t, errors.Join(os.WriteFile(lab.Shared+"/value", []byte(lab.Encode(object)), 0o600), s.script(t, "etcdctl put /registry/"+key+" <value")))
	}
	must(t, errors.Join(s.script(t, "etcdctl snapshot save old.db"), s.script(t, in.Given)))
	return s
}

// systemObjects returns what recover and tune --apply read of a new cluster, by key.
func systemObjects(l *lab.Lab, members []*lab.Node) map[string]runtime.Object {
	objects := map[string]runtime.Object{
		"clusterrolebindings/kubeadm:kubelet-bootstrap": &rbacv1.ClusterRoleBinding{ObjectMeta: lab.Meta("", "kubeadm:kubelet-bootstrap")},
		"namespaces/shop": &corev1.Namespace{ObjectMeta: lab.Meta("", "shop")},
	}
	add := func(name, key, text string) {
		objects["configmaps/kube-system/"+name] = &corev1.ConfigMap{ObjectMeta: lab.Meta("kube-system", name), Data: map[string]string{key: text}}
	}
	if add("kube-root-ca.crt", "ca.crt", l.Authority()); l.Layout == judge.K3s {
		return objects
	}
	add("kubelet-config", "kubelet", lab.KubeletConfig)
	add("kubeadm-config", "ClusterConfiguration", "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"+
		"controlPlaneEndpoint: 10.9.0.100:6443\netcd:\n  local:\n    dataDir: /var/lib/etcd\nkubernetesVersion: "+l.Kubernetes+"\n")
	for _, n := range members {
		node := lab.NodeObject(n.Name, n.Address)
		node.Labels[lab.ControlPlaneLabel], objects["minions/"+n.Name] = "", node
	}
	return objects
}
