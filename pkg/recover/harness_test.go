package recover

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// TestMain is also what runs on the nodes of a plane: the test's own program, under other names.
func TestMain(m *testing.M) {
	roles := map[string]func([]string) error{
		etcdPod: runEtcd, apiServerPod: runAPIServer, "recover": runRecover,
		controllerPods[0]: runNothing, controllerPods[1]: runNothing,
	}
	role := roles[os.Args[0]]
	if role == nil {
		os.Exit(m.Run())
	}
	go func() { // it ends with the test
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	if err := role(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func dial(endpoint string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
}

func runNothing([]string) error { select {} }

func testParse(args []string, names ...string) map[string]*string {
	flags, values := flag.NewFlagSet("", flag.ExitOnError), map[string]*string{}
	for _, name := range names {
		values[name] = flags.String(name, "", "")
	}
	_ = flags.Parse(args)
	return values
}

func runEtcd(args []string) error {
	v := testParse(args, "name", "data-dir", "client", "peer", "metrics", "cluster", "wal-dir", "quota-backend-bytes", "exit")
	if *v["exit"] != "" {
		time.Sleep(time.Second / 2)
		return errors.New(*v["exit"])
	}
	config := embed.NewConfig()
	config.Name, config.Dir, config.InitialCluster = *v["name"], *v["data-dir"], *v["cluster"]
	config.WalDir = *v["wal-dir"]
	one := func(text string) []url.URL {
		u, _ := url.Parse(text)
		return []url.URL{*u}
	}
	config.ListenClientUrls, config.AdvertiseClientUrls = one(*v["client"]), one(*v["client"])
	config.ListenPeerUrls, config.AdvertisePeerUrls = one(*v["peer"]), one(*v["peer"])
	config.ListenMetricsUrls = one(*v["metrics"])
	config.LogLevel, config.UnsafeNoFsync, config.TickMs, config.ElectionMs = "error", true, 50, 500
	server, err := etcdtest.Embed(config)
	if err != nil {
		return err
	}
	return <-server.Err()
}

// runAPIServer fakes as much of an API server as a recovery needs. It records the first state that it sees, and renews
// a lease for its kubelet.
func runAPIServer(args []string) error {
	v := testParse(args, "etcd", "listen", "cert", "key", "node", "encryption-provider-config")
	client, err := dial(*v["etcd"])
	if err != nil {
		return err
	}
	if poison, err := client.Get(context.Background(), "/poison"); err != nil || poison.Count > 0 {
		time.Sleep(2 * time.Second) // a real kubelet pauses between starts
		return fmt.Errorf("it can't start on this data: %w", err)
	}
	ready := func(ctx context.Context) error {
		_, err := client.Put(ctx, leaseKeys+*v["node"], time.Now().String())
		return err
	}
	// A real one has read the pods before it is ready. A request fails while the leader changes.
	for notePods(client, *v["node"]) != nil {
		time.Sleep(100 * time.Millisecond)
	}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := ready(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprint(w, "{}") // no node has pods
	})
	server := &http.Server{Addr: *v["listen"], Handler: handler, ReadHeaderTimeout: time.Second}
	return server.ListenAndServeTLS(*v["cert"], *v["key"])
}

// notePods stores which pods a node's API server has found.
func notePods(client *clientv3.Client, node string) error {
	pods, err := client.Get(context.Background(), podKeys, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return err
	}
	var names []string
	for _, kv := range pods.Kvs {
		names = append(names, strings.TrimPrefix(string(kv.Key), podKeys))
	}
	_, err = client.Put(context.Background(), "/first/"+node, strings.Join(names, ","))
	return err
}

// part is what a node's process is started with.
type part struct {
	Options
	Client string
	Haste  haste

	Kind    node.Kind
	Service node.Service
}

// haste has the [limits] that a test would otherwise wait out. The others stay long, for a busy machine.
type haste struct{ Etcd, APIServer, Start, Patience time.Duration }

const (
	// soon is a limit for what never happens in a test.
	soon = time.Second
	// ample is a time to give up after that no machine is too slow for.
	ample = 3 * time.Minute
)

// shorten never sets a limit where the options have none.
func (h haste) shorten(l limits) limits {
	least := func(limit, short time.Duration) time.Duration { return min(limit, cmp.Or(short, limit)) }
	return limits{etcd: least(l.etcd, h.Etcd), apiServer: least(l.apiServer, h.APIServer), start: least(l.start, h.Start), patience: least(l.patience, h.Patience)}
}

// hurry shortens the limits of the processes that start from now on.
func (p *plane) hurry(h haste) {
	for _, n := range p.nodes {
		n.haste = h
	}
}

func runRecover(args []string) error {
	var p part
	if err := json.Unmarshal([]byte(args[0]), &p); err != nil {
		return err
	}
	p.Node.Kind, p.Node.Service = p.Kind, p.Service
	p.Notice = func(text command.Text) { log.Print(text) }
	p.Etcd = func(context.Context) (*clientv3.Client, func() error, error) {
		client, err := dial(p.Client)
		if err != nil {
			return nil, nil, err
		}
		return client, client.Close, nil
	}
	return runWith(context.Background(), p.Options, p.Haste.shorten(limitsOf(p.Options)))
}

// plane is a control plane of real processes on this machine. Its kubelets know only how to start and stop.
type plane struct {
	t     *testing.T
	port  int
	nodes []*testNode
}

type testNode struct {
	*Node
	t      *testing.T
	client string
	port   int
	haste  haste

	mu   sync.Mutex
	pods map[string]*process
	unit *testUnit // nil with only static pods
}

type process struct {
	cmd   *exec.Cmd
	said  output
	ended chan struct{}
	err   error
}

// output is a process's output, which can be read while it runs.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func testLaunch(args ...string) (*process, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	p := &process{cmd: &exec.Cmd{Path: program, Args: args}, ended: make(chan struct{})}
	p.cmd.Stderr = &p.said
	if _, err := p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		p.err = p.cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.ended
}

// freePort returns a port that no other running test has, and that it has not returned to this one before.
func freePort(t *testing.T) int {
	t.Helper()
	return int(netip.MustParseAddrPort(etcdtest.FreeAddr(t)).Port())
}

const adminConfig = `current-context: c
contexts: [{name: c, context: {cluster: c}}]
clusters: [{name: c, cluster: {insecure-skip-tls-verify: true}}]`

// planes limits how many run at once. With more, two cores may be too slow for the times after which tests give up.
var planes = make(chan struct{}, 4)

// newPlane starts a control plane. The first nodes keep everything in the folders listed in disks.
func newPlane(t *testing.T, count int, disks ...string) *plane {
	t.Helper()
	needs.Linux(t, "/proc, and a loopback address for each node")
	needs.Etcd(t)
	planes <- struct{}{}
	t.Cleanup(func() { <-planes })
	p := &plane{t: t, port: freePort(t)}
	peer, client, metrics, api := freePort(t), freePort(t), freePort(t), freePort(t)
	authority := certs.NewAuthority("kubernetes")
	pair := authority.Issue(certs.Leaf{Names: []string{"kubernetes"}})
	shared := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: []byte(t.Name())})
	subnet := fmt.Sprintf("127.%d.%d.", peer>>8, peer&255)
	var members []string
	for i := range count {
		members = append(members, fmt.Sprintf("node%d=http://%s%d:%d", i, subnet, i+2, peer))
	}
	for i := range count {
		name, host, dir := fmt.Sprint("node", i), fmt.Sprint(subnet, i+2), t.TempDir()
		if i < len(disks) {
			dir = disks[i]
		}
		url := func(port int) string { return fmt.Sprintf("http://%s:%d", host, port) }
		n := &testNode{t: t, client: url(client), port: p.port, pods: map[string]*process{}, Node: &Node{nodecheck.Node{
			Member: name, Host: host, PeerURLs: []string{url(peer)}, DataDir: filepath.Join(dir, "etcd"), Kubernetes: filepath.Join(dir, "kubernetes"),
			Health: url(metrics) + "/health", APIServer: fmt.Sprintf("%s:%d", host, api),
		}}}
		put(t, n.Kubernetes, map[string]string{
			"pki/ca.crt": string(authority.CertPEM), "pki/etcd/ca.key": string(shared), "pki/cert": string(pair.CertPEM), "pki/key": string(pair.KeyPEM),
			"admin.conf": adminConfig,
			"manifests/etcd.yaml": manifest(t, etcdPod, "--name="+name, "--data-dir="+n.DataDir, "--client="+n.client, "--peer="+url(peer),
				"--metrics="+url(metrics), "--cluster="+strings.Join(members, ",")),
			"manifests/kube-apiserver.yaml": manifest(t, apiServerPod, "--etcd="+n.client, "--listen="+n.APIServer, "--node="+name,
				"--cert="+filepath.Join(n.Kubernetes, "pki/cert"), "--key="+filepath.Join(n.Kubernetes, "pki/key")),
			"manifests/kube-controller-manager.yaml": manifest(t, controllerPods[0], dir),
			"manifests/kube-scheduler.yaml":          manifest(t, controllerPods[1], dir),
		})
		p.nodes = append(p.nodes, n)
		ctx, cancel := context.WithCancel(context.Background())
		var kubelet sync.WaitGroup
		kubelet.Go(func() { n.kubelet(ctx) })
		t.Cleanup(func() { cancel(); kubelet.Wait() })
	}
	write(t, p.nodes[0].open(), namespaceKeys+"default", kubeadmKeys+"cluster-admins")
	for _, n := range p.nodes {
		n.open()
	}
	return p
}

