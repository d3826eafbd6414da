//go:build unix

package cluster

import (
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"strings"
	"text/template"
	"time"

	"golang.org/x/sync/errgroup"
)

// The kind External has the files, names, owners and modes of kubespray's role etcd. Each control plane node has a
// member. If those are fewer than three, the others are on machines that are no nodes: host2, or host1 and host2.

//go:embed external-etcd.env
var etcdEnvTemplate string

const externalMembers = 3

// etcdUnit is kubespray's, without LimitNOFILE, which needs a capability that the machine may lack.
const etcdUnit = `[Unit]
Description=etcd
After=network.target

[Service]
Type=notify
User=root
EnvironmentFile=/etc/etcd.env
ExecStart=/usr/local/bin/etcd
NotifyAccess=all
Restart=always
RestartSec=10s

[Install]
WantedBy=multi-user.target
`

const containerdUnit = `[Service]
Type=notify
ExecStart=/mnt/debian/usr/bin/containerd --config /run/containerd.toml
StandardOutput=append:/mnt/node/containerd.log
Delegate=yes
KillMode=process
Restart=always

[Install]
WantedBy=multi-user.target
`

// kubeletUnit fails again and again until kubeadm has configured the kubelet, like that of Kubernetes' packages.
const kubeletUnit = `[Unit]
After=containerd.service
StartLimitIntervalSec=0

[Service]
EnvironmentFile=/var/lib/kubelet/kubeadm-flags.env
ExecStart=/usr/local/bin/kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf \
  --kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS
StandardOutput=append:/mnt/node/kubelet.log
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
`

// EtcdHosts returns the machines that have a member of etcd: the control plane nodes, and then those that are no nodes.
func (c *Cluster) EtcdHosts() []*Node { return c.having(controlPlane, etcdHost) }

// MemberName returns the name of the machine's member of etcd, in the kinds Kubeadm and External.
func (n *Node) MemberName() string {
	if n.cluster.Kind() == External {
		return fmt.Sprint("etcd", n.index+1)
	}
	return n.Name
}

// buildExternal starts etcd, and then lets kubeadm create the control plane. With no member to add, that is quick enough
// not to be baked.
func (c *Cluster) buildExternal(ctx context.Context, say func(string, ...any)) error {
	if err := c.boot(ctx); err != nil {
		return err
	}
	for i := len(c.nodes); i < externalMembers; i++ {
		if _, err := c.startMachine(ctx, fmt.Sprint("host", i), etcdHost); err != nil {
			return err
		}
	}
	if err := c.writeEtcdCertificates(); err != nil {
		return fmt.Errorf("write etcd's certificates: %w", err)
	}
	for _, n := range c.EtcdHosts() {
		if err := n.installEtcd(ctx); err != nil {
			return fmt.Errorf("install etcd on %s: %w", n.Name, err)
		}
	}
	if err := c.onAll(ctx, (*Node).installKubelet); err != nil {
		return err
	}
	err := eventually(ctx, readyTimeout, 500*time.Millisecond, "etcd serves", func() (bool, error) {
		err := c.etcdServes(ctx)
		return err == nil, err
	})
	if err != nil {
		return err
	}
	say("etcd serves on %d machines", len(c.EtcdHosts()))
	if err := c.controlPlanes(ctx); err != nil {
		return err
	}
	say("kubeadm has made %d control plane nodes", len(c.nodes))
	if err := c.WaitReady(ctx); err != nil {
		return err
	}
	c.state.Complete = true
	return writeState(c.dir, c.state)
}

