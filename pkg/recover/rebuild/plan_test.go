package rebuild

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// world is an old cluster and a new machine.
type world struct {
	files    map[string]string
	cluster  FitCluster
	machine  Survey
	request  Request
	size     int64
	deleting []string
}

const (
	etcdYAML = "/etc/kubernetes/manifests/etcd.yaml"
	apiYAML  = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	encYAML  = "/etc/kubernetes/enc/enc.yaml"
)

func pod(name, more string, flags ...string) string {
	return "apiVersion: v1\nkind: Pod\nmetadata:\n  name: " + name + "\nspec:\n  containers:\n  - command:\n    - " +
		strings.Join(append([]string{name}, flags...), "\n    - ") + "\n    image: registry.k8s.io/" + name + ":v1.37.2\n    name: " + name + "\n" + more
}

func oldNode(name, address string, labels ...string) corev1.Node {
	n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{}}}
	n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: address}}
	for _, label := range labels {
		n.Labels[label] = ""
	}
	return n
}

func addressesOf(prefixes ...string) (all []Address) {
	for _, text := range prefixes {
		text, isDefault := strings.CutSuffix(text, " default")
		all = append(all, Address{Prefix: netip.MustParsePrefix(text), Interface: "eth0", Default: isDefault})
	}
	return all
}

// newWorld has an old node whose name and address are also parts of other words.
func newWorld() *world {
	const controlPlane = "node-role.kubernetes.io/control-plane"
	w := &world{
		files: map[string]string{
			etcdYAML: pod("etcd", "", "--name=etcd", "--data-dir=/var/lib/etcd", "--initial-advertise-peer-urls=https://10.0.0.1:2380",
				"--initial-cluster=etcd=https://10.0.0.1:2380,master=https://10.0.0.10:2380", "--listen-peer-urls=https://10.0.0.1:2380",
				"--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379", "--listen-metrics-urls=http://127.0.0.1:2381"),
			apiYAML: pod("kube-apiserver", "    livenessProbe: {httpGet: {host: 10.0.0.1, port: 6443}}\n", "--advertise-address=10.0.0.1",
				"--etcd-servers=https://127.0.0.1:2379", "--service-account-issuer=https://10.0.0.1:6443", "--encryption-provider-config="+encYAML),
			"/etc/kubernetes/manifests/kube-controller-manager.yaml": "# by hand\n" + pod("kube-controller-manager", "", "--bind-address=127.0.0.1"),
			"/etc/kubernetes/manifests/kube-scheduler.yaml":          pod("kube-scheduler", "", "--bind-address=0.0.0.0"),
			encYAML:   "a secret key",
			flagsFile: `KUBELET_KUBEADM_ARGS="--container-runtime-endpoint=unix:///old.sock --hostname-override=etcd --node-ip=10.0.0.1 --max-pods 50"`,
		},
		cluster: FitCluster{
			Version: "v1.37.2", Endpoint: "10.0.0.100:6443", CertificatesDir: "/etc/kubernetes/pki",
			Configuration: "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nfuture: 12345678\n",
			Kubelet:       "kind: KubeletConfiguration\nresolvConf: " + resolvedFile + "\n",
			Nodes:         []corev1.Node{oldNode("etcd", "10.0.0.1", controlPlane), oldNode("master", "10.0.0.10", controlPlane), oldNode("worker", "10.0.0.20")},
		},
		machine: Survey{Hostname: "New", Addresses: addressesOf("10.0.0.2/24"), Kubeadm: "v1.37.0", Kubelet: "Kubernetes v1.37.2", Sockets: []string{"unix:///run/crio/crio.sock"}},
	}
	for _, name := range slices.Concat(sharedKeys("/etc/kubernetes/pki"), madeAnew("/etc/kubernetes/pki")) {
		w.files[name] = "old " + name
	}
	return w
}

func (w *world) replace(file, old, with string) {
	w.files[file] = strings.ReplaceAll(w.files[file], old, with)
}