func manifest(t *testing.T, command ...string) string {
	t.Helper()
	text, err := json.Marshal(corev1.Pod{TypeMeta: metav1.TypeMeta{Kind: "Pod"}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Command: command}}}})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// kubelet runs the pods in the manifests folder, and restarts them when they exit.
func (n *testNode) kubelet(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		n.mu.Lock()
		manifests := n.wanted()
		for _, pod := range allPods {
			text, err := os.ReadFile(manifests[pod])
			running := n.pods[pod]
			switch {
			case err != nil && running != nil:
				running.kill()
				delete(n.pods, pod)
			case err == nil && running == nil:
				var spec corev1.Pod
				if json.Unmarshal(text, &spec) == nil {
					if started, err := testLaunch(spec.Spec.Containers[0].Command...); err == nil {
						n.pods[pod] = started
					}
				}
			case running != nil:
				select {
				case <-running.ended:
					delete(n.pods, pod)
				default:
				}
			}
		}
		n.report()
		n.mu.Unlock()
	}
	for _, running := range n.pods {
		running.kill()
	}
}

// reboot ends all processes of the node at once. The kubelet comes back.
func (n *testNode) reboot() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for pod, running := range n.pods {
		running.kill()
		delete(n.pods, pod)
	}
}

// halt ends all processes of the node. Its kubelet starts nothing until resume is called.
func (n *testNode) halt() (resume func()) {
	n.mu.Lock()
	for _, running := range n.pods {
		running.kill()
	}
	return n.mu.Unlock
}

