package recover

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// findNode reads this node's layout from its disk.
func findNode() (*Node, error) {
	local, err := discover.ReadNode("/")
	if err != nil {
		return nil, err
	}
	return nodeOf(local, Kubernetes)
}

// nodeOf takes kubernetes for a node whose etcd has no manifest. It is as for [ReadJournal].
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
		return nil, &ManagedError{c.Owner}
	}
	if c.Distro != "kubeadm" {
		return nil, ErrUnsupported
	}
	pod := c.Pods[0]
	n := &Node{
		Member: c.MemberName, Host: restore.Target{PeerURLs: pod.PeerURLs}.Host(), PeerURLs: pod.PeerURLs, DataDir: c.DataDir,
		LogDir: pod.LogDir, Kubernetes: filepath.Dir(filepath.Dir(c.Manifest)), Kubelet: kubeletHealth,
	}
	if !slices.ContainsFunc(clientParts, func(p node.Part) bool { return exists(n.host().Config(p)) }) && !exists(n.host().Keys().Admin) { // as in kubeadm's guide to an external etcd
		return nil, &node.ByHandError{Err: fmt.Errorf("%w: %w", ErrUnsupported, errNoControlPlane)}
	}
	pods, err := n.readManifests() // first, because c may have been read from a copy
	if err != nil {
		return nil, err
	}
	if want := n.host().Config(node.Etcd); c.Manifest != want {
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

// readManifests returns the pod of each part, if each has exactly one manifest. The kubelet would run a copy, such as
// etcd.yaml.bak, as soon as the original is moved away.
func (n *Node) readManifests() (map[node.Part]*corev1.Pod, error) {
	pods, dir := map[node.Part]*corev1.Pod{}, filepath.Dir(n.host().Config(node.APIServer))
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, part := range allParts {
		if !n.host().Pod(part) {
			continue
		}
		manifest := n.host().Config(part)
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
	flag := func(name string) string { return n.host().Setting(node.APIServer, name) }
	host := flag("bind-address")
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		host = cmp.Or(flag("advertise-address"), "127.0.0.1")
	}
	return net.JoinHostPort(host, cmp.Or(flag("secure-port"), "6443"))
}

// file returns the path on this node that a part's flag names, or "". findNode has refused settings that can't be read.
func (n *Node) file(part node.Part, flag string) string {
	file, _ := n.host().File(part, flag)
	return file
}

// etcdAuthority returns the file with the certificate of etcd's CA.
func (n *Node) etcdAuthority() string { return n.host().Keys().EtcdCA }

// authority returns the file with the certificate of Kubernetes' CA.
func (n *Node) authority() string {
	return cmp.Or(n.file(node.ControllerManager, "root-ca-file"), n.file(node.APIServer, "client-ca-file"), filepath.Join(n.Kubernetes, "pki", "ca.crt"))
}
