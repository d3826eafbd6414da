package recover

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// disk is the disk of a node as kubeadm writes it, with the certificates in a folder of its own.
type disk struct {
	t         *testing.T
	root, pki string
	authority *certs.Authority
	flags     map[string][]string // by pod
}

func newDisk(t *testing.T, authority *certs.Authority, name, host string) *disk {
	t.Helper()
	needs.Linux(t, "the paths of a node")
	d := &disk{t: t, root: t.TempDir(), pki: t.TempDir(), authority: authority}
	d.flags = map[string][]string{
		etcdPod: {
			"--name=" + name, "--data-dir=/var/lib/etcd", "--initial-advertise-peer-urls=https://" + host + ":2380",
			"--listen-client-urls=https://127.0.0.1:2379", "--listen-metrics-urls=http://127.0.0.1:2381",
			"--trusted-ca-file=/certs/etcd/ca.crt", "--cert-file=/certs/etcd/server.crt", "--key-file=/certs/etcd/server.key",
			"--peer-trusted-ca-file=/certs/etcd/ca.crt", "--peer-cert-file=/certs/etcd/peer.crt", "--peer-key-file=/certs/etcd/peer.key",
		},
		apiServerPod:      {"--advertise-address=" + host, "--etcd-certfile=/certs/client.crt", "--etcd-keyfile=/certs/client.key"},
		controllerPods[0]: {"--root-ca-file=/certs/ca.crt"},
	}
	ca := string(authority.CertPEM)
	put(t, d.pki, map[string]string{"ca.crt": ca, "etcd/ca.crt": ca, "etcd/ca.key": string(pem.EncodeToMemory(&pem.Block{Type: "KEY", Bytes: []byte(ca)}))})
	for _, file := range []string{"etcd/server", "etcd/peer", "client"} {
		d.issue(file, certs.Leaf{Names: []string{host}})
	}
	return d
}

func (d *disk) issue(file string, leaf certs.Leaf) {
	pair := d.authority.Issue(leaf)
	put(d.t, d.pki, map[string]string{file + ".crt": string(pair.CertPEM), file + ".key": string(pair.KeyPEM)})
}

func (d *disk) remove(file string) {
	if err := os.Remove(filepath.Join(d.pki, file)); err != nil {
		d.t.Fatal(err)
	}
}

// set replaces a flag of a pod. A flag that ends with = is removed.
func (d *disk) set(pod, flag string) {
	name, _, _ := strings.Cut(flag, "=")
	d.flags[pod] = slices.DeleteFunc(d.flags[pod], func(f string) bool { return strings.HasPrefix(f, name+"=") })
	if !strings.HasSuffix(flag, "=") {
		d.flags[pod] = append(d.flags[pod], flag)
	}
}

func (d *disk) write(file, name string) {
	text, err := yaml.Marshal(corev1.Pod{
		TypeMeta: metav1.TypeMeta{Kind: "Pod"}, ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "kube-system"},
		Spec: corev1.PodSpec{
			Containers: []corev1.Container{{
				Name: name, Command: append([]string{name}, d.flags[name]...),
				VolumeMounts: []corev1.VolumeMount{{Name: "pki", MountPath: "/certs"}, {Name: "data", MountPath: "/var/lib/etcd"}},
			}},
			Volumes: []corev1.Volume{
				{Name: "pki", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: d.pki}}},
				{Name: "data", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/var/lib/etcd"}}},
			},
		},
	})
	if err != nil {
		d.t.Fatal(err)
	}
	put(d.t, d.root, map[string]string{"etc/kubernetes/manifests/" + file: string(text)})
}

func (d *disk) find() (*Node, error) {
	for _, name := range allPods {
		d.write(name+".yaml", name)
	}
	n, err := nodecheck.ReadNode(d.root)
	if err != nil {
		return nil, err
	}
	return &Node{*n}, nil
}

func (d *disk) node() *Node {
	d.t.Helper()
	n, err := d.find()
	if err != nil {
		d.t.Fatal(err)
	}
	return n
}

