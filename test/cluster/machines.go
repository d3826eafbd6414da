//go:build unix

package cluster

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

//go:embed systemctl.sh
var systemctl []byte

// role is what a machine is for.
type role string

const (
	controlPlane role = ""
	worker       role = "worker"
	spare        role = "spare" // the endpoint doesn't lead to it, and WaitReady doesn't ask it
	etcdHost     role = "etcd"  // it has a member of etcd, and is no node
	destroyed    role = "destroyed"
)

// newMachine gives the next address to a machine. No address is used twice.
func (c *Cluster) newMachine(name string) *Node {
	n := &Node{Name: name, IP: nodeIP(len(c.machines)), index: len(c.machines), cluster: c}
	c.machines = append(c.machines, n)
	return n
}

// having returns the machines that have one of the roles.
func (c *Cluster) having(roles ...role) []*Node {
	return slices.DeleteFunc(slices.Clone(c.machines), func(n *Node) bool { return !slices.Contains(roles, c.state.Roles[n.Name]) })
}

func (c *Cluster) existing() []*Node { return c.having(controlPlane, worker, spare, etcdHost) }

// assign gives machines a role, and saves the state.
func (c *Cluster) assign(r role, machines ...*Node) error {
	if c.state.Roles == nil {
		c.state.Roles = map[string]role{}
	}
	for _, n := range machines {
		c.state.Roles[n.Name] = r
	}
	c.nodes = c.having(controlPlane)
	return writeState(c.dir, c.state)
}

// AddMachine starts a bare machine with a new name and address. It has containerd with the images, kubeadm, and the
// kubelet as a service, or for k3s nothing. [Cluster.SSH] gives it sshd.
func (c *Cluster) AddMachine(ctx context.Context, name string) (*Node, error) {
	n, err := c.startMachine(ctx, name, spare)
	if err != nil {
		return nil, err
	}
	// Without --node-ip, the kubelet looks its name up again and again, and no name server answers.
	if _, err := n.Run(ctx, "echo "+n.IP+" "+name+" >>/etc/hosts"); err != nil {
		return nil, err
	}
	if c.Kind() == K3s {
		return n, nil
	}
	return n, n.InstallPackages(ctx)
}

func (c *Cluster) startMachine(ctx context.Context, name string, r role) (*Node, error) {
	if !nameRule.MatchString(name) || name == "lab" || slices.ContainsFunc(c.machines, func(n *Node) bool { return n.Name == name }) {
		return nil, fmt.Errorf("add machine %q: want a new name, with 1 to 30 of a-z, 0-9 and -", name)
	}
	n := c.newMachine(name)
	c.state.Added = append(c.state.Added, name)
	if err := c.assign(r, n); err != nil { // first, so that Remove finds it
		return nil, err
	}
	if err := n.mountMemory(ctx); err != nil {
		return nil, err
	}
	if err := n.createNetwork(ctx); err != nil {
		return nil, err
	}
	for _, other := range n.others() {
		if err := other.inNetwork(ctx, n.routeToPods()); err != nil {
			return nil, err
		}
	}
	return n, n.boot(ctx)
}

// InstallPackages gives the node what Kubernetes' packages do: kubeadm and the kubelet on everyone's PATH, and a service
// that systemctl starts and stops. The first nodes lack that, because most tests need neither.
func (n *Node) InstallPackages(ctx context.Context) error {
	if err := os.MkdirAll(n.packages(), 0o755); err != nil {
		return err
	}
	if !n.cluster.Kind().hasSystemd() {
		if err := os.WriteFile(filepath.Join(n.packages(), "systemctl"), systemctl, 0o755); err != nil {
			return err
		}
	}
	_, err := n.Run(ctx, `
		ln -sf /mnt/kubernetes/kubeadm /mnt/kubernetes/kubelet /mnt/debian/usr/bin/ctr /mnt/node/packages
		mkdir -p /etc/kubernetes/manifests && touch /etc/kubernetes/manifests/.kubelet-keep`)
	if err != nil {
		return err
	}
	return n.mountPackages(ctx)
}