func (n *Node) installEtcd(ctx context.Context) error {
	var peers []string
	for _, host := range n.cluster.EtcdHosts() {
		peers = append(peers, host.MemberName()+"=https://"+host.IP+":2380")
	}
	t, err := template.New("etcd.env").Parse(etcdEnvTemplate)
	if err != nil {
		return err
	}
	var env strings.Builder
	err = t.Execute(&env, struct {
		Host           *Node
		Version, Peers string
	}{n, n.cluster.release.EtcdVersion(), strings.Join(peers, ",")})
	if err != nil {
		return err
	}
	// The first host has made the certificates, as root. The others have got copies.
	_, err = n.Run(ctx, fmt.Sprintf(`
		echo %[1]s %[2]s >>/etc/hosts
		id etcd >/dev/null 2>&1 || useradd --system --no-create-home --shell /sbin/nologin etcd
		cd /etc/ssl/etcd/ssl
		chown etcd:root . && chmod 700 . /var/lib/etcd
		if [ %[3]d = 0 ]; then chmod 644 $(ls | grep -v key); else chown etcd:root * && chmod 640 *; fi
		cp /mnt/kubernetes/etcd /usr/local/bin
		ln -s /mnt/kubernetes/etcdctl /mnt/kubernetes/etcdutl /usr/local/bin
		printf %%s '%[4]s' >/etc/etcd.env && chmod 640 /etc/etcd.env`, n.IP, n.Name, n.index, env.String()))
	if err != nil {
		return err
	}
	return n.addService(ctx, "etcd", etcdUnit)
}

func (n *Node) installKubelet(ctx context.Context) error {
	_, err := n.Run(ctx, `
		ln -s /mnt/kubernetes/{kubeadm,kubectl,kubelet} /mnt/debian/usr/bin/ctr /usr/local/bin
		mkdir -p /etc/kubernetes/ssl && ln -s /etc/kubernetes/ssl /etc/kubernetes/pki`)
	if err != nil {
		return err
	}
	if err := n.addService(ctx, "containerd", containerdUnit); err != nil {
		return err
	}
	return n.addService(ctx, "kubelet", kubeletUnit)
}

var localEtcd = regexp.MustCompile(`(?m)^etcd: .*$`)

// withExternalEtcd changes kubeadm's configuration to kubespray's. All API servers get the first node's certificate.
func (c *Cluster) withExternalEtcd(config string) string {
	var endpoints []string
	for _, n := range c.EtcdHosts() {
		endpoints = append(endpoints, `"https://`+n.IP+`:2379"`)
	}
	return localEtcd.ReplaceAllLiteralString(config, fmt.Sprintf(`certificatesDir: /etc/kubernetes/ssl
etcd: {external: {endpoints: [%s], caFile: %[2]s/ca.pem, certFile: %[2]s/node-%[3]s.pem, keyFile: %[2]s/node-%[3]s-key.pem}}`,
		strings.Join(endpoints, ", "), etcdCertDir, c.nodes[0].Name))
}

// ExternalEtcdctl is [Etcdctl] for the kind External.
const ExternalEtcdctl = "etcdctl --cacert " + etcdCertDir + "/ca.pem" +
	" --cert " + etcdCertDir + "/admin-$HOSTNAME.pem --key " + etcdCertDir + "/admin-$HOSTNAME-key.pem"

// etcdServes asks each member for a read that needs the quorum.
func (c *Cluster) etcdServes(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, n := range c.EtcdHosts() {
		group.Go(func() error {
			_, err := n.Run(ctx, ExternalEtcdctl+" --endpoints https://127.0.0.1:2379 endpoint health")
			return err
		})
	}
	return group.Wait()
}

// servesExternal is serves without etcd, which is no pod to run a command in.
func (n *Node) servesExternal(ctx context.Context) error {
	_, err := n.Run(ctx, fmt.Sprintf(`
		kubectl --server https://%[1]s:6443 --request-timeout 10s get --raw /readyz >/dev/null
		: </dev/tcp/127.0.0.1/10250 </dev/tcp/127.0.0.1/10257 </dev/tcp/127.0.0.1/10259
		kubectl --server https://%[1]s:6443 --request-timeout 10s exec -n kube-system kube-scheduler-%[2]s -- kube-scheduler --version >/dev/null`,
		n.IP, n.Name))
	return err
}
