package discover

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// withArgs gives a node the annotation of a k3s server with these flags.
func withArgs(node *corev1.Node, args ...string) *corev1.Node {
	text, _ := json.Marshal(append([]string{"server"}, args...))
	if node.Annotations == nil {
		node.Annotations = map[string]string{}
	}
	node.Annotations["k3s.io/node-args"] = string(text)
	return node
}

func nodeIn(objects []runtime.Object, name string) *corev1.Node {
	for _, object := range objects {
		if node, ok := object.(*corev1.Node); ok && node.Name == name {
			return node
		}
	}
	return nil
}

// withAddons is a client whose requests for other groups go to a server.
type withAddons struct {
	coreclient.CoreV1Interface
	rest rest.Interface
}

func (c withAddons) CoreV1() coreclient.CoreV1Interface { return c }

func (c withAddons) RESTClient() rest.Interface { return c.rest }

// addonClient returns a client that answers the request for Addons with a status, and one Addon below home.
func addonClient(t *testing.T, status int, home string, objects []runtime.Object) Client {
	t.Helper()
	server := apiserver.New()
	server.Answer("GET /apis/k3s.cattle.io/v1/namespaces/kube-system/addons", func(*http.Request) (string, error) {
		if status != http.StatusOK {
			return "", apiserver.Error(status, http.StatusText(status))
		}
		return fmt.Sprintf(`{"items":[{"spec":{"source":%q}}]}`, home+"/server/manifests/rolebindings.yaml"), nil
	})
	return withAddons{fake.NewClientset(objects...).CoreV1(), coreclient.NewForConfigOrDie(&rest.Config{Host: server.Start(t)}).RESTClient()}
}

func TestAnnotationsChooseNoPath(t *testing.T) {
	const usual, moved = "/var/lib/rancher/k3s", "/data/k3s"
	for name, test := range map[string]struct {
		claims [4]string
		status int
		addons string
		want   [4]string // the folder that is used on each node
	}{
		"all have moved":        {[4]string{moved, moved + "/", moved, moved}, 200, moved, [4]string{moved, moved, moved, moved}},
		"one has moved":         {[4]string{1: moved}, 200, moved, [4]string{usual, moved, usual, usual}},
		"one lies":              {[4]string{"/tmp/mine"}, 200, usual, [4]string{"", usual, usual, usual}},
		"all lie":               {[4]string{"/x", "/x", "/x", "/x"}, 200, usual, [4]string{usual, usual, usual, usual}},
		"a path that leads out": {[4]string{moved + "/../../etc", moved, moved, moved}, 200, moved, [4]string{"", moved, moved, moved}},
		"a relative path":       {[4]string{"k3s", "k3s", "k3s", "k3s"}, 200, "/k3s", [4]string{"/k3s", "/k3s", "/k3s", "/k3s"}},
		"no right for Addons":   {[4]string{moved, moved, moved, moved}, 403, "", [4]string{}},
		"no Addons, all agree":  {[4]string{moved, moved, moved, moved}, 404, "", [4]string{}},
		"no Addons, one lies":   {[4]string{"/tmp/mine"}, 404, "", [4]string{"", usual, usual, usual}},
		"no Addons, not clean":  {[4]string{"/a/../b", "/a/../b", "/a/../b", "/a/../b"}, 404, "", [4]string{}},
	} {
		t.Run(name, func(t *testing.T) {
			objects := readFixture(t, "k3s/cluster.yaml")
			for i, claim := range test.claims {
				if claim != "" {
					withArgs(nodeIn(objects, fmt.Sprint("node", i)), "--data-dir", claim)
				}
			}
			found, err := Find(t.Context(), addonClient(t, test.status, test.addons, objects), Options{})
			if err != nil {
				t.Fatal(err)
			}
			c := found.Clusters[0]
			for i, want := range test.want {
				var key, data string
				if files := c.ClientNodes[i].NodeFiles; files != nil {
					key = files.Key
				}
				if i < len(c.Pods) {
					data = c.Pods[i].DataDir
				}
				noted := slices.ContainsFunc(found.Notes, func(note string) bool { return strings.Contains(note, fmt.Sprint("node node", i)) })
				if strings.TrimSuffix(key, "/server/tls/etcd/client.key") != want || i < len(c.Pods) && strings.TrimSuffix(data, "/server/db/etcd") != want || noted != (want == "") {
					t.Errorf("node%d: key %q, data %q, want them below %q; notes %q", i, key, data, want, found.Notes)
				}
			}
		})
	}
}

