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
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// findNode reads this node's layout from its disk.
func findNode() (*Node, error) {
	local, err := discover.ReadNode("/")
	if err != nil {
		return nil, err
	}
	return nodeOf(local)
}

func nodeOf(local *discover.Local) (*Node, error) {
	at := slices.IndexFunc(local.Clusters, func(c discover.LocalCluster) bool { return c.Name == "main" })
	if at < 0 {
		return nil, ErrUnsupported
	}
	c := local.Clusters[at]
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
	if err := n.checkManifests(); err != nil { // first, because c may have been read from a copy
		return nil, err
	}
	if c.Manifest != n.manifest(etcdPod) {
		return nil, fmt.Errorf("%w: etcd's manifest is %s, not %s", ErrUnsupported, c.Manifest, n.manifest(etcdPod))
	}
	n.Health, n.APIServer = discover.HealthURL(n.manifestOf(etcdPod)), apiServerAddress(n.manifestOf(apiServerPod))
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

// checkManifests returns an error unless each pod has exactly one manifest. The kubelet would run a copy, such as
// etcd.yaml.bak, as soon as the original is moved away.
func (n *Node) checkManifests() error {
	dir := filepath.Dir(n.manifest(etcdPod))
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, name := range allPods {
		own, err := readManifest(n.manifest(name))
		if err != nil {
			return fmt.Errorf("%w: %w", ErrUnsupported, err)
		}
		for _, file := range files {
			path := filepath.Join(dir, file.Name())
			if path == n.manifest(name) || strings.HasPrefix(file.Name(), ".") { // the kubelet ignores hidden files
				continue
			}
			if other, err := readManifest(path); err == nil && other.Name == own.Name && other.Namespace == own.Namespace {
				return fmt.Errorf("%w: %s is a second manifest of %s; move it out of that folder", ErrRefused, path, name)
			}
		}
	}
	return nil
}

// apiServerAddress returns where an API server is reached on its own node.
func apiServerAddress(pod *corev1.Pod) string {
	flag := func(name string) string { return discover.StaticSetting(pod, name).Value }
	host := flag("bind-address")
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		host = cmp.Or(flag("advertise-address"), "127.0.0.1")
	}
	return net.JoinHostPort(host, cmp.Or(flag("secure-port"), "6443"))
}

// manifestOf returns a pod without containers if its manifest can't be read. checkManifests has refused such a node.
func (n *Node) manifestOf(name string) *corev1.Pod {
	pod, err := n.pod(name)
	if err != nil {
		return &corev1.Pod{}
	}
	return pod
}

// file returns the path on this node that a flag of a pod names, or "".
func (n *Node) file(pod, flag string) string { return discover.StaticFile(n.manifestOf(pod), flag) }

// etcdAuthority returns the file with the certificate of etcd's CA.
func (n *Node) etcdAuthority() string {
	return cmp.Or(n.file(etcdPod, "trusted-ca-file"), filepath.Join(n.Kubernetes, "pki", "etcd", "ca.crt"))
}

// authority returns the file with the certificate of Kubernetes' CA.
func (n *Node) authority() string {
	return cmp.Or(n.file(controllerPods[0], "root-ca-file"), n.file(apiServerPod, "client-ca-file"), filepath.Join(n.Kubernetes, "pki", "ca.crt"))
}