func (w *world) addFlag(file, flag string) {
	w.replace(file, "\n    image:", "\n    - "+flag+"\n    image:")
}

func (w *world) plan() (*Plan, error) {
	set := &nodefiles.Set{}
	for _, name := range slices.Sorted(maps.Keys(w.files)) {
		set.Files = append(set.Files, nodefiles.File{Path: name, Mode: 0o777, Data: []byte(w.files[name])})
	}
	return newPlan(w.machine, &Backup{Fit: &Fit{Files: set, Chosen: &FilesOrigin{}, Cluster: &w.cluster}, Size: w.size, Deleting: w.deleting}, w.request)
}

func (w *world) mustPlan(t *testing.T) *Plan {
	t.Helper()
	p, err := w.plan()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// all returns what a plan says and writes, but for the files' contents.
func all(p *Plan) string {
	shown, _ := json.Marshal(p)
	needs, _ := json.Marshal(map[string][]string{"required": p.order.Required, "folders": p.order.Folders})
	return string(shown) + string(needs) + p.order.Config + strings.Join(slices.Collect(maps.Values(p.order.Manifests)), "")
}

func TestPlan(t *testing.T) {
	for name, test := range map[string]struct {
		change     func(*world)
		has, lacks []string
	}{
		"only the node's own settings change": {
			func(*world) {},
			[]string{
				`"node":"new","address":"10.0.0.2"`, `"oldNodes":["etcd","master"]`, "    - etcd\n    - --name=new\n", "--data-dir=/var/lib/etcd\n",
				"--initial-cluster=new=https://10.0.0.2:2380\n", "--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.2:2379\n", "host: 10.0.0.2\n",
				"--advertise-address=10.0.0.2\n", "--service-account-issuer=https://10.0.0.1:6443\n", "image: registry.k8s.io/etcd:v1.37.2", "# by hand\n",
				"--bind-address=0.0.0.0\n", `"kubeletFlags":["--node-ip=10.0.0.2","--max-pods=50"]`, "criSocket: unix:///run/crio/crio.sock", "taints: []",
				"future: 12345678", `"joinFiles":["` + encYAML + `"],"encryptsByHand":true`, `"endpoint":{"address":"10.0.0.100:6443","configured":true}`,
			},
			[]string{"old.sock", "resolvConf", "warnings", "admin.conf", "apiserver.key", "certSANs"},
		},
		"the old name and address": {
			func(w *world) {
				w.machine.Hostname, w.machine.Addresses = "master", addressesOf("192.168.0.5/24 default", "10.0.0.10/24")
			},
			[]string{`"address":"10.0.0.10"`, `"replaces":true`, `"oldNodes":["etcd"]`, "--initial-cluster=master=https://10.0.0.10:2380\n"}, nil,
		},
		"a worker that was reset": {
			func(w *world) { w.machine.Hostname, w.machine.Addresses = "worker", addressesOf("10.0.0.20/24") }, []string{`"replaces":true`}, nil,
		},
		"a name that looks like a number": {func(w *world) { w.request.Name = "1e3" }, []string{`name: "1e3"`}, nil},
		"the endpoint's address is not the node's": {
			func(w *world) {
				w.machine.Addresses = addressesOf("172.17.0.1/16 default", "10.0.0.100/24", "10.0.0.2/24")
			}, []string{`"address":"10.0.0.2"`}, nil,
		},
		"another network": {
			func(w *world) {
				w.machine.Addresses = addressesOf("172.17.0.1/16", "fd00::2/64 default", "192.168.0.5/24 default")
			}, []string{`"address":"192.168.0.5"`}, nil,
		},
		"IPv6": {
			func(w *world) {
				for _, file := range []string{etcdYAML, apiYAML, flagsFile} {
					w.replace(file, "//10.0.0.1:", "//[fd00::1]:")
					w.replace(file, "host: 10.0.0.1,", `host: "fd00::1",`)
					w.replace(file, "=10.0.0.1", "=fd00::1")
				}
				w.machine.Addresses, w.cluster.Endpoint = addressesOf("10.0.0.2/24 default", "fd00::10/64"), ""
			},
			[]string{"--initial-cluster=new=https://[fd00::10]:2380\n", "--advertise-address=fd00::10\n", "host: fd00::10\n", "--node-ip=fd00::10", `"address":"[fd00::1]:6443"`}, nil,
		},
		"no endpoint": {
			func(w *world) { w.cluster.Endpoint = "" },
			[]string{`"endpoint":{"address":"10.0.0.1:6443","configured":false,"oldAddress":"10.0.0.1"}`, "certSANs:\n  - 10.0.0.1\n"}, nil,
		},
		"an old node as the endpoint": {func(w *world) { w.cluster.Endpoint = "10.0.0.10" }, []string{`"address":"10.0.0.10:6443","configured":true,"oldAddress":"10.0.0.10"`}, nil},
		"all members in --etcd-servers": {
			func(w *world) {
				w.replace(apiYAML, "https://127.0.0.1:2379", "https://10.0.0.1:2379,https://master:2379")
			}, []string{"--etcd-servers=https://10.0.0.2:2379\n"}, nil,
		},
		"flags in two words, and --force-new-cluster": {
			func(w *world) { w.replace(etcdYAML, "--name=etcd", "--force-new-cluster\n    - --name\n    - etcd") }, []string{"--name=new\n"}, []string{"force-new"},
		},
		"a proxy": {
			func(w *world) { w.files[apiYAML] += "    env: [{name: NO_PROXY, value: 'localhost,10.0.0.1'}]\n" }, []string{"value: localhost,10.0.0.1,10.0.0.2\n"}, nil,
		},
		"a wrong clock":                   {func(w *world) { w.machine.ahead = time.Hour }, []string{"clock differs from this computer's by 1h"}, nil},
		"not the default route's address": {func(w *world) { delete(w.files, flagsFile) }, []string{`"kubeletFlags":["--node-ip=10.0.0.2"]`}, nil},
		"names that only begin like the system's": {
			func(w *world) {
				w.addFlag(apiYAML, "--a=/etc/cloud.conf --b=/etc/k8s/conf.d/b.yaml")
				w.files["/etc/cloud.conf"], w.files["/etc/k8s/conf.d/b.yaml"] = "", ""
			},
			[]string{`"files":["/etc/cloud.conf","/etc/k8s/conf.d/b.yaml"`}, nil,
		},
		"a full etcd": {func(w *world) { w.size = 2 << 30 }, []string{"    - --quota-backend-bytes=4294967296\n", "fills etcd's quota"}, nil},
		"an etcd for Events": {
			func(w *world) {
				w.addFlag(apiYAML, "--etcd-servers-overrides=/events#https://127.0.0.1:2382,/pods#https://elsewhere:2379")
			},
			[]string{"--etcd-servers-overrides=/pods#https://elsewhere:2379\n", "etcd for events is not rebuilt"}, nil,
		},
		"taints": {
			func(w *world) {
				w.cluster.Nodes[0].Spec.Taints = []corev1.Taint{{Key: "node.kubernetes.io/unreachable"}, {Key: "node-role.kubernetes.io/control-plane"}}
			},
			[]string{"key: node-role.kubernetes.io/control-plane"}, []string{"unreachable"},
		},
		"kubeadm's v1beta3": {
			func(w *world) { w.cluster.Configuration = "apiVersion: kubeadm.k8s.io/v1beta3\n" }, []string{"kubeletExtraArgs:\n    max-pods: \"50\"\n"}, nil,
		},
		"a kubelet's flag that a shell would run": {
			func(w *world) { w.replace(flagsFile, "--max-pods 50", "--node-labels=$(id)") }, []string{`"kubeletFlags":["--node-ip=10.0.0.2"]`, "not plain text"}, nil,
		},
		"the runtime of the old node": {
			func(w *world) {
				w.machine.Sockets = []string{"unix:///run/containerd/containerd.sock", "unix:///var/run/cri-dockerd.sock"}
				w.cluster.Nodes[0].Status.NodeInfo.ContainerRuntimeVersion = "docker://27"
			},
			[]string{"criSocket: unix:///var/run/cri-dockerd.sock"}, nil,
		},
		"other static pods": {
			func(w *world) {
				w.files["/etc/kubernetes/manifests/haproxy.yaml"] = pod("haproxy", "  volumes: [{name: c, hostPath: {path: /etc/haproxy/haproxy.cfg}}]\n")
				w.files["/etc/haproxy/haproxy.cfg"], w.files[etcdYAML+".bak"], w.files["/etc/kubernetes/etcd.yaml"] = "", w.files[etcdYAML], w.files[etcdYAML]
			},
			[]string{`"staticPods":["haproxy.yaml"]`, `"/etc/kubernetes/review/etc/haproxy/haproxy.cfg","/etc/kubernetes/review/haproxy.yaml"`},
			[]string{`"/etc/haproxy`, "etcd.yaml"},
		},
		"files elsewhere": {
			func(w *world) {
				w.addFlag(apiYAML, "--admission-control-config-file=/in/admission.yaml")
				w.files[apiYAML] += "    volumeMounts: [{name: a, mountPath: /in}]\n  volumes: [{name: a, hostPath: {path: /srv/k8s}}, {name: l, hostPath: {path: /var/log/audit, type: Directory}}]\n"
				w.files["/srv/k8s/admission.yaml"], w.files["/srv/k8s/hook.conf"], w.files["/srv/k8s/other"] = "kubeConfigFile: /in/hook.conf\n", "", ""
			},
			[]string{`"/srv/k8s/admission.yaml","/srv/k8s/hook.conf"],"leftOut":["/srv/k8s/other"]`, `"folders":["/var/log/audit"]`}, nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			test.change(w)
			got := all(w.mustPlan(t))
			for _, text := range slices.Concat(test.has, test.lacks) {
				if want := slices.Contains(test.has, text); strings.Contains(got, text) != want {
					t.Errorf("%q: want %v", text, want)
				}
			}
			if t.Failed() {
				t.Log(got)
			}
		})
	}
}

