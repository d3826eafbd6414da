package check

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// ErrUnsupported is returned on nodes that neither kubeadm nor k3s has set up.
var ErrUnsupported = hint.New("recover supports only control plane nodes that kubeadm or k3s has set up",
	hint.Plain.Say("do the steps by hand: %s", command.New(command.Nothing, "help", "recovery-by-hand")))

// ReadNode reads the control plane node whose disk is at root. It refuses one that this program can't stop and start.
func ReadNode(root string) (*Node, error) {
	local, err := discover.ReadNode(root)
	if err != nil {
		return nil, err
	}
	return nodeOf(local, filepath.Join(root, Kubernetes))
}

// nodeOf takes kubernetes for a node whose etcd has no manifest.
func nodeOf(local *discover.Local, kubernetes string) (*Node, error) {
	at := slices.IndexFunc(local.Clusters, func(c discover.LocalCluster) bool { return c.Name == "main" })
	if at < 0 {
		return nil, ErrUnsupported
	}
	c := local.Clusters[at]
	if distro.Of(c.Distro).Known() {
		return serviceNode(c, kubernetes)
	}
	if c.Owner.Managed {
		return nil, &node.ManagedError{Owner: c.Owner}
	}
	if c.Distro != "kubeadm" {
		return nil, ErrUnsupported
	}
	pod := c.Pods[0]
	n := &Node{
		Member: c.MemberName, Host: restore.Target{PeerURLs: pod.PeerURLs}.Host(), PeerURLs: pod.PeerURLs, DataDir: c.DataDir,
		LogDir: pod.LogDir, Kubernetes: filepath.Dir(filepath.Dir(c.Manifest)), Kubelet: KubeletHealth,
	}
	hasManifest := func(p node.Part) bool { return exists(n.Runner().Config(p)) }
	if !slices.ContainsFunc(kubernetesParts, hasManifest) && !exists(n.Runner().Keys().Admin) { // as in kubeadm's guide to an external etcd
		return nil, &node.ByHandError{Err: fmt.Errorf("%w: %w", ErrUnsupported, errNoControlPlane)}
	}
	pods, err := n.readManifests() // first, because c may have been read from a copy
	if err != nil {
		return nil, err
	}
	if want := n.Runner().Config(node.Etcd); c.Manifest != want {
		return nil, fmt.Errorf("%w: etcd's manifest is %s, not %s", ErrUnsupported, c.Manifest, want)
	}
	n.Health, n.APIServer = discover.HealthURL(pods[node.Etcd]), n.apiServerAddress()
	for _, needed := range []struct{ flag, value string }{
		{"--name", n.Member}, {"--data-dir", n.DataDir}, {"--initial-advertise-peer-urls", n.Host}, {"--listen-metrics-urls", n.Health},
	} {
		if needed.value == "" {
			return nil, fmt.Errorf("%w: %s lacks %s", ErrUnsupported, c.Manifest, needed.flag)
		}
	}
	if pod.LogApart() && pod.DataDir == "" { // the pod has no volume for either folder, so both paths are the node's
		n.LogDir = cmp.Or(n.LogDir, pod.Settings["wal-dir"].Value)
	}
	if pod.LogApart() && n.LogDir == "" {
		return nil, fmt.Errorf("%w: the --wal-dir in %s is not on a hostPath volume", ErrUnsupported, c.Manifest)
	}
	return n, n.checkLog()
}

// ReadPods reads a node from its manifests alone, which may be held.
func ReadPods(pods node.StaticPods) (*Node, error) {
	pod, err := pods.Manifest(node.Etcd)
	if err != nil {
		return nil, err
	}
	n := &Node{Kubernetes: pods.Kubernetes, Kubelet: KubeletHealth, Health: discover.HealthURL(pod), heldIn: pods.HeldIn}
	n.Member, n.PeerURLs = pods.Setting(node.Etcd, "name"), input.List(pods.Setting(node.Etcd, "initial-advertise-peer-urls"), ",")
	n.Host, n.APIServer = restore.Target{PeerURLs: n.PeerURLs}.Host(), n.apiServerAddress()
	n.DataDir = n.File(node.Etcd, "data-dir")
	if dir := n.File(node.Etcd, "wal-dir"); dir != "" && filepath.Clean(dir) != filepath.Join(n.DataDir, "member", "wal") {
		n.LogDir = filepath.Clean(dir)
	}
	n.clients = []discover.CertificateFiles{
		{CA: n.File(node.APIServer, "etcd-cafile"), Cert: n.File(node.APIServer, "etcd-certfile"), Key: n.File(node.APIServer, "etcd-keyfile")},
		{CA: n.File(node.Etcd, "trusted-ca-file"), Cert: n.File(node.Etcd, "peer-cert-file"), Key: n.File(node.Etcd, "peer-key-file")},
	}
	return n, nil
}

// checkLog refuses a LogDir that is the member's own folder under another name. Replacing one would delete the other.
func (n *Node) checkLog() error {
	own := filepath.Join(n.DataDir, "member", "wal")
	a, _ := os.Stat(own) // a folder that doesn't exist is not the same as any
	if b, err := os.Stat(n.LogDir); err == nil && os.SameFile(a, b) {
		return fmt.Errorf("%w: %s and the --wal-dir %s are the same folder; remove the link or the mount between them", ErrRefused, own, n.LogDir)
	}
	return nil
}

// readManifests returns the pod of each part, if each has exactly one manifest. The kubelet would run a copy, such as
// etcd.yaml.bak, as soon as the original is moved away.
func (n *Node) readManifests() (map[node.Part]*corev1.Pod, error) {
	pods, dir := map[node.Part]*corev1.Pod{}, filepath.Dir(n.Runner().Config(node.APIServer))
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, part := range append([]node.Part{node.Etcd}, kubernetesParts...) {
		if !n.Runner().Pod(part) {
			continue
		}
		manifest := n.Runner().Config(part)
		own, err := discover.ReadStaticPod(manifest)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnsupported, err)
		}
		for _, file := range files {
			path := filepath.Join(dir, file.Name())
			if path == manifest || strings.HasPrefix(file.Name(), ".") { // the kubelet ignores hidden files
				continue
			}
			if other, err := discover.ReadStaticPod(path); err == nil && other.Name == own.Name && other.Namespace == own.Namespace {
				return nil, fmt.Errorf("%w: %s is a second manifest of %s; move it out of that folder", ErrRefused, path, part)
			}
		}
		pods[part] = own
	}
	return pods, nil
}

// apiServerAddress returns where the API server is reached on its own node.
func (n *Node) apiServerAddress() string {
	flag := func(name string) string { return n.Runner().Setting(node.APIServer, name) }
	host := flag("bind-address")
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		host = cmp.Or(flag("advertise-address"), "127.0.0.1")
	}
	return net.JoinHostPort(host, cmp.Or(flag("secure-port"), "6443"))
}
