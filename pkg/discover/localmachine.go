package discover

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// machine is a node's disk, with the systems on it that start etcd without a kubelet's help. It may have several,
// because few people remove all files of the one that they had before.
type machine struct {
	disk
	node      string
	units     []Unit
	processes []Process // none on a disk that is only mounted here
	installs  []install // the one that is most likely in use first
}

// install is a system on a machine, with its member or the reason why it has none.
type install struct {
	LocalCluster
	err     error
	notes   []string
	use     usage
	written time.Time // when its data last changed
	sql     bool      // it stores in another database, so an etcd on this machine is not Kubernetes'
}

// usage is how sure it is that a system is in use.
type usage int

const (
	onlyFiles usage = iota
	installed
	enabled // it starts with the machine
	running
)

func usageOf(unit Unit) usage {
	switch {
	case unit.Enabled:
		return enabled
	case unit.Name != "":
		return installed
	}
	return onlyFiles
}

func (i install) active() bool { return i.use >= enabled }

func (i install) plain() bool { return distro.Of(i.Distro).Plain() }

// rank puts a distribution before a plain etcd: people install the package of that to get etcdctl, and it starts.
func (i install) rank() int {
	switch {
	case !i.active():
		return 0
	case i.sql && i.use == running:
		return 3
	case i.err != nil:
		return 1
	case i.plain():
		return 2
	}
	return 4
}

func (d disk) readMachine(node string) *machine {
	programs := []string{"etcd", "k3s", "rke2", "k0s", "kubelet", "kube-apiserver"}
	m := &machine{
		disk: d, node: node,
		units: unitDisk{Host: node, At: d.at}.Services(programs...), processes: ListProcesses(d.at("/proc"), programs...),
	}
	m.installs = slices.Concat(m.rancherInstalls(distro.K3s), m.rancherInstalls(distro.RKE2), m.k0sInstalls(), m.serviceInstalls())
	slices.SortStableFunc(m.installs, func(a, b install) int {
		return cmp.Or(b.rank()-a.rank(), int(b.use-a.use), b.written.Compare(a.written), len(b.Pods)-len(a.Pods))
	})
	return m
}

// best returns the system that is most likely in use. It is zero if there is none.
func (m *machine) best() install {
	if len(m.installs) == 0 {
		return install{}
	}
	return m.installs[0]
}

// replacesKubeadm reports whether a distribution is in use, and a kubelet as kubeadm runs it is less so.
func (m *machine) replacesKubeadm() bool {
	kubelet := onlyFiles
	if slices.ContainsFunc(m.units, func(u Unit) bool { return u.Name == "kubelet.service" && u.Enabled }) {
		kubelet = enabled
	}
	for _, p := range m.processes {
		if line := strings.Join(p.Argv, " "); p.Program() == "kubelet" && (strings.Contains(line, "/etc/kubernetes/") || strings.Contains(line, kubeletConfig)) {
			kubelet = running
		}
	}
	best := m.best()
	return best.active() && !best.plain() && best.use > kubelet
}

// current returns the manifests without those that an earlier system has left, and whether they are RKE2's.
func (m *machine) current(manifests []manifest) (_ []manifest, ofRKE2 bool) {
	var own, others []manifest
	for _, one := range manifests {
		if one.dir == m.rke2Manifests() {
			own = append(own, one)
		} else {
			others = append(others, one)
		}
	}
	best := m.best()
	switch kubeadm := slices.ContainsFunc(others, manifest.isControlPlane); {
	case kubeadm && !m.replacesKubeadm():
		return others, false
	case best.Distro == string(distro.RKE2) || !best.active() && len(own) > 0:
		return own, true
	case kubeadm:
		return nil, false
	}
	return others, false
}

// launch is how a distribution's program is started.
type launch struct {
	unit Unit   // its name is empty if the program was started in another way
	role string // the subcommand, such as "server"
	use  usage
	dir  string // the working directory of its process, if it runs
}

// launches returns the units that start a program in one of roles. A process that no unit explains counts too, and so does
// each role that has neither, because its files may be there.
func (m *machine) launches(program string, roles ...string) (all []launch) {
	roleIn := func(argv []string) string {
		at := commandIndex(argv)
		if at < 0 || !strings.HasPrefix(path.Base(argv[at]), program) {
			return ""
		}
		if i := slices.IndexFunc(argv[at:], func(arg string) bool { return slices.Contains(roles, arg) }); i > 0 {
			return argv[at+i]
		}
		return ""
	}
	for _, unit := range m.units {
		if role := roleIn(unit.Argv); role != "" {
			all = append(all, launch{unit: unit, role: role, use: usageOf(unit)})
		}
	}
	slices.SortStableFunc(all, func(a, b launch) int { return int(b.use - a.use) })
	withRole := func(role string) int { return slices.IndexFunc(all, func(l launch) bool { return l.role == role }) }
	for _, p := range m.processes {
		role := roleIn(p.Argv)
		if role == "" || !p.HasRoot(m.root) {
			continue
		}
		if withRole(role) < 0 {
			all = append(all, launch{unit: Unit{Argv: p.Argv, Env: p.Env()}, role: role})
		}
		l := &all[withRole(role)]
		l.use, l.dir = running, p.Dir()
	}
	use := onlyFiles
	if m.exists("/usr/local/bin/" + program) {
		use = installed
	}
	for _, role := range roles {
		if withRole(role) < 0 {
			all = append(all, launch{role: role, use: use})
		}
	}
	return all
}

// flags returns the flags of the command line by name.
func (l launch) flags() map[string]string {
	flags := map[string]string{}
	for _, f := range parseFlags(l.unit.Argv) {
		flags[f.name] = f.value
	}
	return flags
}

// changed returns when a file of the node, or the newest one in a directory, was last written. It is zero if there is none.
func (d disk) changed(name string) (last time.Time) {
	entries, _ := os.ReadDir(d.at(name)) // a file has none
	names := []string{d.at(name)}
	for _, entry := range entries {
		names = append(names, filepath.Join(d.at(name), entry.Name()))
	}
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last
}

func (d disk) sameFile(a, b string) bool { return input.SameFile(d.at(a), d.at(b)) }

// existing returns the path at which this process can open a file of the node, or "" if there is no such file.
func (d disk) existing(name string) string {
	if !d.exists(name) {
		return ""
	}
	return d.at(name)
}
