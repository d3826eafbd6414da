package check

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// ReadMember is [ReadNode] for work on etcd alone. The machine needs no control plane, and etcd's manifest may be held in the
// folder heldIn.
func ReadMember(root, heldIn string) (*Node, error) {
	pods := node.StaticPods{Kubernetes: filepath.Join(root, Kubernetes), HeldIn: heldIn}
	local, err := discover.ReadNode(root)
	var c discover.LocalCluster
	if err == nil {
		c = local.Clusters[max(0, slices.IndexFunc(local.Clusters, func(c discover.LocalCluster) bool { return c.Name == "main" }))]
	}
	switch system := distro.Of(c.Distro); {
	case c.Remote:
		return nil, errors.New("this node has no member: its etcd is on other hosts")
	case node.EtcdService.Runs(c.Distro):
		n := describeService(c, pods.Kubernetes)
		return n, n.Service.Check(n.Kubernetes)
	case system.AddsOwnMembers():
		return nil, fmt.Errorf("%s adds its members itself", system.Name())
	case node.Pods.Runs(c.Distro) && c.Manifest == pods.Config(node.Etcd), exists(pods.Held(node.Etcd)):
		return ReadPods(pods)
	case err != nil:
		return nil, err
	}
	return nil, fmt.Errorf("etcd is run by %s, and not by kubeadm's %s", c.Manifest, pods.Config(node.Etcd))
}

// ClientURL returns where etcd serves clients, with the name that its certificate has.
func (n *Node) ClientURL() *url.URL {
	first, _, _ := strings.Cut(n.Runner().Setting(node.Etcd, "advertise-client-urls"), ",")
	u, _ := url.Parse(first) // etcd would not start with it
	return cmp.Or(u, &url.URL{})
}

// ClientTLS returns the first valid client certificate of a node from [ReadMember], or nil if etcd has no TLS.
func (n *Node) ClientTLS() (*tls.Config, error) {
	if n.ClientURL().Scheme != "https" {
		return nil, nil
	}
	for _, files := range n.clients {
		if config, err := node.LoadTLS(files.CA, files.Cert, files.Key); err == nil && time.Now().Before(config.Certificates[0].Leaf.NotAfter) {
			return config, nil
		}
	}
	return nil, errors.New("its client certificates for etcd are missing, or have expired")
}
