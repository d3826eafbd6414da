//go:build linux

package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

// Copies is where kubectl-etcd keeps its copies on a node.
const Copies = "/var/lib/kubectl-etcd"

// Node is a machine. Its files stay while it is switched off.
type Node struct {
	Name    string
	Address string

	lab     *Lab
	index   int
	cable   string
	kubelet *exec.Cmd // the first process; nil while it is switched off

	arriving, leaving string // the rules of its firewall
}

// NewMachine returns the machine "nodeINDEX", switched off, with only its programs. If there was one of that name, it
// must be switched off, and its files are deleted.
func (l *Lab) NewMachine(index int) (*Node, error) {
	n := &Node{Name: fmt.Sprint("node", index), Address: fmt.Sprint("10.9.0.", 10+index), lab: l, index: index}
	if index == len(l.machines) {
		l.machines = append(l.machines, nil)
	}
	l.machines[index] = n
	// Each mount covers what an earlier machine has left.
	if err := os.MkdirAll(n.Path("/"), 0o755); err != nil {
		return nil, err
	}
	if err := mount("tmpfs", n.Path("/"), "tmpfs", 0, "size=512m,mode=755"); err != nil {
		return nil, err
	}
	for _, dir := range []string{"/var/lib", "/var/log/pods", "/proc", "/root", "/run", "/tmp"} {
		if err := os.MkdirAll(n.Path(dir), 0o755); err != nil {
			return nil, err
		}
	}
	return n, errors.Join( // k3s copies its data at each start, together with what the last recovery has kept
		mount("tmpfs", n.Path("/var/lib"), "tmpfs", 0, "size=1280m,mode=755"), n.mountSystem(), n.installSystem(),
		write(n.Path("/etc/hosts"), []byte("127.0.0.1 localhost\n"), 0o644),
		write(n.Path("/etc/passwd"), []byte("root:x:0:0:root:/root:/bin/sh\n"), 0o644),
		n.Install(),
	)
}

// installSystem gives a machine what the layout needs before it is furnished: a folder for static pods, and systemd's commands.
func (n *Node) installSystem() (err error) {
	if n.lab.Layout != judge.K3s {
		err = os.MkdirAll(n.Path(manifests), 0o755)
	}
	if err != nil || n.lab.Layout.Unit() == "" {
		return err
	}
	if err := mount("tmpfs", n.Path(localBin), "tmpfs", 0, "size=1m,mode=755"); err != nil {
		return err
	}
	return errors.Join(
		write(n.Path(localBin+"/systemctl"), []byte(serviceScript), 0o755),
		write(n.Path(localBin+"/systemd-run"), []byte(systemdRunScript), 0o755),
	)
}

// configureKubelet writes the kubelet's files below a node's root folder.
func configureKubelet(root, config string) error {
	return errors.Join(
		write(filepath.Join(root, "/var/lib/kubelet/kubeadm-flags.env"), []byte(`KUBELET_KUBEADM_ARGS=""`+"\n"), 0o644),
		write(filepath.Join(root, kubeletConfigFile), []byte(config), 0o644),
	)
}

// Bare reports whether the machine has nothing of a cluster.
func (n *Node) Bare() bool {
	return !exists(n.Path(pki+"/ca.crt")) && !exists(n.Path(k3sTLS))
}

// Install gives the node the program, as if earlier commands had copied it. That would cost more than all the rest of a drill.
func (n *Node) Install() (err error) {
	for _, dir := range []string{n.Path(Copies), n.Path(fmt.Sprintf("%s/%x", Copies, n.lab.sum))} {
		link := filepath.Join(dir, "link")
		err = errors.Join(err, os.MkdirAll(dir, 0o700), os.Symlink(Bin+"/kubectl-etcd", link), os.Rename(link, filepath.Join(dir, "kubectl-etcd")))
	}
	return err
}

const kubeletConfigFile = "/var/lib/kubelet/config.yaml"

