//go:build linux

// Package controlplane runs a real etcd, API server and controller manager for a test.
//
// They listen on loopback, and need no root. There is no kubelet and no scheduler, so no Pod runs, and the plugin
// reaches etcd with --endpoints. An older Kubernetes comes from conda-forge, which needs micromamba.
package controlplane

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/keyutil"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// Release names the programs of one version of Kubernetes.
type Release struct{ server, client binaries.Set }

// Oldest returns the oldest release that the plugin supports.
func Oldest() Release { return Release{binaries.Server129, binaries.Client129} }

// Middle returns a release between the oldest and that of the test cluster.
func Middle() Release { return Release{binaries.Server133, binaries.Client133} }

// Selected returns the release of the test cluster, which [binaries.ReleaseEnv] selects.
func Selected() Release { return Release{} }

// folder returns the folder with the programs of one of the release's sets.
func (r Release) folder(t testing.TB, set binaries.Set) string {
	t.Helper()
	if r == Selected() {
		dir, err := binaries.Programs(t.Context(), t.Output())
		must(t, err)
		return dir
	}
	return filepath.Join(programs(t, set), "bin")
}

// String returns the version of an older release, for example "1.29.4".
func (r Release) String() string { return strings.TrimPrefix(string(r.server), "kubernetes-server-") }

// ControlPlane runs until its test ends.
type ControlPlane struct {
	Endpoint   string // etcd's URL, which needs no certificate
	Kubeconfig string // path of an administrator's kubeconfig
	Client     kubernetes.Interface

	dir     string
	kubectl string // its folder

	apiServer      string
	apiServerFlags []string
	address        string           // of the first API server
	first          *process.Process // its process
}

// Start starts a control plane, and waits until its controllers work. The API server also gets apiServerFlags, which
// override its other flags.
func Start(t testing.TB, release Release, apiServerFlags ...string) *ControlPlane {
	t.Helper()
	servers := release.folder(t, release.server)
	c := &ControlPlane{dir: t.TempDir(), kubectl: release.folder(t, release.client), Endpoint: StartEtcd(t)}
	address := process.FreeAddress(t)
	c.writeCredentials(t, address)
	c.apiServer, c.apiServerFlags = filepath.Join(servers, "kube-apiserver"), apiServerFlags
	c.address, c.first = address, c.startAPIServer(t, address)
	manager := start(t, filepath.Join(servers, "kube-controller-manager"), "--kubeconfig="+c.Kubeconfig, "--secure-port=0",
		"--root-ca-file="+c.file("ca.crt"), "--service-account-private-key-file="+c.file("accounts.key"),
		"--flex-volume-plugin-dir="+c.file("flex"), "--kube-api-qps=200", "--kube-api-burst=200")
	await(t, manager, func(ctx context.Context) error {
		_, err := c.Client.CoreV1().ServiceAccounts(metav1.NamespaceDefault).Get(ctx, "default", metav1.GetOptions{})
		return err
	})
	return c
}

// AddAPIServer starts another API server until t ends, and returns its URL.
func (c *ControlPlane) AddAPIServer(t testing.TB) string {
	t.Helper()
	address := process.FreeAddress(t)
	c.startAPIServer(t, address)
	return "https://" + address
}

// RestartAPIServer kills the first API server, calls meanwhile, and starts it again until t ends.
func (c *ControlPlane) RestartAPIServer(t testing.TB, meanwhile func()) {
	t.Helper()
	c.first.Kill()
	meanwhile()
	c.first = c.startAPIServer(t, c.address)
}

func (c *ControlPlane) startAPIServer(t testing.TB, address string) *process.Process {
	t.Helper()
	host, port, _ := net.SplitHostPort(address)
	api := start(t, c.apiServer, append([]string{
		"--etcd-servers=" + c.Endpoint, "--bind-address=" + host, "--secure-port=" + port,
		"--advertise-address=" + host, "--endpoint-reconciler-type=none", // an endpoint can't be on loopback
		"--tls-cert-file=" + c.file("server.crt"), "--tls-private-key-file=" + c.file("server.key"),
		"--token-auth-file=" + c.file("tokens.csv"), "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/12",
		"--service-account-key-file=" + c.file("accounts.key"), "--service-account-signing-key-file=" + c.file("accounts.key"),
		"--service-account-issuer=https://kubernetes.default.svc",
	}, c.apiServerFlags...)...)
	config, err := clientcmd.BuildConfigFromFlags("https://"+address, c.Kubeconfig)
	must(t, err)
	client, err := kubernetes.NewForConfig(config)
	must(t, err)
	await(t, api, func(ctx context.Context) error {
		return client.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
	})
	return api
}