// Without a controlPlaneEndpoint, workers go on using the first node's address after a rebuild. cluster-info may also be stale.
func TestEndpointAfterEarlierRebuild(t *testing.T) {
	serving := certs.NewAuthority("ca").Issue(certs.Leaf{Names: []string{"10.0.0.1", "10.0.0.7"}})
	for published, want := range map[string]string{"10.0.0.7": "10.0.0.7", "10.0.0.8": "10.0.0.1"} {
		w := newWorld()
		w.files["/etc/kubernetes/pki/apiserver.crt"], w.cluster.Endpoint = string(serving.CertPEM), ""
		w.cluster.ClusterInfo = "kind: Config\napiVersion: v1\nclusters: [{name: '', cluster: {server: 'https://" + published + ":6443'}}]\n"
		if got := w.mustPlan(t).Endpoint; got != (Endpoint{Address: want + ":6443", OldAddress: want}) {
			t.Errorf("%s: %+v", published, got)
		}
	}
}

// Whatever a manifest names, nothing is written where it would let somebody log in, or be run.
func TestSystemPlacesAreNeverWritten(t *testing.T) {
	for _, path := range []string{
		"/root/.ssh/authorized_keys", "/home/a/.bashrc", "/etc/cron.d/x", "/etc/crontab", "/etc/sudoers.d/x", "/etc/ssh/sshd_config", "/etc/ld.so.preload",
		"/etc/systemd/system/x.service", "/etc/profile.d/x.sh", "/usr/local/bin/kubeadm", "/var/spool/cron/root", "/etc/passwd", "/var/lib/kubectl-etcd/job/job",
		"/var/lib/etcd/member/snap/db",
	} {
		w := newWorld()
		w.files[path] = "x"
		w.addFlag(apiYAML, "--audit-policy-file="+path)
		if p := w.mustPlan(t); slices.Contains(p.Files, path) || !slices.Contains(p.order.Required, path) {
			t.Errorf("%s: it writes %q, and requires %q", path, p.Files, p.order.Required)
		}
	}
}