// KubeletConfig is the configuration of all kubelets.
const KubeletConfig = `apiVersion: kubelet.config.k8s.io/v1beta1
healthzBindAddress: 127.0.0.1
healthzPort: 10248
kind: KubeletConfiguration
staticPodPath: ` + manifests + "\n"

// mountSystem gives the node this machine's programs, which it can't change.
func (n *Node) mountSystem() error {
	err := bind(Shared, n.Path(Shared))
	for _, device := range []string{"/dev/null", "/dev/zero", "/dev/urandom"} {
		err = errors.Join(err, bind(device, n.Path(device)))
	}
	for _, dir := range []string{"/usr", "/bin", "/sbin", "/lib", "/lib64", "/etc/alternatives"} {
		if failed := bindReadOnly(dir, n.Path(dir)); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// Path returns where the laptop finds a file of the node.
func (n *Node) Path(inNode string) string { return filepath.Join("/mnt/nodes", n.Name, inNode) }

// PID returns the node's first process, or 0 if it is switched off.
func (n *Node) PID() int {
	if n.kubelet == nil {
		return 0
	}
	return n.kubelet.Process.Pid
}

// SwitchOn starts the node, with its present Address.
func (n *Node) SwitchOn(context.Context) error {
	if n.kubelet != nil {
		return nil
	}
	first := Bin + "/kubelet"
	if n.lab.Layout == judge.K3s || lacksKubelet(n.Path("/")) { // no process there is called kubelet
		first = Bin + "/systemd"
	}
	cmd := exec.Command(first, n.Path("/"), string(n.lab.Layout))
	cmd.Env, cmd.Stderr = []string{"PATH=" + nodePath, oneThread}, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS}
	plugged, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	booted, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	n.kubelet = cmd
	if _, err := bufio.NewReader(booted).ReadString('\n'); err != nil {
		return fmt.Errorf("boot %s: %w", n.Name, err)
	}
	n.lab.cables++ // the kernel removes the last one in its own time
	n.cable = fmt.Sprint("cable", n.lab.cables)
	pid := []byte(fmt.Sprintln(n.PID()))
	return errors.Join(
		ip(0, fmt.Sprintf("link add %s type veth peer name eth0 address 02:00:00:00:00:%02x netns %d", n.cable, n.index, n.PID()), "link set "+n.cable+" master br0 up"),
		ip(n.PID(), "link set lo up", "link set eth0 up", "address add "+n.Address+"/24 dev eth0"),
		write(filepath.Join(hosts, n.Name), pid, 0o644), write(filepath.Join(hosts, n.Address), pid, 0o644), n.restoreFirewall(), plugged.Close(),
	)
}

// SwitchOff ends all processes of the node at once.
func (n *Node) SwitchOff(context.Context) error {
	if n.kubelet == nil {
		return nil
	}
	cmd := n.kubelet
	n.kubelet = nil
	// Its network lasts as long as any socket in it, and would go on answering. Otherwise the cable is already gone.
	defer func() { _ = ip(0, "link set "+n.cable+" down") }()
	return errors.Join(
		os.Remove(filepath.Join(hosts, n.Name)), os.Remove(filepath.Join(hosts, n.Address)), cmd.Process.Signal(syscall.SIGTERM), cmd.Wait(),
	)
}

// Shell returns a command that runs a script on the node, as root.
func (n *Node) Shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, Laptop+"/bin/ssh", "root@"+n.Name, script)
	cmd.Env = Environment()
	return cmd
}

// Log returns the end of each log of etcd that the node has.
func (n *Node) Log() string {
	files, _ := filepath.Glob(n.Path("/var/log/pods/kube-system_etcd-*/etcd/*.log")) // the pattern is valid
	if unit := n.lab.Layout.Unit(); unit != "" {
		files = []string{n.Path(filepath.Join(journal, unit))}
	}
	var all strings.Builder
	for _, file := range files {
		text, _ := os.ReadFile(file) // the kubelet may have deleted it
		all.Write(text[max(0, len(text)-8<<10):])
	}
	return all.String()
}