func TestEtcdArgChoosesNoPath(t *testing.T) {
	objects := readFixture(t, "k3s/cluster.yaml")
	withArgs(nodeIn(objects, "node0"), "--etcd-arg", "data-dir=/etc", "--etcd-arg", "wal-dir=/root", "--etcd-arg", "trusted-ca-file=/etc/shadow")
	pod := mustFind(t, Options{}, objects...).Clusters[0].Pods[0]
	if pod.DataDir != "" || pod.LogDir != "" || pod.NodeFiles.CA != "/var/lib/rancher/k3s/server/tls/etcd/server-ca.crt" {
		t.Errorf("%+v", pod)
	}
}

func TestNodesChooseNoImage(t *testing.T) {
	coreDNS := func(mirror bool) *corev1.Pod {
		pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: "mine.example/rancher/mirrored-coredns-coredns:1.14.1"}}}}
		pod.Namespace, pod.Name, pod.Labels = "kube-system", "coredns", map[string]string{"k8s-app": "kube-dns"}
		if mirror {
			pod.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: ""}
		}
		return pod
	}
	for name, test := range map[string]struct {
		dns  *corev1.Pod
		want string
	}{
		"k3s uses the registry": {coreDNS(false), "mine.example/rancher/mirrored-pause:3.10"},
		"a kubelet says so":     {coreDNS(true), "docker.io/rancher/mirrored-library-busybox:1.37.0"},
	} {
		objects := readFixture(t, "k3s/cluster.yaml")
		node := withArgs(nodeIn(objects, "node0"), "--system-default-registry", "mine.example", "--pause-image", "mine.example/pause:1")
		node.Status.Images = []corev1.ContainerImage{{Names: []string{"mine.example/pause:1", "mine.example/rancher/mirrored-pause:3.10"}}}
		if got := mustFind(t, Options{}, append(objects, test.dns)...).Clusters[0].Pods[0].Image; got != test.want {
			t.Errorf("%s: image %s", name, got)
		}
	}
}

func TestWorkersChangeNothing(t *testing.T) {
	for _, dir := range []string{"k3s", "kubespray", "external"} {
		want := mustFind(t, Options{}, readFixture(t, dir+"/cluster.yaml")...)
		got := mustFind(t, Options{}, append(readFixture(t, dir+"/cluster.yaml"), readFixture(t, dir+"/other.yaml")...)...)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-without the worker +with it):\n%s", dir, diff)
		}
	}
}

func TestSettingsFromNodeArgs(t *testing.T) {
	for _, test := range []struct {
		args          []string
		setting, want string
	}{
		{nil, "election-timeout", "5000"},
		{[]string{"--etcd-arg", "election-timeout=1000", "--etcd-arg", "election-timeout=2000"}, "election-timeout", "2000"},
		{[]string{"--etcd-arg", "--quota-backend-bytes=5", "--cluster-init"}, "quota-backend-bytes", "5"},
		{[]string{"--cluster-init", "--etcd-arg", "--quota-backend-bytes", "6"}, "quota-backend-bytes", "6"},
		{[]string{"--etcd-expose-metrics", "true"}, "listen-metrics-urls", "http://127.0.0.1:2381,http://10.0.0.10:2381"},
		{[]string{"--service-cidr", "fd00::/112,10.43.0.0/16"}, "listen-metrics-urls", "http://[::1]:2381"},
	} {
		for _, dir := range []string{"k3s", "rke2"} {
			objects := readFixture(t, dir+"/cluster.yaml")
			withArgs(nodeIn(objects, "node0"), test.args...).Annotations["etcd.k3s.cattle.io/node-address"] = "10.0.0.10"
			if got := mustFind(t, Options{}, objects...).Clusters[0].Pods[0].Settings[test.setting].Value; got != test.want {
				t.Errorf("%s with %q: %s is %q", dir, test.args, test.setting, got)
			}
		}
	}
}