func TestRefusals(t *testing.T) {
	for says, test := range map[string]struct {
		change func(*world)
		choose Choice
	}{
		"kubeadm is not installed":    {change: func(w *world) { w.machine.NoKubeadm = "kubeadm is not installed" }},
		"version v1.36.9 of kubeadm":  {change: func(w *world) { w.machine.Kubeadm = "v1.36.9" }},
		"has the kubelet v1.38.0":     {change: func(w *world) { w.machine.Kubelet = "Kubernetes v1.38.0" }},
		"same IP family":              {change: func(w *world) { w.machine.Addresses = addressesOf("fd00::2/64") }},
		"leaves its folder":           {change: func(w *world) { w.files["/etc/kubernetes/../cron.d/x"] = "" }},
		"--config-file":               {change: func(w *world) { w.addFlag(etcdYAML, "--config-file=/etc/etcd.yaml") }},
		"no plain --name":             {change: func(w *world) { w.replace(etcdYAML, "--name=etcd", "--debug") }},
		"belongs to the system":       {change: func(w *world) { w.replace(etcdYAML, "/var/lib/etcd", "/etc/cron.d") }},
		"certificates in /root/.ssh":  {change: func(w *world) { w.cluster.CertificatesDir = "/root/.ssh" }},
		"keeps pods in another etcd":  {change: func(w *world) { w.addFlag(apiYAML, "--etcd-servers-overrides=/pods#https://10.0.0.10:2382") }},
		"can't be the name of a node": {func(w *world) { w.request.Name = "a; b" }, ChooseName},
		"a worker named worker":       {func(w *world) { w.machine.Hostname = "worker" }, ChooseName},
		"is not among the machine's":  {func(w *world) { w.request.Address = "10.0.0.20" }, ChooseAddress},
		"it is not clear at which":    {func(w *world) { w.machine.Addresses = addressesOf("172.17.0.1/16", "192.168.0.5/24") }, ChooseAddress},
		"several container runtimes":  {func(w *world) { w.machine.Sockets = []string{"unix:///a", "unix:///b"} }, ChooseSocket},
		"is not the path of a socket": {func(w *world) { w.request.Socket = "/a$(b)" }, ChooseSocket},
	} {
		w := newWorld()
		test.change(w)
		_, err := w.plan()
		r, ok := errors.AsType[*Refusal](err)
		if !ok || !errors.Is(err, recover.ErrRefused) || !strings.Contains(r.Problem, says) || r.Choose != test.choose || (r.Next == "") == (r.Choose == 0) {
			t.Errorf("%s: %#v", says, err)
		}
	}
}

