//go:build linux

// Package lab runs control plane nodes that look like kubeadm's, k3s's or kubespray's, at a small part of the cost of
// test/cluster. Each node has its own root folder, network and processes, and runs a real etcd. The kubelet, the API
// server, kubeadm, k3s, systemd and ssh are stand-ins: see [StandIn].
//
// The caller must have a network, mounts and processes of its own. All files are in memory, below /mnt.
package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

// Folders of the lab.
const (
	// Shared is the same folder on the laptop and on all nodes. It saves copying a backup around.
	Shared = "/mnt/shared"
	// Bin has the programs that nodes and laptop have.
	Bin = Shared + "/bin"
	// Laptop is the operator's home. It has the certificate files ca.crt, client.crt and client.key.
	Laptop = "/mnt/laptop"

	images   = Shared + "/images"  // a program for each tag of etcd's image
	release  = Shared + "/release" // has the version of Kubernetes
	hosts    = "/mnt/hosts"        // for each name and address, the first process of that node
	nodePath = Bin + ":/usr/sbin:/usr/bin:/sbin:/bin"
)

// Programs are the files that a lab runs.
type Programs struct {
	Self    string            // a program that calls [StandIn]
	Product string            // kubectl-etcd
	Sum     []byte            // its SHA-256
	Tools   map[string]string // by the name that they get in Bin
	Etcd    map[string]string // by version
}

// Lab is a network with a laptop, on which the caller runs, and nodes.
type Lab struct {
	Layout     judge.Layout
	Kubernetes string // the version of all its programs

	machines    []*Node // by their index
	authorities authorities
	atRest      []byte // the key with which Secrets are encrypted, or nil
	cables      int
	sum         []byte // of the product
}

// sshScript takes the PATH of the nodes.
const sshScript = `#!/bin/sh
while :; do
	case $1 in
	--) shift; break ;;
	-[oilpFJ]) shift 2 ;;
	-*) shift ;;
	*) break ;;
	esac
done
host=${1#*@}
shift
read -r pid 2>/dev/null <"` + hosts + `/$host" || { echo "ssh: connect to host $host port 22: No route to host" >&2; exit 255; }
exec nsenter -t "$pid" -m -p -u -n env -i HOME=/root PATH=%s sh -c "cd; $*"
`

// systemctlScript is for nodes without a service. It knows only the kubelet.
const systemctlScript = `#!/bin/sh
case "$*" in
*start*kubelet*) rm -f ` + judge.KubeletOff + ` ;;
*status*kubelet* | *is-active*kubelet* | daemon-reload) ;;
*) echo "systemctl: no such unit: $*" >&2; exit 1 ;;
esac
`

// sumScript knows the checksum of the program, which recover asks each node for. That saves a third of its CPU time.
const sumScript = `#!/bin/sh
if [ "$1" -ef ` + Bin + `/kubectl-etcd ]; then echo "%x  $1"; else exec /usr/bin/sha256sum "$@"; fi
`

const kubectlScript = `#!/bin/sh
[ "$1" = etcd ] || { echo "kubectl: there is no kubeconfig" >&2; exit 1; }
shift
exec kubectl-etcd "$@"
`

// New sets up the files and the network, for a cluster that begins with this version of etcd.
func New(p Programs, layout judge.Layout, etcd string) (*Lab, error) {
	sources := map[string]string{Bin + "/drill": p.Self, Bin + "/kubectl-etcd": p.Product}
	for name, file := range p.Tools {
		sources[filepath.Join(Bin, name)] = file
	}
	for version, file := range p.Etcd {
		sources[filepath.Join(images, version)] = file
	}
	if err := mountShared(sources); err != nil {
		return nil, err
	}
	l := &Lab{Layout: layout, Kubernetes: kubernetesFor(etcd), authorities: newAuthorities(layout), sum: p.Sum}
	client := l.authorities.etcd.issue(subject{name: "operator"}, valid)
	path := nodePath
	if layout.Unit() != "" {
		path = localBin + ":" + nodePath
	}
	err := errors.Join(
		write(Laptop+"/bin/ssh", fmt.Appendf(nil, sshScript, path), 0o755), write(Bin+"/systemctl", []byte(systemctlScript), 0o755),
		write(Bin+"/kubectl", []byte(kubectlScript), 0o755), write(Bin+"/sha256sum", fmt.Appendf(nil, sumScript, p.Sum), 0o755),
		write(Bin+"/journalctl", []byte(journalctlScript), 0o755), os.MkdirAll(hosts, 0o755), write(release, []byte(l.Kubernetes), 0o644),
		write(Laptop+"/kubeconfig", []byte("apiVersion: v1\nkind: Config\n"), 0o600),
		write(Laptop+"/ca.crt", l.authorities.etcd.certificate, 0o644), client.save(Laptop+"/client"),
		ip(0, "link set lo up", "link add br0 type bridge", "address add 10.9.0.1/24 dev br0", "link set br0 up"),
	)
	for _, name := range []string{"kubelet", "systemd", "kubeadm", APIServer, controllerManager, scheduler} {
		err = errors.Join(err, os.Symlink("drill", filepath.Join(Bin, name)))
	}
	return l, err
}