func TestLayouts(t *testing.T) {
	authority := certs.NewAuthority("etcd")
	for listens, want := range map[string]string{
		"http://127.0.0.1:2381": "http://127.0.0.1:2381", "http://0.0.0.0:2381": "http://127.0.0.1:2381", "http://[::1]:2381": "http://[::1]:2381",
		"http://10.0.0.1:2381": "http://10.0.0.1:2381", "https://10.0.0.1:2382,http://10.0.0.1:2381": "http://10.0.0.1:2381",
		"https://10.0.0.1:2382": "https://10.0.0.1:2382", "": "https://127.0.0.1:2379",
	} {
		d := newDisk(t, authority, "node0", "10.0.0.1")
		d.set(etcdPod, "--listen-metrics-urls="+listens)
		if got := d.node().Health; got != want+"/health" {
			t.Errorf("with metrics on %q, the health URL is %s", listens, got)
		}
	}
	d := newDisk(t, authority, "node0", "10.0.0.1")
	n := d.node()
	if got, want := []string{n.APIServer, n.EtcdCA(), n.KubernetesCA()},
		[]string{"10.0.0.1:6443", d.pki + "/etcd/ca.crt", d.pki + "/ca.crt"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	d.set(apiServerPod, "--bind-address=10.0.1.1")
	d.set(apiServerPod, "--secure-port=8443")
	if got := d.node().APIServer; got != "10.0.1.1:8443" {
		t.Errorf("the API server is at %s", got)
	}
	d.set(etcdPod, "--name=")
	if _, err := d.find(); !errors.Is(err, nodecheck.ErrUnsupported) || !strings.HasSuffix(err.Error(), "lacks --name") {
		t.Errorf("without a name: %v", err)
	}
	d.write("etcd-backup.yaml", etcdPod) // it sorts before etcd.yaml
	if _, err := d.find(); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "etcd-backup.yaml is a second manifest") {
		t.Errorf("with a copy: %v", err)
	}
}

func TestAPIServerWithAnotherCA(t *testing.T) {
	d, pair := newDisk(t, certs.NewAuthority("kubernetes"), "node0", "127.0.0.1"), certs.NewAuthority("company").Issue(certs.Leaf{Names: []string{"kubernetes"}})
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair.TLS()}}
	server.StartTLS()
	defer server.Close()
	d.set(apiServerPod, fmt.Sprint("--secure-port=", server.Listener.Addr().(*net.TCPAddr).Port))
	if d.node().AskAPIServer(t.Context()) == nil {
		t.Error("an unknown certificate was accepted")
	}
	put(t, d.pki, map[string]string{"apiserver.crt": string(pair.CertPEM)})
	d.set(apiServerPod, "--tls-cert-file=/certs/apiserver.crt")
	if err := within(t.Context(), startTime, func() error { return d.node().AskAPIServer(t.Context()) }); err != nil {
		t.Error(err)
	}
}