// Etcd is the programs of a control plane's etcd.
type Etcd struct {
	Server, Ctl string
	// Substitute means that the module proxy doesn't serve [binaries.Etcd3512], so they are of a newer release.
	Substitute bool
}

var notServed atomic.Bool // so that the proxy is asked once

// EtcdPrograms returns those of [binaries.Etcd3512], if they can be built here.
func EtcdPrograms(t testing.TB) Etcd {
	t.Helper()
	if !notServed.Load() {
		dir, err := binaries.Ensure(t.Context(), t.Output(), binaries.Etcd3512)
		if !errors.Is(err, binaries.ErrNotServed) {
			must(t, err)
			return Etcd{Server: filepath.Join(dir, "etcd"), Ctl: filepath.Join(dir, "etcdctl")}
		}
		notServed.Store(true)
	}
	dir := programs(t, binaries.Etcd35)
	return Etcd{Server: filepath.Join(dir, "etcd"), Ctl: filepath.Join(dir, "etcdctl"), Substitute: true}
}

// StartEtcd starts only the etcd of a control plane, and returns its URL.
func StartEtcd(t testing.TB) string {
	t.Helper()
	needs.Etcd(t)
	program := EtcdPrograms(t).Server
	return "http://" + process.Serve(t, func(address string) *exec.Cmd {
		client, peer := "http://"+address, "http://"+process.FreeAddress(t)
		return server(program, "--name=node0", "--data-dir="+t.TempDir(), "--unsafe-no-fsync",
			"--listen-client-urls="+client, "--advertise-client-urls="+client,
			"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=node0="+peer)
	}, func(ctx context.Context, address string) error {
		return process.Answers(ctx, "http://"+address+"/health")
	})
}

// Command returns a command whose environment has only this control plane: its kubeconfig, its kubectl in $PATH, and
// an empty home. It is killed when ctx ends.
func (c *ControlPlane) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{"KUBECONFIG=" + c.Kubeconfig, "HOME=" + c.dir, "PATH=" + c.kubectl, "AWS_EC2_METADATA_DISABLED=true"}
	cmd.WaitDelay = time.Second
	return cmd
}

// KubectlPath returns the file of its kubectl.
func (c *ControlPlane) KubectlPath() string { return filepath.Join(c.kubectl, "kubectl") }

// Kubectl runs kubectl with input, and returns its standard output. The test fails if kubectl does.
func (c *ControlPlane) Kubectl(t testing.TB, input string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var stderr strings.Builder
	cmd := c.Command(ctx, c.KubectlPath(), args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("kubectl %s: %v\n%s", strings.Join(args, " "), err, &stderr)
	}
	return string(out)
}

func (c *ControlPlane) file(name string) string { return filepath.Join(c.dir, name) }

// writeCredentials writes the API server's keys and the kubeconfig, and makes the client.
func (c *ControlPlane) writeCredentials(t testing.TB, address string) {
	t.Helper()
	authority := certs.NewAuthority("kubernetes")
	server := authority.Issue(certs.Leaf{CommonName: "kube-apiserver"})
	accounts, err := keyutil.MakeEllipticPrivateKeyPEM()
	must(t, err)
	token := rand.Text()
	for name, content := range map[string][]byte{
		"ca.crt": authority.CertPEM, "server.crt": server.CertPEM, "server.key": server.KeyPEM,
		"accounts.key": accounts, "tokens.csv": []byte(token + ",admin,admin,system:masters\n"),
	} {
		must(t, os.WriteFile(c.file(name), content, 0o600))
	}
	c.Kubeconfig = c.file("kubeconfig")
	must(t, clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"test": {Server: "https://" + address, CertificateAuthorityData: authority.CertPEM}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"test": {Token: token}},
		Contexts:       map[string]*clientcmdapi.Context{"test": {Cluster: "test", AuthInfo: "test"}},
		CurrentContext: "test",
	}, c.Kubeconfig))
	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig)
	must(t, err)
	config.QPS = -1
	c.Client, err = kubernetes.NewForConfig(config)
	must(t, err)
}

func programs(t testing.TB, set binaries.Set) string {
	t.Helper()
	dir, err := binaries.Ensure(t.Context(), t.Output(), set)
	must(t, err)
	return dir
}

// server returns a command that also ends if the test's process is killed.
func server(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...) //nolint:noctx // process.Start ends it
	cmd.Env, cmd.SysProcAttr = []string{}, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func start(t testing.TB, program string, args ...string) *process.Process {
	t.Helper()
	return process.Start(t, server(program, args...))
}

// await waits for up to two minutes, because Kubernetes starts slowly on a busy machine.
func await(t testing.TB, p *process.Process, ready func(context.Context) error) {
	t.Helper()
	var err error
	for range 4 {
		if err = p.Until(t.Context(), ready); err == nil {
			return
		}
	}
	t.Fatal(err)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
