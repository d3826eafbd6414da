//go:build unix

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Node is one machine of a cluster: a set of namespaces with its own containerd
// and kubelet. The first ones are "node0", "node1" …; the etcd pod of a control plane node is "etcd-"+Name.
type Node struct {
	Name string
	IP   string // reachable from the other nodes, not from this machine

	index   int
	cluster *Cluster
}

// Cgroup returns the name of the node's control group in every hierarchy.
func (n *Node) Cgroup() string { return "kubectl-etcd-" + n.cluster.state.Name + "-" + n.Name }

// Dir returns the folder of everything that the node writes: its logs (init.log, containerd.log,
// kubelet.log, kubeadm.log) and, below fs, its own /etc/kubernetes, /var/lib/etcd, /var/lib/kubelet
// and /var/log/pods. With systemd, it also has /etc/systemd/system, /etc/ssl/etcd, /etc/rancher,
// /usr/local/bin, /var/lib/rancher and /var/log/journal there.
func (n *Node) Dir() string { return filepath.Join(n.cluster.dir, n.Name) }

// Path returns the path on this machine of a path in the node. It works for the directories that
// Dir lists.
func (n *Node) Path(inNode string) string { return filepath.Join(n.Dir(), "fs", inNode) }

// Root returns where the host sees all files of the running node, also those on its own mounts.
func (n *Node) Root() (string, error) {
	pid, err := n.initPid()
	return fmt.Sprintf("/proc/%d/root", pid), err
}

// boot starts the node's first process, and returns when containerd is ready.
func (n *Node) boot(ctx context.Context) error {
	if err := os.MkdirAll(n.Dir(), 0o700); err != nil {
		return fmt.Errorf("boot %s: %w", n.Name, err)
	}
	ready := filepath.Join(n.Dir(), "ready")
	if err := os.Remove(ready); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("boot %s: %w", n.Name, err)
	}
	if err := n.cluster.hierarchies.create(n.Cgroup()); err != nil {
		return fmt.Errorf("boot %s: %w", n.Name, err)
	}
	if err := n.launch(ctx); err != nil {
		return fmt.Errorf("boot %s: %w", n.Name, err)
	}
	began := time.Now()
	err := eventually(ctx, 5*time.Minute, 100*time.Millisecond, n.Name+" has booted", func() (bool, error) {
		if _, err := os.Stat(ready); err == nil {
			return true, nil
		}
		return false, n.bootError(began)
	})
	if err != nil {
		return errors.Join(err, fmt.Errorf("%s", tailOf(filepath.Join(n.Dir(), "init.log"))))
	}
	return nil
}

// bootError returns an error if the first process has ended after it had time to start.
func (n *Node) bootError(began time.Time) error {
	if _, err := n.initPid(); err != nil && time.Since(began) > 10*time.Second {
		return err
	}
	return nil
}

func tailOf(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return err.Error()
	}
	defer f.Close() //nolint:errcheck // only read
	return tail(f)
}

// launch starts node-init.sh as process 1 of new namespaces. setsid forks, so the process outlives
// this one and doesn't have to be waited for.
func (n *Node) launch(ctx context.Context) error {
	supplies, err := fetchSupplies(ctx, io.Discard, n.cluster.release) // cached since Up
	if err != nil {
		return err
	}
	if err := n.plantContainerd(ctx, supplies.containerd); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "setsid", "--fork", "nsenter", "--net="+n.network(),
		"unshare", "--mount", "--pid", "--uts", "--ipc", "--fork", "--kill-child",
		"bash", n.cluster.initScript())
	cmd.Env = append(os.Environ(),
		"NODE="+n.Name,
		"NODE_DIR="+n.Dir(),
		"CGROUP="+n.Cgroup(),
		"CGROUPS="+strings.Join(n.cluster.hierarchies.dirs(n.Cgroup()), " "),
		"KUBERNETES="+supplies.kubernetes,
		"DEBIAN="+supplies.debian,
		"POD_SUBNET="+n.podSubnet(),
		"PAUSE_IMAGE="+PauseImage,
	)
	if n.cluster.Kind().hasSystemd() {
		cmd.Env = append(cmd.Env, "SYSTEMD="+nodeSystemd)
	}
	return cmd.Run()
}