func TestObstacles(t *testing.T) {
	authority := certs.NewAuthority("etcd")
	encryption := func(text string) func(*disk) {
		return func(d *disk) {
			put(t, d.pki, map[string]string{"keys.yaml": text})
			d.set(apiServerPod, "--encryption-provider-config=/certs/keys.yaml")
		}
	}
	for name, test := range map[string]struct {
		change func(*disk)
		kind   nodecheck.ObstacleKind
		says   string // in the problem or the fix
	}{
		"none":                 {change: func(*disk) {}},
		"an external CA":       {change: func(d *disk) { d.remove("etcd/ca.key") }},
		"not forced":           {change: func(d *disk) { d.set(etcdPod, "--force-new-cluster=false") }},
		"the older kind":       {change: encryption(strings.Replace(registrytest.EncryptionConfig, "EncryptionConfiguration", "EncryptionConfig", 1))},
		"forced":               {func(d *disk) { d.set(etcdPod, "--force-new-cluster") }, nodecheck.ForcedKind, "delete that setting from"},
		"an expired peer":      {func(d *disk) { d.issue("etcd/peer", certs.Expired("peer")) }, nodecheck.CertificateKind, "kubeadm certs renew all --cert-dir /"},
		"an expired client":    {func(d *disk) { d.issue("client", certs.Expired("client")) }, nodecheck.CertificateKind, "client.crt (20"},
		"expired, no CA's key": {func(d *disk) { d.issue("client", certs.Expired("client")); d.remove("etcd/ca.key") }, nodecheck.CertificateKind, "external CA"},
		"an expired scheduler": {func(d *disk) {
			pair := authority.Issue(certs.Expired("scheduler"))
			put(t, d.pki, map[string]string{"scheduler.conf": fmt.Sprintf(
				"{current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}], clusters: [{name: c, cluster: {server: 'https://127.0.0.1:1'}}], "+
					"users: [{name: u, user: {client-certificate-data: %s, client-key-data: %s}}]}",
				base64.StdEncoding.EncodeToString(pair.CertPEM), base64.StdEncoding.EncodeToString(pair.KeyPEM))})
			d.set(controllerPods[1], "--kubeconfig=/certs/scheduler.conf")
		}, nodecheck.CertificateKind, "scheduler.conf (20"},
		"a missing key": {func(d *disk) { d.remove("etcd/server.key") }, nodecheck.CertificateKind, "server.key"},
		"no key for tokens": {func(d *disk) { d.set(apiServerPod, "--service-account-signing-key-file=/certs/sa.key") }, nodecheck.CertificateKind,
			"sa.key is missing"},
		"an empty key for tokens": {func(d *disk) {
			put(t, d.pki, map[string]string{"sa.key": ""})
			d.set(apiServerPod, "--service-account-signing-key-file=/certs/sa.key")
		}, nodecheck.CertificateKind, "sa.key: the file is empty"},
		"a damaged CA beside a good one": {func(d *disk) {
			put(t, d.pki, map[string]string{"clients.crt": string(authority.CertPEM) + "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"})
			d.set(apiServerPod, "--client-ca-file=/certs/clients.crt")
		}, nodecheck.CertificateKind, "clients.crt"},
		"no CA of Kubernetes": {func(d *disk) { d.remove("ca.crt") }, nodecheck.CertificateKind, "ca.crt is missing"},
		"a wrong clock": {func(d *disk) {
			d.issue("etcd/server", certs.Leaf{NotBefore: time.Now().Add(time.Hour), NotAfter: time.Now().Add(2 * time.Hour)})
		}, nodecheck.CertificateKind, "clock"},
		"nothing to prove itself": {func(d *disk) { d.remove("etcd/ca.key"); d.set(etcdPod, "--peer-cert-file=") }, nodecheck.CertificateKind, "--peer-cert-file"},
		"an address that is gone": {func(d *disk) { d.set(etcdPod, "--listen-peer-urls=https://192.0.2.7:2380") }, nodecheck.AddressKind, "192.0.2.7, which this node doesn't have"},
		"all addresses":           {change: func(d *disk) { d.set(etcdPod, "--listen-peer-urls=https://0.0.0.0:2380") }},
		"data beside the volume":  {func(d *disk) { d.set(etcdPod, "--data-dir=/var/lib/etcd-from-backup") }, nodecheck.VolumeKind, "not on a hostPath volume"},
		"data below the volume":   {change: func(d *disk) { d.set(etcdPod, "--data-dir=/var/lib/etcd/restored/") }},
		"another node's certificate": {func(d *disk) {
			d.issue("etcd/server", certs.Leaf{Names: []string{"192.0.2.7"}})
			d.set(apiServerPod, "--etcd-servers=https://127.0.0.1:2379")
		}, nodecheck.CertificateKind, "server.crt is not for the address 127.0.0.1"},
		"a client of another CA": {func(d *disk) {
			d.authority = certs.NewAuthority("other")
			d.issue("client", certs.Leaf{})
		}, nodecheck.CertificateKind, "kubeadm init phase certs apiserver-etcd-client"},
		"a peer certificate that no peer sees": {change: func(d *disk) { d.issue("etcd/peer", certs.Leaf{Names: []string{"192.0.2.7"}}) }},
		"an unknown config":                    {encryption("kind: Other"), nodecheck.EncryptionKind, "keys.yaml"},
	} {
		d := newDisk(t, authority, "node0", "127.0.0.1")
		test.change(d)
		found := slices.DeleteFunc(d.node().Obstacles(), func(o nodecheck.Obstacle) bool { return o.Kind == nodecheck.KubeletKind }) // that is about this machine
		if test.kind == "" && len(found) > 0 || test.kind != "" && (len(found) != 1 || found[0].Kind != test.kind || !strings.Contains(found[0].Problem+found[0].Fix, test.says)) {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

func TestObstacleError(t *testing.T) {
	err := &nodecheck.ObstacleError{Obstacles: []nodecheck.Obstacle{{Member: "b", Problem: "p", Fix: "f"}, {Member: "a", Problem: "p", Fix: "f"},
		{Member: "a", Problem: "p", Fix: "f"}, {Member: "c", Problem: "q", Fix: "f"}}}
	if !errors.Is(err, ErrRefused) || err.Error() != "nothing was changed: a, b: p\nc: q" || !slices.Equal(err.Fixes(), []string{"on a, b, c, f"}) {
		t.Errorf("%v; %q", err, err.Fixes())
	}
}

// meet lets the first count nodes meet, and returns their obstacles.
func meet(t *testing.T, disks []*disk, count int, limit time.Duration) (found []string) {
	t.Helper()
	var members []restore.Target
	port := freePort(t)
	for _, d := range disks {
		members = append(members, restore.Target{Name: d.node().Member, PeerURLs: []string{fmt.Sprintf("https://%s:%d", d.node().Host, freePort(t))}})
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	var (
		mu      sync.Mutex
		meeting sync.WaitGroup
	)
	for _, d := range disks[:count] {
		n := d.node()
		meeting.Go(func() {
			obstacles := n.Meet(ctx, members, port)
			mu.Lock()
			defer mu.Unlock()
			for _, o := range obstacles {
				found = append(found, o.Member+" "+string(o.Kind))
			}
		})
	}
	meeting.Wait()
	slices.Sort(found)
	return found
}

func TestMeet(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	authority := certs.NewAuthority("etcd")
	var disks []*disk
	for i := range 3 {
		disks = append(disks, newDisk(t, authority, fmt.Sprint("node", i), fmt.Sprint("127.0.9.", i+2)))
	}
	for i := range len(disks) + 1 {
		if found := meet(t, disks, 3, time.Minute); found != nil {
			t.Errorf("%d nodes lack the key of the CA: %q", i, found)
		}
		if i < len(disks) {
			disks[i].remove("etcd/ca.key")
		}
	}
	if found := meet(t, disks[:2], 1, time.Second); !slices.Equal(found, []string{"node1 port"}) {
		t.Errorf("node1 doesn't listen: %q", found)
	}
	disks[2].issue("etcd/peer", certs.Leaf{Names: []string{"127.0.9.3"}})
	if found := meet(t, []*disk{disks[2], disks[1]}, 1, time.Second); !slices.Contains(found, "node2 certificate") {
		t.Errorf("node2 has the certificate of node1: %q", found)
	}
	stranger := newDisk(t, certs.NewAuthority("other"), "node1", "127.0.9.3")
	if found := meet(t, []*disk{disks[0], stranger}, 2, 5*time.Second); !slices.Equal(found, []string{"node0 certificate", "node1 certificate"}) {
		t.Errorf("node1 has another CA: %q", found)
	}
}

// The nodes don't end their tests at the same moment.
func TestRejectedIsNotClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		next := errors.New("bad certificate")
		p := &peers{client: &http.Client{Transport: &http.Transport{DialTLSContext: func(context.Context, string, string) (_ net.Conn, err error) {
			err, next = next, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
			return nil, err
		}}}}
		ctx, cancel := context.WithTimeout(t.Context(), 5*meetEvery/2)
		defer cancel()
		if found := p.reach(ctx, restore.Target{PeerURLs: []string{"https://127.0.0.1:2380"}},
			State{}); len(found) != 1 || found[0].Kind != nodecheck.CertificateKind {
			t.Errorf("got %+v", found)
		}
	})
}

func TestCheckSurvivor(t *testing.T) {
	t.Parallel()
	const secret = "/registry/secrets/default/password"
	server, n := etcdtest.StartServer(t), newDisk(t, certs.NewAuthority("etcd"), "node0", "127.0.0.1").node()
	n.DataDir, n.Health = server.Etcd.Config().Dir, ""
	check := func(key, value string, o Options) error {
		server.Put(t, key, value)
		server.Etcd.Server.Backend().ForceCommit()
		return n.checkSurvivor(t.Context(), o)
	}
	if err := check(secret, "{}", Options{}); err != nil {
		t.Error(err)
	}
	small := newDisk(t, certs.NewAuthority("etcd"), "node0", "127.0.0.1")
	small.set(etcdPod, "--quota-backend-bytes=1000")
	full := small.node()
	full.DataDir, full.Health = n.DataDir, ""
	if found, ok := errors.AsType[*nodecheck.ObstacleError](full.checkSurvivor(t.Context(), Options{})); !ok || found.Obstacles[0].Kind != nodecheck.QuotaKind {
		t.Errorf("over the quota: %v", found)
	}
	full.DataDir = t.TempDir()
	if err := full.checkSurvivor(t.Context(), Options{}); !errors.Is(err, nodecheck.ErrNoData) {
		t.Errorf("without data: %v", err)
	}
	const managed = `{"kind":"Node","apiVersion":"v1","metadata":{"name":"node0","annotations":{"cluster.x-k8s.io/cluster-name":"prod"}}}`
	if err := check(nodeKeys+"node0", managed, Options{}); !errors.As(err, new(*node.ManagedError)) {
		t.Errorf("a node of Cluster API: %v", err)
	}
	err := check(secret, string(registrytest.Encrypted(t, secret, []byte("{}"))), Options{OverrideOwner: true})
	if found, ok := errors.AsType[*nodecheck.ObstacleError](err); !ok || found.Obstacles[0].Kind != nodecheck.MissingKeyKind {
		t.Errorf("without the key: %v", err)
	}
}

func TestMeetOnAPortInUse(t *testing.T) {
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	n := newDisk(t, certs.NewAuthority("etcd"), "node0", "127.0.0.1").node()
	if found := n.Meet(t.Context(), nil, listener.Addr().(*net.TCPAddr).Port); len(found) != 1 || found[0].Kind != nodecheck.BusyPortKind {
		t.Errorf("got %+v", found)
	}
}

// A caller that trusts the node, but has a certificate from another CA, gets no snapshot.
func TestStrangerGetsNoSnapshot(t *testing.T) {
	own, err := newDisk(t, certs.NewAuthority("etcd"), "node0", "127.0.0.1").node().trust()
	if err != nil {
		t.Fatal(err)
	}
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dir, port := t.TempDir(), listener.Addr().(*net.TCPAddr).Port
	put(t, dir, map[string]string{"snapshot.db": "the data"})
	stop := newPeers(own, port).serve(listener, filepath.Join(dir, "snapshot.db"), nil)
	defer stop() //nolint:errcheck // the test is over
	foreign := certs.NewAuthority("other").Issue(certs.Leaf{}).TLS()
	for name, certificates := range map[string][]tls.Certificate{"member": own.member.Certificates, "stranger": {foreign}, "anonymous": nil} {
		caller := trust{member: &tls.Config{RootCAs: own.member.RootCAs, Certificates: certificates}}
		err := newPeers(caller, port).fetch(t.Context(), restore.Target{PeerURLs: []string{"https://127.0.0.1:2380"}}, filepath.Join(dir, name))
		if (err == nil) != (name == "member") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Another node learns from a small sample whether it could read the data, and what a restore would lose.
func TestNeedsAndLoss(t *testing.T) {
	t.Parallel()
	const secret = "/registry/secrets/default/password"
	server := etcdtest.StartServer(t)
	server.Put(t, secret, string(registrytest.Encrypted(t, secret, []byte("{}"))))
	for _, key := range []string{"configmaps/a/same", "configmaps/a/changed", "configmaps/a/gone", "minions/node7", "services/specs/z/gone"} {
		server.Put(t, "/registry/"+key, "{}")
	}
	then := server.Save(t)
	for _, key := range []string{"configmaps/a/changed", "configmaps/a/new", "configmaps/a/newer", "pods/kube-system/kubectl-etcd-recover-x"} {
		server.Put(t, "/registry/"+key, "{}")
	}
	for _, key := range []string{"configmaps/a/gone", "minions/node7", "services/specs/z/gone"} {
		server.Delete(t, "/registry/"+key)
	}
	now, err := os.ReadFile(server.Save(t))
	if err != nil {
		t.Fatal(err)
	}
	d := newDisk(t, certs.NewAuthority("etcd"), "node0", "10.0.0.1")
	n := d.node()
	put(t, n.DataDir, map[string]string{"member/snap/db": string(now)})

	loss, err := n.Loss(t.Context(), then)
	if err != nil {
		t.Fatal(err)
	}
	want := []restore.LossCount{{Resource: "configmaps", Created: 2, Changed: 1, Deleted: 1}, {Resource: "nodes", Deleted: 1}, {Resource: "services", Deleted: 1}}
	if diff := cmp.Diff(want, loss.Resources); diff != "" || len(loss.Outside) != 1 {
		t.Errorf("outside: %+v; resources (-want +got):\n%s", loss.Outside, diff)
	}

	needs, err := n.needsOf(t.Context(), then)
	if found := n.Lacks(needs); err != nil || len(found) != 1 || found[0].Kind != nodecheck.MissingKeyKind {
		t.Errorf("without keys: %+v, %v", found, err)
	}
	d.set(apiServerPod, "--encryption-provider-config=/certs/keys.yaml")
	for _, config := range []string{registrytest.EncryptionConfig, "kind: NotUnderstood"} {
		if put(t, d.pki, map[string]string{"keys.yaml": config}); d.node().Lacks(needs) != nil {
			t.Errorf("with %.20q: %+v", config, d.node().Lacks(needs))
		}
	}
	if found := n.Lacks(Needs{Size: 1 << 60}); len(found) != 1 || found[0].Kind != nodecheck.SpaceKind {
		t.Errorf("too large: %+v", found)
	}
}