func TestOnlyRootReadsEncryptionKeys(t *testing.T) {
	files := newWorld().mustPlan(t).order.Files
	if f := files[slices.IndexFunc(files, func(f file) bool { return f.Path == encYAML })]; f.Mode != 0o600 {
		t.Errorf("the mode is %v", f.Mode)
	}
}

// Until the user has agreed, the machine gets no key, and its record never has one.
func TestCheckSendsNoKey(t *testing.T) {
	o := newWorld().mustPlan(t).order.withoutContents()
	if slices.ContainsFunc(append(o.Files, o.Record.Authority), func(f file) bool { return f.Data != nil }) || o.Manifests[node.APIServer] != "" {
		t.Errorf("%+v", o)
	}
}

// What the plan has only warned of must not stop the rebuild once the machine is prepared.
func TestJobLeavesKeysToThePlan(t *testing.T) {
	var r Request
	r.Overruled = []nodecheck.ObstacleKind{nodecheck.LostKind}
	if got := r.job().Overruled; !slices.Equal(got, []nodecheck.ObstacleKind{nodecheck.LostKind, nodecheck.CAKind}) {
		t.Errorf("it overrules %q", got)
	}
}

func TestContinues(t *testing.T) {
	const backup = "archive a at 0"
	p := &Plan{Backup: digest([]byte(backup)), Node: "new", Address: "fd00::2"}
	for _, test := range []struct {
		request Request
		want    bool
	}{
		{Request{backup: backup}, true},
		{Request{backup: backup, Name: "new", Address: "fd00:0::2"}, true},
		{Request{backup: "archive a at 7"}, false},
		{Request{backup: backup, Name: "other"}, false},
		{Request{backup: backup, Address: "fd00::3"}, false},
	} {
		if p.continues(test.request) != test.want {
			t.Errorf("%+v: want %v", test.request, test.want)
		}
	}
}