func TestMembersFromEtcdServers(t *testing.T) {
	for name, test := range map[string]struct {
		servers, overrides string
		want               []string
	}{
		"loopback":      {"https://127.0.0.1:2379", "", []string{"main https://127.0.0.1:2379 node0", "main https://127.0.0.1:2379 node1", "main https://127.0.0.1:2379 node2"}},
		"names":         {"https://node1.example:2379,http://etcd.example", "", []string{"main http://etcd.example:2379 ", "main https://node1.example:2379 node1"}},
		"load balancer": {"https://[fd00::9]:443", "", []string{"main https://[fd00::9]:443 "}},
		"two addresses": {"https://localhost:2379,https://10.0.0.10:2379", "", []string{"main https://10.0.0.10:2379 node0", "main https://localhost:2379 node1", "main https://localhost:2379 node2"}},
		"events":        {"https://10.0.0.10:2379", "/events#https://10.0.0.10:2383", []string{"main https://10.0.0.10:2379 node0", "events https://10.0.0.10:2383 node0"}},
	} {
		objects := readFixture(t, "external/cluster.yaml")
		setFlag(objects, "kube-apiserver", "etcd-servers", test.servers)
		setFlag(objects, "kube-apiserver", "etcd-servers-overrides", test.overrides)
		var got []string
		for _, c := range mustFind(t, Options{}, objects...).Clusters {
			for _, pod := range c.Pods {
				got = append(got, c.Name+" "+pod.ClientURLs[0]+" "+pod.Node)
			}
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}

// An application's etcd doesn't hide the control plane's, and is found alone in its namespace.
func TestEtcdOutsidePodsBesideOthers(t *testing.T) {
	objects := append(readFixture(t, "k3s/cluster.yaml"), podObjects(readFixture(t, "milvus/cluster.yaml"))...)
	for options, want := range map[Options]string{{All: true}: "k3s generic", {Namespace: "milvus"}: "generic", {Namespace: "kube-system"}: "k3s"} {
		var got []string
		for _, c := range mustFind(t, options, objects...).Clusters {
			got = append(got, c.Distro)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%+v: %q", options, got)
		}
	}
}

func TestK3sNeedsTheListOfNodes(t *testing.T) {
	client := fake.NewClientset(readFixture(t, "k3s/cluster.yaml")...)
	forbid(client, "list", "nodes", "")
	_, err := Find(t.Context(), client, Options{})
	if absent, ok := errors.AsType[*NotFoundError](err); !ok || !strings.HasSuffix(absent.Instead.String(), "can-i list nodes") {
		t.Errorf("error: %v", err)
	}
}

func TestRancherOwnsItsServers(t *testing.T) {
	for _, dir := range []string{"k3s", "rke2"} {
		objects := readFixture(t, dir+"/cluster.yaml")
		node := nodeIn(objects, mustFind(t, Options{}, objects...).Clusters[0].Pods[0].Node)
		node.Labels["rke.cattle.io/machine"] = "1"
		node.Annotations = map[string]string{"cluster.x-k8s.io/cluster-name": "shop", "cluster.x-k8s.io/cluster-namespace": "fleet"}
		if c := mustFind(t, Options{}, objects...).Clusters[0]; c.Distro != dir || c.Owner.Kind != "Rancher" || c.Owner.Cluster != "fleet/shop" {
			t.Errorf("%s: %s of %+v", dir, c.Distro, c.Owner)
		}
	}
}