// recover starts this node's part in a recovery.
func (n *testNode) recover(o Options) *process {
	n.t.Helper()
	o.Node, o.Port = n.Node, n.port
	text, err := json.Marshal(part{Options: o, Client: n.client, Haste: n.haste, Kind: n.Kind, Service: n.Service})
	if err != nil {
		n.t.Fatal(err)
	}
	p, err := testLaunch("recover", string(text))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(p.kill)
	return p
}

func (p *process) wait(t *testing.T) error {
	t.Helper()
	select {
	case <-p.ended:
	case <-time.After(4 * time.Minute):
		p.kill()
		t.Fatalf("it does not end:\n%s", &p.said)
	}
	if p.err != nil {
		return errors.New(p.said.String())
	}
	return nil
}

// await waits until the process has printed a text.
func (p *process) await(t *testing.T, text string) {
	t.Helper()
	for deadline := time.Now().Add(ample); !strings.Contains(p.said.String(), text); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("it does not come to %q:\n%s", text, &p.said)
		}
	}
}

// recover starts a recovery on all nodes, and waits for its end.
func (p *plane) recover(options ...Options) {
	p.t.Helper()
	var parts []*process
	for i, n := range p.nodes {
		parts = append(parts, n.recover(options[i]))
	}
	for i, part := range parts {
		if err := part.wait(p.t); err != nil {
			p.t.Errorf("node%d: %v", i, err)
		}
		p.t.Logf("node%d\n%s", i, &part.said)
	}
}

// open waits until the node's etcd answers, and returns a client of it.
func (n *testNode) open() *clientv3.Client {
	n.t.Helper()
	client, err := dial(n.client)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { client.Close() })
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(n.t.Context(), time.Second)
		_, err := client.Get(ctx, "x")
		cancel()
		if err == nil {
			return client
		}
		if time.Now().After(deadline) {
			n.t.Fatalf("%s: etcd does not answer: %v", n.Member, err)
		}
	}
}