func TestVirtualEndpoint(t *testing.T) {
	kubeVIP := func(mode, variable string) string {
		return pod("vip", "    env: [{name: "+mode+", value: 'true'}, {name: "+variable+", value: 10.0.0.100}]\n")
	}
	for manifest, holds := range map[string]bool{
		kubeVIP("vip_arp", "address"): true, kubeVIP("vip_arp", "vip_address"): true, pod("vip", "", "--use-file=/etc/keepalived/k.conf"): true,
		kubeVIP("bgp_enable", "address"): false, pod("client", "", "--server=10.0.0.100"): false,
	} {
		for endpoint, same := range map[string]bool{"10.0.0.100:6443": true, "api.test": true, "10.0.0.101:6443": false} {
			w := newWorld()
			w.cluster.Endpoint, w.files[manifestsDir+"/vip.yaml"] = endpoint, manifest
			w.files["/etc/keepalived/k.conf"] = "virtual_ipaddress {\n  # 10.0.0.101\n  10.0.0.100/24 dev eth0\n}\n"
			if got := w.mustPlan(t).Endpoint; (got.Virtual == "10.0.0.100" && got.HeldBy == "vip.yaml") != (holds && same) {
				t.Errorf("%+v with %s", got, manifest)
			}
		}
	}
}

func TestAnEndpointThatDoesNotResolve(t *testing.T) {
	p := Plan{Address: "10.0.0.2", Endpoint: Endpoint{Address: "api:6443"}}
	for _, err := range []error{nil, errors.New("no such host")} {
		got := warningsOfName(t.Context(), p, func(context.Context, string) ([]string, error) { return nil, err })
		if strings.Contains(strings.Join(warning.Strings(got), ""), `"10.0.0.2 api" into /etc/hosts`) != (err != nil) {
			t.Errorf("%v: %q", err, got)
		}
	}
}

func TestKubeletsExtraArguments(t *testing.T) {
	for _, file := range nodefiles.KubeletExtras() {
		for _, quote := range []string{"", `"`, "'"} {
			w := newWorld()
			w.replace(flagsFile, "--max-pods", "--node-labels=a=1 --max-pods")
			w.files[file] = "KUBELET_EXTRA_ARGS=" + quote + "--cloud-provider=external \\\n --node-ip=10.0.0.1 --max-pods=9 --node-labels=b=2" + quote +
				"\n#KUBELET_EXTRA_ARGS=--v=9\n"
			const want = "--node-ip=10.0.0.2 --node-labels=a=1,b=2 --max-pods=9 --cloud-provider=external"
			if p := w.mustPlan(t); strings.Join(p.KubeletFlags, " ") != want || !p.KnowsExtraArgs() || strings.Contains(all(p), file) {
				t.Errorf("%s: %s", w.files[file], all(p))
			}
		}
	}
}
