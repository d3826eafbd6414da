package discover

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// k0sStorage is spec.storage of k0s.yaml (k0s pkg/apis/k0s/v1beta1/storage.go).
type k0sStorage struct {
	Type string
	Etcd struct {
		PeerAddress     string
		ExtraArgs       map[string]string
		ExternalCluster struct {
			Endpoints                             []string
			CAFile, ClientCertFile, ClientKeyFile string
		}
	}
}

func (m *machine) k0sInstalls() (all []install) {
	for _, l := range m.launches("k0s", "controller", "worker") {
		flags := l.flags()
		home, file := cmp.Or(flags["data-dir"], "/var/lib/k0s"), cmp.Or(flags["config"], flags["c"], "/etc/k0s/k0s.yaml")
		var i install
		switch _, err := os.Stat(m.at(home + "/etcd/member")); {
		case l.role == "worker" && (l.use >= enabled || m.exists(home+"/kubelet.conf")):
			i.err = workerError("this is a worker node of k0s, which has no etcd", "controller")
		case l.role == "worker", l.use < enabled && !m.exists(home+"/etcd") && !m.exists(home+"/pki/admin.conf"):
			continue
		case errors.Is(err, fs.ErrPermission):
			i.err = fmt.Errorf("read %w", bareOp(err))
		default:
			i = m.k0sController(home, file, flags["single"] == "true")
			i.Unit, i.SettingsFile, i.Home, i.Kubeconfig = l.unit.Name, m.at(file), m.at(home), m.existing(home+"/pki/admin.conf")
		}
		i.Distro, i.use = string(distro.K0s), l.use
		all = append(all, i)
	}
	return all
}

// k0sController returns the member of a controller. k0s keeps etcd's flags in no file, so they are those of its
// process, or else those that k0s always sets (pkg/component/controller/etcd.go).
func (m *machine) k0sController(home, file string, single bool) install {
	var config struct{ Spec struct{ Storage k0sStorage } }
	if text, err := m.read(file); err == nil {
		_ = input.UnmarshalYAML(text, &config) // k0s's log names a damaged file, and its etcd may still run
	}
	storage, dir, pki := config.Spec.Storage, home+"/etcd", home+"/pki/etcd/"
	switch external := storage.Etcd.ExternalCluster; {
	case len(external.Endpoints) > 0:
		return install{err: m.externalEtcd("k0s", strings.Join(external.Endpoints, ","), clientFiles{external.CAFile, external.ClientCertFile, external.ClientKeyFile})}
	case storage.Type == "kine", !m.exists(dir) && (single || m.exists(home+"/db/state.db")):
		return install{sql: true, err: &NotFoundError{
			Reason:  "k0s on this node stores its data in an SQL database, not in etcd",
			Instead: command.Textf("to back up SQLite, run: k0s backup; back up another database with its own tools"),
		}}
	}
	const loopback = "https://127.0.0.1:2379"
	settings := assume("name", m.node, "data-dir", dir, "listen-client-urls", loopback, "advertise-client-urls", loopback,
		"client-cert-auth", "true", "trusted-ca-file", pki+"ca.crt", "cert-file", pki+"server.crt", "key-file", pki+"server.key",
		"peer-client-cert-auth", "true", "peer-trusted-ca-file", pki+"ca.crt", "peer-cert-file", pki+"peer.crt", "peer-key-file", pki+"peer.key")
	if host := storage.Etcd.PeerAddress; host != "" {
		peer := Setting{"https://" + net.JoinHostPort(host, "2380"), FromFile}
		settings["listen-peer-urls"], settings["initial-advertise-peer-urls"] = peer, peer
	}
	for name, value := range storage.Etcd.ExtraArgs {
		settings[name] = Setting{value, FromFile}
	}
	for _, p := range m.processes {
		if flags := EtcdFlags(p.Argv); flags["data-dir"] == settings["data-dir"].Value {
			for name, value := range flags {
				settings[name] = Setting{value, FromFile}
			}
		}
	}
	client := path.Join(home, "pki/apiserver-etcd-client")
	o := outsidePods{id: distro.K0s, settings: settings, clients: []clientFiles{{pki + "ca.crt", client + ".crt", client + ".key"}}}
	if m.exists(home + "/kubelet.conf") { // --enable-worker
		o.node = m.node
	}
	return m.install(o)
}