// mountShared covers /mnt, and makes programs appear in it.
func mountShared(sources map[string]string) error {
	if err := errors.Join(mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""), mount("proc", "/proc", "proc", 0, "")); err != nil {
		return err
	}
	opened := map[string]*os.File{} // before /mnt is covered, because they may be there
	for target, source := range sources {
		file, err := os.Open(source)
		if err != nil {
			return err
		}
		defer file.Close() //nolint:errcheck // only read
		opened[target] = file
	}
	err := mount("tmpfs", "/mnt", "tmpfs", 0, "size=2g")
	for target, file := range opened {
		if err == nil {
			err = bindReadOnly(fmt.Sprintf("/proc/self/fd/%d", file.Fd()), target)
		}
	}
	return err
}

// Image returns the program of a version of etcd.
func Image(version string) string { return filepath.Join(images, version) }

// Environment returns all variables of the laptop.
func Environment() []string {
	return []string{
		"PATH=" + Laptop + "/bin:" + nodePath, "HOME=" + Laptop, "TMPDIR=" + Laptop, "KUBECONFIG=" + Laptop + "/kubeconfig",
		"AWS_EC2_METADATA_DISABLED=true",
	}
}

// StandIn plays the program with this command line. ok is false if there is no stand-in of that name.
func StandIn(argv []string) (ok bool, err error) {
	switch filepath.Base(argv[0]) {
	case "kubelet", "systemd":
		if argv[1] == "--version" {
			return true, printVersion("Kubernetes ")
		}
		return true, boot(argv[1], judge.Layout(argv[2]))
	case "k3s":
		return true, runK3s(argv[1:])
	case "kubectl":
		return true, runKubectl(argv[1:])
	case "kubeadm":
		return true, runKubeadm(argv[1:])
	case APIServer:
		logError("run.go:72", "command failed", runAPIServer(argv[1:]))
		os.Exit(1) //nolint:forbidigo // this is the main of a stand-in, whose log has only klog's lines
	case controllerManager, scheduler:
		for {
			_ = unix.Pause() // a signal that ends the process doesn't return
		}
	}
	return false, nil
}

// ip runs commands of ip(8) in the network of a process, or in our own if pid is 0.
func ip(pid int, commands ...string) error {
	cmd := exec.Command("ip", "-batch", "-")
	if pid != 0 {
		cmd = exec.Command("nsenter", "-t", fmt.Sprint(pid), "-n", "ip", "-batch", "-")
	}
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}

func mount(source, target, kind string, flags uintptr, options string) error {
	if err := unix.Mount(source, target, kind, flags, options); err != nil {
		return fmt.Errorf("mount %s on %s: %w", source, target, err)
	}
	return nil
}

// bind makes a file or folder appear at another path, with all that is mounted in it.
func bind(source, target string) error {
	info, err := os.Stat(source)
	if err != nil {
		return err
	}
	if info.IsDir() {
		err = os.MkdirAll(target, 0o755)
	} else {
		err = write(target, nil, 0o755)
	}
	if err != nil {
		return err
	}
	return mount(source, target, "", unix.MS_BIND|unix.MS_REC, "")
}

func bindReadOnly(source, target string) error {
	if err := bind(source, target); err != nil {
		return err
	}
	return mount("", target, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, "")
}

// write replaces a file in one step, so that a kubelet never reads half of it. It creates the folder. The file keeps its
// owner, as if it were written in place, and a new one is root's.
func write(path string, content []byte, mode os.FileMode) error {
	dir, name := filepath.Split(path)
	hidden := filepath.Join(dir, "."+name)
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(hidden, content, mode)); err != nil {
		return err
	}
	var old unix.Stat_t
	if unix.Stat(path, &old) == nil && old.Uid != 0 {
		if err := os.Chown(hidden, int(old.Uid), -1); err != nil {
			return err
		}
	}
	return os.Rename(hidden, path)
}
