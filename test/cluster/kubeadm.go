//go:build unix

package cluster

import (
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"text/template"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

//go:embed kubeadm-init.yaml
var initTemplate string

//go:embed kubeadm-join.yaml
var joinTemplate string

// patchesDir is where kubeadm finds patches for the static pods.
const patchesDir = "/etc/kubernetes/patches"

// discoveryFile tells a joining node how to reach the cluster and which CA to trust.
const discoveryFile = "/etc/kubernetes/discovery.conf"

// startupPatch makes the kubelet check every second whether a static pod has started. With
// kubeadm's interval of 10 s, each restart would cost a test 10 to 20 s.
const startupPatch = "spec: {containers: [{name: %s, startupProbe: {initialDelaySeconds: 1, periodSeconds: 1, failureThreshold: 240}}]}\n"

// kubeadmConfig has the values for the templates of kubeadm's configuration.
type kubeadmConfig struct {
	Node           *Node
	Patches        string // folder on the node
	Discovery      string // file on the node
	Endpoint       string // the address of the load balancer for nodes
	Release        binaries.Release
	EtcdTag        string
	Token          string // bootstrap token
	CertificateKey string // decrypts what --upload-certs left in the cluster
}

// Has reports whether the release of Kubernetes is this one, such as "1.31", or newer.
func (k kubeadmConfig) Has(minor string) bool {
	return version.MustParseGeneric(k.Release.Kubernetes).AtLeast(version.MustParseGeneric(minor))
}

// API returns the newest version of kubeadm's configuration that the release reads.
func (k kubeadmConfig) API() string {
	if k.Has("1.31") {
		return "kubeadm.k8s.io/v1beta4"
	}
	return "kubeadm.k8s.io/v1beta3"
}

// Args returns extra arguments that consist of one flag. They are a map in v1beta3, and a list in v1beta4.
func (k kubeadmConfig) Args(name, value string) string {
	if k.Has("1.31") {
		return fmt.Sprintf("[{name: %s, value: %s}]", name, value)
	}
	return fmt.Sprintf("{%s: %s}", name, value)
}

func newKubeadmConfig(release binaries.Release) kubeadmConfig {
	return kubeadmConfig{
		Endpoint:       endpoint,
		Patches:        patchesDir,
		Discovery:      discoveryFile,
		Release:        release,
		EtcdTag:        etcdTag(release),
		Token:          randomHex(3) + "." + randomHex(8),
		CertificateKey: randomHex(32),
	}
}

func randomHex(bytes int) string {
	b := make([]byte, bytes)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// controlPlanes runs kubeadm init on the first node, and then join on the others, one by one,
// because etcd accepts only one new member at a time.
func (c *Cluster) controlPlanes(ctx context.Context) error {
	config := newKubeadmConfig(c.release)
	if err := config.init(ctx, c.nodes[0]); err != nil {
		return fmt.Errorf("init control plane: %w", err)
	}
	for _, n := range c.nodes[1:] {
		if err := config.join(ctx, c.nodes[0], n); err != nil {
			return fmt.Errorf("join %s: %w", n.Name, err)
		}
	}
	return c.writeAccess()
}

// init creates the first control plane on n.
func (k kubeadmConfig) init(ctx context.Context, n *Node) error {
	// Preflight checks systemd, swap and open ports, which don't matter here;
	// the addons are kube-proxy and CoreDNS, which no test needs.
	return k.on(ctx, n, "init", "--skip-phases=preflight,addon --upload-certs")
}

// join adds n as another control plane.
func (k kubeadmConfig) join(ctx context.Context, first, n *Node) error {
	admin, err := os.ReadFile(first.Path("/etc/kubernetes/admin.conf"))
	if err != nil {
		return fmt.Errorf("read how to reach the control plane: %w", err)
	}
	if err := os.WriteFile(n.Path(discoveryFile), admin, 0o600); err != nil {
		return fmt.Errorf("tell how to reach the control plane: %w", err)
	}
	return k.on(ctx, n, "join", "--skip-phases=preflight")
}

func (k kubeadmConfig) on(ctx context.Context, n *Node, verb, flags string) error {
	k.Node = n
	config := n.Path("/etc/kubernetes/kubeadm-" + verb + ".yaml")
	if err := errors.Join(k.write(config, verb), writePatches(n.Path(patchesDir))); err != nil {
		return fmt.Errorf("configure kubeadm %s: %w", verb, err)
	}
	_, err := n.Run(ctx, fmt.Sprintf(`
		if ! kubeadm %s --config /etc/kubernetes/%s %s --ignore-preflight-errors=all -v 1 >>/mnt/node/kubeadm.log 2>&1; then
			tail -c 3000 /mnt/node/kubeadm.log >&2
			exit 1
		fi`, verb, filepath.Base(config), flags))
	return err
}

func (k kubeadmConfig) write(path, verb string) error {
	t, err := template.New("join").Parse(joinTemplate)
	if err != nil {
		return err
	}
	text := initTemplate
	if c := k.Node.cluster; c.Kind() == External {
		text = c.withExternalEtcd(text)
	}
	if _, err := t.New("init").Parse(text); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(t.ExecuteTemplate(file, verb, k), file.Close())
}

func writePatches(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, part := range []Part{Etcd, APIServer, ControllerManager, Scheduler} {
		file := filepath.Join(dir, string(part)+"+strategic.yaml")
		if err := os.WriteFile(file, fmt.Appendf(nil, startupPatch, part), 0o600); err != nil {
			return err
		}
	}
	return nil
}