func (n *Node) packages() string { return filepath.Join(n.Dir(), "packages") }

// mountPackages puts the node's packages on its PATH, if it has any. Its /usr is the host's.
func (n *Node) mountPackages(ctx context.Context) error {
	if _, err := os.Stat(n.packages()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	_, err := n.Run(ctx, "test /usr/local/sbin -ef /mnt/node/packages || mount --bind /mnt/node/packages /usr/local/sbin")
	return err
}

// Destroy switches the machine off for good, and deletes its disk. Kubernetes and the load balancer are not told.
func (n *Node) Destroy(ctx context.Context) error {
	if err := n.Stop(ctx, Machine); err != nil {
		return err
	}
	if err := errors.Join(n.unmountMemory(), os.RemoveAll(n.Dir())); err != nil {
		return fmt.Errorf("destroy %s: %w", n.Name, err)
	}
	return n.cluster.assign(destroyed, n)
}

// Reset runs kubeadm reset. The machine then has the programs of a bare one, and keeps its role.
func (n *Node) Reset(ctx context.Context) error {
	if err := n.InstallPackages(ctx); err != nil {
		return err
	}
	return n.kubeadm(ctx, "kubeadm reset --force")
}

// Join runs a command line that begins with "kubeadm join", for a worker or a control plane node. It leaves out the
// preflight checks, which want systemd and a registry.
func (n *Node) Join(ctx context.Context, line string) error {
	return n.kubeadm(ctx, strings.TrimSpace(line)+" --skip-phases=preflight --ignore-preflight-errors=all")
}

func (n *Node) kubeadm(ctx context.Context, line string) error {
	if _, err := n.Run(ctx, line+" >>/mnt/node/kubeadm.log 2>&1"); err != nil {
		return errors.Join(err, errors.New(tailOf(filepath.Join(n.Dir(), "kubeadm.log"))))
	}
	return nil
}

// PointEndpoint makes the load balancer lead to these machines only, and cuts its connections. From then on they are the
// cluster's [Cluster.Nodes].
func (c *Cluster) PointEndpoint(ctx context.Context, machines ...*Node) error {
	if err := c.assign(spare, c.nodes...); err != nil {
		return err
	}
	if err := c.assign(controlPlane, machines...); err != nil {
		return err
	}
	if err := killAll(ctx, c.balancers); err != nil {
		return err
	}
	// A process loses its command line before it closes its listener.
	err := eventually(ctx, time.Minute, 30*time.Millisecond, "the load balancer's port is free", func() (bool, error) { return free(c.state.loopback()), nil })
	if err != nil {
		return err
	}
	return c.startBalancer(ctx)
}

// AddWorker joins a new machine, and returns when a pod runs there.
func (c *Cluster) AddWorker(ctx context.Context, name string) error {
	n, err := c.AddMachine(ctx, name)
	if err != nil {
		return err
	}
	busybox := BusyboxImage
	if c.Kind() == K3s {
		busybox, err = K3sBusyboxImage, n.joinK3s(ctx, worker)
	} else {
		err = n.joinAsWorker(ctx)
	}
	if err != nil {
		return err
	}
	_, err = c.nodes[0].Run(ctx, fmt.Sprintf(`
		kubectl run %[1]s --image %[2]s --overrides '{"spec": {"nodeSelector": {"kubernetes.io/hostname": "%[1]s"}}}' -- sleep inf
		kubectl wait --for condition=Ready --timeout %[3]s pod/%[1]s`, name, busybox, leverTimeout))
	if err != nil {
		return err
	}
	return c.assign(worker, n)
}

func (n *Node) joinAsWorker(ctx context.Context) error {
	line, err := n.cluster.nodes[0].Run(ctx, "kubeadm token create --print-join-command")
	if err != nil {
		return err
	}
	return n.Join(ctx, line)
}