// plantContainerd gives the node its images when it starts for the first time.
func (n *Node) plantContainerd(ctx context.Context, seed string) error {
	dir := n.Path("/var/lib/containerd")
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return plant(ctx, seed, dir)
}

// errDown means that the node is not running.
var errDown = errors.New("node is down")

// initPid returns the PID of the node's process 1 on this machine.
func (n *Node) initPid() (int, error) {
	pids, err := n.cluster.hierarchies.processes(filepath.Join(n.Cgroup(), "init"))
	if err != nil {
		return 0, err
	}
	for _, pid := range pids {
		if isInit(pid) {
			return pid, nil
		}
	}
	return 0, fmt.Errorf("find process 1 of %s: %w", n.Name, errDown)
}

// Run runs a shell script as root in the node's namespaces, and returns its stdout. kubectl (with
// KUBECONFIG set), kubeadm, ctr, etcdctl (see Etcdctl) and etcdutl are available.
func (n *Node) Run(ctx context.Context, script string) (string, error) {
	cmd, err := n.Command(ctx, "bash", "-euc", script)
	if err != nil {
		return "", err
	}
	return output(cmd)
}

// Etcdctl is the start of a command line for the node's own etcd. It uses flags instead of
// ETCDCTL_* variables, because etcdctl fails if a flag repeats a variable, and scripts add their
// own flags.
const Etcdctl = "etcdctl --cacert /etc/kubernetes/pki/etcd/ca.crt" +
	" --cert /etc/kubernetes/pki/etcd/healthcheck-client.crt --key /etc/kubernetes/pki/etcd/healthcheck-client.key"

// Command returns a command that runs a program in the node's namespaces.
func (n *Node) Command(ctx context.Context, program string, args ...string) (*exec.Cmd, error) {
	pid, err := n.initPid()
	if err != nil {
		return nil, err
	}
	const path = "/mnt/kubernetes:/mnt/debian/usr/bin:/mnt/debian/usr/sbin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	into := []string{fmt.Sprintf("--target=%d", pid), "--mount", "--pid", "--net", "--uts", "--ipc", "--wd=/"}
	if n.cluster.Kind().hasSystemd() {
		into = append(into, "--cgroup")
	}
	into = append(into, "env", "PATH="+path, "KUBECONFIG="+n.cluster.adminKubeconfig())
	if n.cluster.Kind() == K3s {
		into = append(into, "CONTAINERD_ADDRESS="+k3sSocket)
	}
	into = append(into, program)
	return exec.CommandContext(ctx, "nsenter", append(into, args...)...), nil
}

// halt ends every process of the node at once, like a power failure. Its files stay.
func (n *Node) halt(ctx context.Context) error {
	h := n.cluster.hierarchies
	if err := h.freeze(n.Cgroup(), false); err != nil { // a frozen process can't even be killed
		return fmt.Errorf("halt %s: %w", n.Name, err)
	}
	if pid, err := n.initPid(); err == nil { // the kernel ends the whole PID namespace with it
		if err := signalIf(pid, isInit, os.Kill); err != nil {
			return fmt.Errorf("halt %s: %w", n.Name, err)
		}
	}
	if err := killAll(ctx, func() ([]int, error) { return h.processes(n.Cgroup()) }); err != nil {
		return fmt.Errorf("halt %s: %w", n.Name, err)
	}
	if err := killAll(ctx, func() ([]int, error) { return networkProcesses(n.network()) }); err != nil {
		return fmt.Errorf("halt %s: %w", n.Name, err)
	}
	return h.remove(ctx, n.Cgroup())
}
