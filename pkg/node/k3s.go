package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// k3s is the [Host] of a server of k3s, where one process is all parts and the kubelet. So holding one part stops all.
//
// A drop-in for its configuration lets it run only etcd, as on a server without the role control-plane. It gets to no API
// server then, and has no kubelet, so it changes no label and no annotation. Releasing the API server restarts it without
// that file. The controllers start with the API server: a recovery holds them by their leases.
type k3s struct {
	service Service
	unit    unit
}

// onlyEtcd leaves the cloud controller, which waits for an API server: agents copy that setting from any server.
const onlyEtcd = `disable-apiserver: true
disable-controller-manager: true
disable-scheduler: true
disable-agent: true
`

// K3sFlags returns the flags that k3s gives its parts, as far as a recovery reads them (k3s pkg/etcd/etcd.go and
// pkg/daemons/control/server.go). home is its --data-dir.
func K3sFlags(home string) map[Part]map[string]string {
	tls := func(name string) string { return filepath.Join(home, "server", "tls", name) }
	return map[Part]map[string]string{
		Etcd: {
			"trusted-ca-file": tls("etcd/server-ca.crt"), "cert-file": tls("etcd/server-client.crt"), "key-file": tls("etcd/server-client.key"),
			"peer-trusted-ca-file": tls("etcd/peer-ca.crt"), "peer-cert-file": tls("etcd/peer-server-client.crt"), "peer-key-file": tls("etcd/peer-server-client.key"),
		},
		APIServer: {
			"etcd-cafile": tls("etcd/server-ca.crt"), "etcd-certfile": tls("etcd/client.crt"), "etcd-keyfile": tls("etcd/client.key"),
			"tls-cert-file": tls("serving-kube-apiserver.crt"), "tls-private-key-file": tls("serving-kube-apiserver.key"),
			"client-ca-file": tls("client-ca.crt"), "service-account-key-file": tls("service.key"),
		},
		ControllerManager: {"root-ca-file": tls("server-ca.crt")},
	}
}

func (k k3s) System() distro.System { return k.service.System() }
func (k k3s) Pod(Part) bool         { return false }

func (k k3s) Keys() Keys {
	server := filepath.Join(k.System().Home(), "server")
	return Keys{
		EtcdCA: filepath.Join(server, "tls", "etcd", "server-ca.crt"), Shared: filepath.Join(server, "tls", "etcd", "server-ca.key"),
		Admin: filepath.Join(server, "cred", "admin.kubeconfig"),
	}
}

func (k k3s) Setting(p Part, flag string) string       { return k.service.Flags[p][flag] }
func (k k3s) File(p Part, flag string) (string, error) { return k.Setting(p, flag), nil }

func (k k3s) Files(p Part, flag string) []string {
	return slices.DeleteFunc([]string{k.Setting(p, flag)}, func(file string) bool { return file == "" })
}

func (k k3s) Image(Part) string   { return "" }
func (k k3s) EtcdVersion() string { return "" }

func (k k3s) dropIn() string { return filepath.Join(k.service.File+".d", dropInName+".yaml") }

// Hold adds the drop-in only when k3s has stopped.
func (k k3s) Hold(...Part) (stopped bool, err error) {
	if stopped, err = k.unit.hold(); !stopped || err != nil {
		return false, err
	}
	err = errors.Join(k.keepName(), addDropIn(k.dropIn(), onlyEtcd))
	return err == nil, err
}

// keepName writes the member's name where k3s looks for it. Without that file it makes a new one, which the data lacks.
func (k k3s) keepName() error {
	file, name := filepath.Join(k.service.DataDir, "name"), k.Setting(Etcd, "name")
	if has, _ := os.ReadFile(file); string(has) == name { // a file that can't be read is replaced
		return nil
	}
	return WriteFile(file, name)
}

func (k k3s) Kill(...Part) error { return k.unit.kill() }

func (k k3s) Release(parts ...Part) error {
	if slices.Contains(parts, APIServer) && exists(k.dropIn()) {
		if err := k.unit.forbid(); err != nil { // from here on, the next call finishes the restart
			return err
		}
		if err := k.unit.control("stop", k.unit.name); err != nil {
			return err
		}
		if err := removeDropIn(k.dropIn()); err != nil {
			return err
		}
	}
	if !slices.Contains(parts, Etcd) && !slices.Contains(parts, APIServer) {
		return nil
	}
	return k.unit.release()
}

func (k k3s) Claim(string) error               { return nil }
func (k k3s) Config(Part) string               { return k.service.File }
func (k k3s) EtcdProcess(string) int           { return 0 }
func (k k3s) Latest(Part) Run                  { return k.unit.latest() }
func (k k3s) LastWords(since time.Time) string { return k.unit.lastWords(since) }
