package check

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

var errNoControlPlane = errors.New("this host runs etcd, but is no control plane node")

// describeService returns a node whose member a systemd unit runs.
func describeService(c discover.LocalCluster, kubernetes string) *Node {
	system, pod, flags := distro.Of(c.Distro), c.Pods[0], map[string]string{}
	system.Unit = c.Unit
	for flag, setting := range pod.Settings {
		flags[flag] = setting.Value
	}
	return &Node{
		Member: c.MemberName, PeerURLs: pod.PeerURLs, DataDir: c.DataDir, LogDir: pod.LogDir, Kubernetes: kubernetes, Kubelet: KubeletHealth,
		Kind: node.EtcdService, Settings: pod.Settings, clients: c.Certificates,
		Service: node.Service{
			Distro: system.ID, Unit: system.Service() + ".service", File: c.SettingsFile, DataDir: c.DataDir, Node: pod.Node,
			Flags: map[node.Part]map[string]string{node.Etcd: flags},
		},
	}
}

// serviceNode is nodeOf for a distribution that has a row.
func serviceNode(c discover.LocalCluster, kubernetes string) (*Node, error) {
	system := distro.Of(c.Distro)
	system.Unit, system.File, system.DataDir = c.Unit, c.SettingsFile, c.DataDir
	byHand := func(why error) error {
		if system.ID == distro.K3s {
			system.Supervisor = node.Service{Distro: system.ID, Unit: system.Service() + ".service"}.Supervisor(kubernetes)
		}
		return &node.ByHandError{System: system, Err: fmt.Errorf("%w: %w", ErrRefused, why)}
	}
	switch {
	case system.ID != distro.K3s && !system.Plain():
		return nil, &node.ByHandError{System: system, Err: &node.ManagedError{Owner: c.Owner}}
	case c.Remote:
		return nil, byHand(errors.New("this node runs an API server, but its etcd is on other hosts"))
	case system.Plain() && c.APIServerManifest == "" && c.Kubeconfig == "":
		return nil, byHand(errNoControlPlane)
	}
	n := describeService(c, kubernetes)
	n.Service.File = cmp.Or(c.SettingsFile, system.Place())
	if system.ID == distro.K3s {
		if err := n.readK3s(c); err != nil {
			return nil, byHand(err)
		}
	} else if _, err := n.readManifests(); err != nil {
		return nil, err
	}
	if err := n.Service.Check(kubernetes); err != nil {
		return nil, byHand(err)
	}
	if n.Host = (restore.Target{PeerURLs: n.PeerURLs}).Host(); n.Member == "" || n.Host == "" || !filepath.IsAbs(n.DataDir) {
		return nil, byHand(fmt.Errorf("%s doesn't give etcd a name, a peer URL and an absolute data directory", n.Service.File))
	}
	own := n.Service.Flags[node.Etcd] // k3s writes the peer URL only at a member's first start
	own["name"], own["initial-advertise-peer-urls"] = n.Member, strings.Join(n.PeerURLs, ",")
	n.Health, n.APIServer = n.serviceHealth(c), n.apiServerAddress()
	return n, n.checkLog()
}

// serviceHealth returns where an etcd outside pods reports its health.
func (n *Node) serviceHealth(c discover.LocalCluster) string {
	setting, client := func(flag string) string { return n.Runner().Setting(node.Etcd, flag) }, c.URL
	if c.ServerName != "" { // the certificate is not for the address in that URL
		client = cmp.Or(cmp.Or(c.Pods[0].ClientURLs...), client)
	}
	return discover.HealthURL(&corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Command: []string{
		string(node.Etcd), "--listen-client-urls=" + client,
		"--listen-metrics-urls=" + setting("listen-metrics-urls"), "--listen-client-http-urls=" + setting("listen-client-http-urls"),
	}}}}})
}
