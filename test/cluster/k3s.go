//go:build unix

package cluster

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/image"
)

//go:embed k3s-install.sh
var k3sInstall string

// k3sUnit is the unit that k3s's install script writes, without its limits and kernel modules: a node may change neither.
//
//go:embed k3s.service
var k3sUnit string

const (
	// K3sHome is k3s's --data-dir.
	K3sHome = "/var/lib/rancher/k3s"
	// K3sBusyboxImage is BusyboxImage on the nodes of k3s, under the name that its air-gap bundle has.
	K3sBusyboxImage = "docker.io/rancher/mirrored-library-busybox:1.37.0"
	// K3sPauseImage is the only image that every node of k3s has.
	K3sPauseImage = "docker.io/rancher/mirrored-pause:3.6"

	k3sKubeconfig = "/etc/rancher/k3s/k3s.yaml"
	k3sSocket     = "/run/k3s/containerd/containerd.sock"
	k3sEtcdTLS    = K3sHome + "/server/tls/etcd"

	// K3sEtcdctl is Etcdctl for a server of k3s.
	K3sEtcdctl = "etcdctl --cacert " + k3sEtcdTLS + "/server-ca.crt --cert " + k3sEtcdTLS + "/client.crt --key " + k3sEtcdTLS + "/client.key"
)

// k3sConfig takes how to join, the token, and the node's address.
const k3sConfig = `%s
token: %s
node-ip: %s
`

// k3sServerConfig turns off what needs iptables or an image from a registry. It takes the load balancer's address, and whether
// Secrets are encrypted.
const k3sServerConfig = `tls-san: [%s]
secrets-encryption: %t
cluster-cidr: 10.244.0.0/16
flannel-backend: none
disable-kube-proxy: true
disable-network-policy: true
disable-helm-controller: true
disable: [coredns, servicelb, traefik, local-storage, metrics-server]
`

// k3sSupplies returns the folder with the program k3s and the folder with its images.
func k3sSupplies(ctx context.Context, log io.Writer, release binaries.Release) (program, images string, err error) {
	s, err := fetchSupplies(ctx, log, release)
	if err != nil {
		return "", "", err
	}
	if program, err = binaries.Ensure(ctx, log, binaries.K3s); err != nil {
		return "", "", err
	}
	pause, err := binaries.Ensure(ctx, log, binaries.Pause)
	if err != nil {
		return "", "", err
	}
	name := filepath.Join("k3s-images", filepath.Base(pause)+"-"+filepath.Base(s.debian)+"-"+imagesRevision)
	images, err = binaries.Cached(ctx, name, func(ctx context.Context, dir string) error {
		busybox, err := busyboxImage(ctx, filepath.Join(s.debian, "bin", "busybox"))
		if err != nil {
			return err
		}
		busybox.Ref = K3sBusyboxImage
		return errors.Join(writeImage(filepath.Join(dir, "busybox.tar"), busybox), writeImage(filepath.Join(dir, "pause.tar"), image.Image{
			Ref: K3sPauseImage, Files: []image.File{{Source: filepath.Join(pause, "pause"), Path: "/pause"}}, Entrypoint: []string{"/pause"},
		}))
	})
	return program, images, err
}

// buildK3s starts the servers one by one, because etcd accepts only one new member at a time.
func (c *Cluster) buildK3s(ctx context.Context, log io.Writer) error {
	began := time.Now()
	if err := c.boot(ctx); err != nil {
		return err
	}
	join, token := "cluster-init: true", randomHex(16)
	for _, n := range c.nodes {
		if err := n.startK3s(ctx, controlPlane, join, token); err != nil {
			return err
		}
		_, _ = fmt.Fprintf(log, "[%5.1fs] k3s serves on %s\n", time.Since(began).Seconds(), n.Name)
		join = c.throughFirstServer()
	}
	if err := c.writeAccess(); err != nil {
		return err
	}
	if err := c.WaitReady(ctx); err != nil {
		return err
	}
	c.state.Complete = true
	return writeState(c.dir, c.state)
}

func (c *Cluster) throughFirstServer() string { return "server: https://" + c.nodes[0].IP + ":6443" }

// JoinK3s makes a bare machine a server. The load balancer is not told.
func (n *Node) JoinK3s(ctx context.Context) error { return n.joinK3s(ctx, controlPlane) }

func (n *Node) joinK3s(ctx context.Context, as role) error {
	token, err := os.ReadFile(n.cluster.nodes[0].Path(K3sHome + "/server/token"))
	if err != nil {
		return fmt.Errorf("join %s: %w", n.Name, err)
	}
	return n.startK3s(ctx, as, n.cluster.throughFirstServer(), strings.TrimSpace(string(token)))
}

// startK3s installs a server or an agent, and returns when it has started.
func (n *Node) startK3s(ctx context.Context, as role, join, token string) error {
	service, unit, config := "k3s", k3sUnit, fmt.Sprintf(k3sConfig, join, token, n.IP)
	if as == worker {
		service, unit = "k3s-agent", strings.Replace(unit, " server ", " agent ", 1)
	} else {
		config += fmt.Sprintf(k3sServerConfig, gateway, n.cluster.state.Encrypted)
	}
	err := n.installK3s(ctx, config)
	if err == nil {
		err = n.addService(ctx, service, unit)
	}
	if err != nil {
		return fmt.Errorf("install k3s on %s: %w", n.Name, err)
	}
	return eventually(ctx, readyTimeout, 500*time.Millisecond, "k3s has started on "+n.Name, func() (bool, error) {
		_, err := n.Run(ctx, fmt.Sprintf("systemctl --quiet is-active %[1]s || { journalctl --unit %[1]s --lines 10 --output cat >&2; exit 1; }", service))
		return err == nil, err
	})
}

func (n *Node) installK3s(ctx context.Context, config string) error {
	program, images, err := k3sSupplies(ctx, io.Discard, n.cluster.release) // cached since Up
	if err != nil {
		return err
	}
	bin, agent := n.Path(K3sHome+"/data/current/bin"), n.Path(K3sHome+"/agent")
	if err := errors.Join(os.MkdirAll(bin, 0o755), os.MkdirAll(agent, 0o700)); err != nil {
		return err
	}
	err = errors.Join(
		os.Link(filepath.Join(program, "k3s"), filepath.Join(bin, "k3s-server")), // so that the nodes share its memory
		os.CopyFS(filepath.Join(agent, "images"), os.DirFS(images)),
		n.WriteFile("/etc/rancher/k3s/config.yaml", []byte(config), 0o600),
		n.WriteFile("/etc/systemd/system/k3s.service.env", nil, 0o600),
	)
	if err != nil {
		return err
	}
	_, err = n.Run(ctx, k3sInstall)
	return err
}

// k3sServes checks the server's own etcd, API server and kubelet. A node's status says which images it has only some
// time after it is ready, and the plugin chooses from those.
func (n *Node) k3sServes(ctx context.Context) error {
	_, err := n.Run(ctx, fmt.Sprintf(`
		%[1]s endpoint health >/dev/null
		kubectl --request-timeout 10s get --raw /readyz >/dev/null
		kubectl --request-timeout 10s get --raw /api/v1/nodes/%[2]s/proxy/healthz >/dev/null
		node=$(kubectl --request-timeout 10s get node %[2]s --output json)
		for want in node-role.kubernetes.io/etcd %[3]s %[4]s; do
			grep -qF "$want" <<<"$node" || { echo "%[2]s lacks $want" >&2; exit 1; }
		done`, K3sEtcdctl, n.Name, K3sPauseImage, K3sBusyboxImage))
	return err
}
