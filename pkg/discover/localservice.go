package discover

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// The files of kubespray (roles/etcd/templates) and of Debian's package.
const (
	kubesprayEnv       = "/etc/etcd.env"
	kubesprayEventsEnv = "/etc/etcd-events.env"
	debianEnv          = "/etc/default/etcd"
	debianData         = "/var/lib/etcd/default"
)

// serviceInstalls returns each etcd that runs by itself: those of units, of environment files that no unit reads, and
// of other processes.
func (m *machine) serviceInstalls() (all []install) {
	add := func(unit Unit) {
		if i, ok := m.service(unit); ok {
			all = append(all, i)
		}
	}
	for _, unit := range m.units {
		add(unit)
	}
	for _, file := range []string{kubesprayEnv, kubesprayEventsEnv, debianEnv} {
		text, err := m.read(file)
		if errors.Is(err, fs.ErrNotExist) || slices.ContainsFunc(all, func(i install) bool { return i.SettingsFile == m.at(file) }) {
			continue
		}
		env := map[string]string{}
		if file == debianEnv { // its unit and its init script set these
			env = map[string]string{"ETCD_NAME": m.node, "ETCD_DATA_DIR": debianData}
			if len(unitVariables(text)) == 0 && !m.exists(debianData) { // the file stays when the package is removed
				continue
			}
		}
		maps.Copy(env, unitVariables(text))
		add(Unit{Argv: []string{"etcd"}, Env: env, EnvFiles: []string{file}, Err: err})
	}
	for _, p := range m.processes {
		i, ok := m.service(Unit{Argv: p.Argv, Env: p.Env(), Dir: p.Dir()})
		at := slices.IndexFunc(all, func(other install) bool { return other.DataDir == i.DataDir })
		switch i.use = running; {
		case !ok || i.err != nil:
		case at >= 0:
			all[at].use = running
		case p.HasRoot(m.root): // otherwise a container runs it
			all = append(all, i)
		}
	}
	return all
}

// service returns the member that a unit starts, and false if it starts another program.
func (m *machine) service(unit Unit) (install, bool) {
	p := process{container: &corev1.Container{Command: m.etcdLine(unit)}, env: unit.Env}
	if _, ok := p.etcd(); !ok {
		return install{}, false
	}
	file, err := unit.File, unit.Err
	if len(unit.EnvFiles) > 0 {
		file = unit.EnvFiles[len(unit.EnvFiles)-1]
	}
	p.config = func(name string) (settings Settings) {
		if file = name; !path.IsAbs(name) {
			file = path.Join(unit.Dir, name)
		}
		settings, err = m.readConfigFile(file) // etcd then ignores its environment
		return settings
	}
	s := readSettings(p)
	if proxy := s["proxy"].Value; proxy != "" && proxy != "off" {
		return install{}, false
	}
	name := cmp.Or(s["name"].Value, "default") // etcd server/embed, DefaultName
	o := outsidePods{id: distro.External, settings: s, dir: unit.Dir, assumed: assume("name", name, "data-dir", name+".etcd"), clients: m.serviceClients(s, unit.Env)}
	if cert := s["cert-file"].Value; (file == kubesprayEnv || file == kubesprayEventsEnv) && (strings.HasPrefix(path.Base(cert), "member-") || strings.HasPrefix(cert, "/etc/ssl/etcd/")) {
		o.id = distro.Kubespray
	}
	if m.exists("/etc/kubernetes/kubelet.conf") || m.exists(kubeletConfig) {
		o.node = m.node
	}
	i := m.install(o)
	i.Unit, i.use = unit.Name, usageOf(unit)
	if file != "" {
		i.SettingsFile = m.at(file)
	}
	if i.err = err; err != nil && !errors.Is(err, fs.ErrPermission) {
		i.err = &NotFoundError{
			Reason:  "this machine runs etcd as a service, but its settings can't be read: " + strings.TrimPrefix(bareOp(err).Error(), unknownSettings),
			Instead: command.Textf("repair that file; or connect to etcd directly: %s", directly("https://localhost:2379", clientFiles{"FILE", "FILE", "FILE"})),
		}
	}
	return i, true
}

// etcdLine returns the command line of a unit. If a script of the unit starts etcd, it returns one that has the script.
func (m *machine) etcdLine(unit Unit) []string {
	if path.Base(unit.Argv[0]) == "etcd-events" { // kubespray's script that runs it in Docker, with the node's paths
		return append([]string{"etcd"}, unit.Argv[1:]...)
	}
	if _, direct := findInvocation(unit.Argv, "etcd"); direct || !strings.HasPrefix(unit.Name, "etcd") {
		return unit.Argv
	}
	if script, err := m.read(unit.Argv[0]); err == nil && strings.HasPrefix(string(script), "#!") {
		if run, _ := findInScript(string(script), "etcd"); slices.ContainsFunc(run.args, func(arg string) bool { return strings.Contains(arg, "data-dir") }) {
			return []string{"sh", "-c", string(script)}
		}
	}
	return unit.Argv
}

// serviceClients returns the client certificates that such a machine may have. kubespray names the administrator's in
// the environment file, and has those of all hosts in one directory (roles/etcd/templates/make-ssl-etcd.sh.j2).
func (m *machine) serviceClients(s Settings, env map[string]string) (files []clientFiles) {
	ca := s["trusted-ca-file"].Value
	if !path.IsAbs(ca) {
		return nil
	}
	files = append(files, clientFiles{cmp.Or(env["ETCDCTL_CACERT"], ca), env["ETCDCTL_CERT"], env["ETCDCTL_KEY"]})
	dir, member := path.Split(s["cert-file"].Value)
	var keys []string
	if host, ok := strings.CutPrefix(strings.TrimSuffix(member, ".pem"), "member-"); ok {
		keys = []string{dir + "admin-" + host + "-key.pem", dir + "node-" + host + "-key.pem"}
	}
	for _, key := range slices.Concat(keys, m.glob(path.Join(path.Dir(ca), "admin-*-key.pem"))) {
		files = append(files, clientFiles{ca, strings.TrimSuffix(key, "-key.pem") + ".pem", key})
	}
	base := path.Join(path.Dir(ca), "client")
	files = slices.Concat(files, kubeadmCertificates(ca), []clientFiles{{ca, base + ".crt", base + ".key"}, {ca, base + ".pem", base + "-key.pem"}})
	return slices.DeleteFunc(files, func(f clientFiles) bool {
		_, err := m.read(f.key)
		return f.key == "" || errors.Is(err, fs.ErrNotExist)
	})
}
