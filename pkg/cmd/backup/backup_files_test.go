package backup

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
)

const (
	encryptingPod = `{"apiVersion": "v1", "kind": "Pod", "metadata": {"annotations": {"kubernetes.io/config.mirror": "1"}}, "spec": {
		"containers": [{"command": ["kube-apiserver", "--encryption-provider-config=/in/enc.yaml"], "volumeMounts": [{"name": "v", "mountPath": "/in"}]}],
		"volumes": [{"name": "v", "hostPath": {"path": "/opt/my keys"}}]}}`
	podWithTwoEtcds = `{"apiVersion": "v1", "kind": "Pod", "spec": {"containers": [{"args": ["--etcd-servers=https://a:2379,https://b:2379"]}]}}`
	plainTar        = "umask 077 && tar -czhf node-files.tgz '--exclude=*.log' --exclude=etc/kubernetes/tmp --exclude=etc/kubernetes/recover -C / etc/kubernetes"
)

func filesOptions() *Options {
	s, _, _ := clitest.NewSession(nil)
	o := &Options{Target: cli.NewTarget(s), Now: time.Now}
	o.Timeout = time.Minute
	return o
}

func TestFilesToSaveByEndpoints(t *testing.T) {
	t.Parallel()
	server, o, a := etcdtest.StartServer(t), filesOptions(), emptyArchive(t)
	c, err := connect.OpenOne(t.Context(), connect.Options{Endpoints: []*url.URL{{Scheme: "http", Host: server.Endpoints()[0]}}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const usual = plainTar + " var/lib/kubelet/kubeadm-flags.env"
	for _, step := range []struct {
		key, value string
		want       filesToSave
	}{
		{"/registry/namespaces/kube-system", "{}", filesToSave{}},
		{"/registry/configmaps/kube-system/kubeadm-config", "{}", filesToSave{Command: usual, Unchecked: true}},
		{systemPods + "kube-apiserver-node0", "k8s:enc:aescbc:v1:key1:x", filesToSave{Node: "node0", Command: usual, Unchecked: true}},
		{systemPods + "kube-apiserver-node0", podWithTwoEtcds, filesToSave{}},
		{systemPods + "etcd-node0", "{}", filesToSave{Node: "node0", Command: usual, Unchecked: true}},
		{systemPods + "kube-apiserver-node0", encryptingPod, filesToSave{Node: "node0", Command: usual + " 'opt/my keys/enc.yaml'"}},
	} {
		etcdtest.Put(t, server.Client, step.key, step.value)
		got := o.filesNotIn(t.Context(), c, a, "")
		if (got == nil) != (step.want == filesToSave{}) || got != nil && *got != step.want {
			t.Errorf("with %s: got %+v, want %+v", step.key, got, step.want)
		}
	}

	key, err := age.GenerateX25519Identity()
	if err == nil {
		_, _, err = (&nodefiles.Writer{Archive: a, Recipients: []age.Recipient{key.Recipient()}}).Put(t.Context(), &nodefiles.Set{Node: "node0", Time: time.Now()})
	}
	if got := o.filesNotIn(t.Context(), c, a, ""); got != nil || err != nil {
		t.Errorf("for an archive with node files: %+v, %v", got, err)
	}
	etcdtest.Put(t, server.Client, "/registry/minions/node0", `{"apiVersion": "v1", "kind": "Node", "metadata": {"annotations": {"cluster.x-k8s.io/cluster-name": "a"}}}`)
	if got := o.filesToSave(t.Context(), c, ""); got != nil {
		t.Errorf("for Cluster API: %+v", got)
	}
	etcdtest.Put(t, server.Client, "k3s/apiaddresses", "[]")
	want := filesToSave{token: true, Command: "umask 077 && tar -czhf node-files.tgz -C / var/lib/rancher/k3s/server/token etc/rancher/k3s"}
	if got := o.filesToSave(t.Context(), c, ""); got == nil || *got != want {
		t.Errorf("for k3s: got %+v, want %+v", got, want)
	}
}

func TestFilesToSaveByDistribution(t *testing.T) {
	for name, last := range map[string]string{"kubeadm": "kubeadm-flags.env", "capi": "", "rke2": "server/token etc/rancher/rke2", "kops": ""} {
		o := filesOptions()
		*o.Kube.APIServer = clitest.APIServer(t, name)[1]
		k, err := o.Find(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		got := o.filesToSave(t.Context(), &connect.Cluster{Cluster: k.Clusters[0], Kubernetes: k}, "")
		if want := last != ""; (got != nil) != want || want && (got.Unchecked || got.Node == "" || !strings.HasSuffix(got.Command, last)) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// On the node, the command names only files that exist, and none that is too large.
func TestFilesToSaveOnNode(t *testing.T) {
	o := filesOptions()
	o.NodeRoot = t.TempDir()
	for name, content := range map[string]string{
		"etc/kubernetes/manifests/kube-apiserver.yaml": encryptingPod, "opt/my keys/enc.yaml": "keys",
		"etc/kubernetes/old.db": strings.Repeat("x", nodefiles.Limit),
	} {
		name = filepath.Join(o.NodeRoot, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil || os.WriteFile(name, []byte(content), 0o600) != nil {
			t.Fatalf("write %s: %v", name, err)
		}
	}
	c := &connect.Cluster{Cluster: discover.Cluster{Name: "main", Distro: "kubeadm", Pods: []discover.Pod{{Node: "node0"}}}, Node: &discover.LocalCluster{}}
	want := strings.Replace(plainTar, " -C", " --exclude=etc/kubernetes/old.db -C", 1) + " 'opt/my keys/enc.yaml'"
	if got := o.filesToSave(t.Context(), c, ""); got == nil || got.Command != want {
		t.Errorf("got %+v, want %s", got, want)
	}
}
