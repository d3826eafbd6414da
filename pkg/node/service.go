package node

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// Service is what a node's disk says about the systemd unit that runs its member. A recovery's journal keeps it.
type Service struct {
	Distro  distro.ID `json:"distro"`
	Unit    string    `json:"unit"`
	File    string    `json:"file"` // with the settings of etcd, or of k3s
	DataDir string    `json:"dataDir"`
	Node    string    `json:"node"` // the name of the Node
	// Flags are those of each part that the unit runs. They have no secret.
	Flags map[Part]map[string]string `json:"flags"`

	// Bootstrap is the key in etcd that fits the token in the settings of k3s, if they have one.
	Bootstrap string `json:"bootstrap,omitempty"`
	// Resets is set if the settings of k3s have cluster-reset.
	Resets bool `json:"resets,omitempty"`
}

// System returns the distribution's files and commands on this node.
func (s Service) System() distro.System {
	return distro.System{ID: s.Distro, Unit: s.Unit, File: s.File, DataDir: s.DataDir}
}

func (s Service) unit(kubernetes string) unit {
	return unit{name: s.Unit, kubernetes: kubernetes, database: filepath.Join(s.DataDir, "member", "snap", "db")}
}

// Check returns why systemd can't stop and start the member. kubernetes is as for [Kind.Host].
func (s Service) Check(kubernetes string) error { return s.unit(kubernetes).check() }

// Supervisor returns what runs the service on this node.
func (s Service) Supervisor(kubernetes string) distro.Supervisor {
	u := s.unit(kubernetes)
	switch _, err := u.state(); {
	case err == nil || exists(filepath.Join(u.root(), "run/systemd/system")):
		return distro.Systemd
	case exists(filepath.Join(u.root(), "etc/init.d", s.System().Service())):
		return distro.OpenRC
	}
	return distro.NoSupervisor
}

// etcdService is the [Host] of kubespray and of other clusters where systemd runs etcd, beside kubeadm's static pods.
type etcdService struct {
	pods    StaticPods
	service Service
	unit    unit
}

func (e etcdService) System() distro.System { return e.service.System() }
func (e etcdService) Pod(p Part) bool       { return p != Etcd }
func (e etcdService) EtcdVersion() string   { return "" }

// Keys has the key of Kubernetes' CA as the shared one: that of etcd's may be anywhere, and etcd may have no TLS.
func (e etcdService) Keys() Keys {
	client, _ := e.pods.File(APIServer, "etcd-cafile") // a node whose manifests can't be read was refused
	shared, _ := e.pods.File(ControllerManager, "cluster-signing-key-file")
	pki := filepath.Join(e.pods.Kubernetes, "pki")
	return Keys{
		EtcdCA: cmp.Or(client, e.Setting(Etcd, "trusted-ca-file"), filepath.Join(pki, "ca.crt")),
		Shared: cmp.Or(shared, filepath.Join(pki, "ca.key")), Admin: e.pods.Keys().Admin,
	}
}

func (e etcdService) Setting(p Part, flag string) string {
	if p == Etcd {
		return e.service.Flags[p][flag]
	}
	return e.pods.Setting(p, flag)
}

func (e etcdService) File(p Part, flag string) (string, error) {
	if p == Etcd {
		return e.Setting(p, flag), nil
	}
	return e.pods.File(p, flag)
}

func (e etcdService) Files(p Part, flag string) []string { return e.pods.Files(p, flag) }
func (e etcdService) Image(p Part) string                { return e.pods.Image(p) }

func withoutEtcd(parts []Part) []Part {
	return slices.DeleteFunc(slices.Clone(parts), func(p Part) bool { return p == Etcd })
}

func (e etcdService) Hold(parts ...Part) (stopped bool, err error) {
	if stopped, err = e.pods.Hold(withoutEtcd(parts)...); err != nil || !slices.Contains(parts, Etcd) {
		return stopped, err
	}
	also, err := e.unit.hold()
	return stopped && also, err
}

func (e etcdService) Kill(parts ...Part) error {
	err := e.pods.Kill(withoutEtcd(parts)...)
	if slices.Contains(parts, Etcd) {
		err = errors.Join(err, e.unit.kill())
	}
	return err
}

func (e etcdService) Release(parts ...Part) error {
	if slices.Contains(parts, Etcd) {
		if err := e.unit.release(); err != nil {
			return err
		}
	}
	return e.pods.Release(withoutEtcd(parts)...)
}

// Claim gives root's folder to the user of the unit. A recovery has made it, if the data directory was deleted.
func (e etcdService) Claim(dir string) error {
	s, err := e.unit.state()
	if err != nil || s.user == "" || !ownedByRoot(dir) {
		return err
	}
	owner, err := user.Lookup(s.user)
	if err != nil {
		owner, err = user.LookupId(s.user)
	}
	if err != nil { // with DynamicUser, systemd gives it the folder
		return nil
	}
	uid, badUser := strconv.Atoi(owner.Uid)
	gid, badGroup := strconv.Atoi(owner.Gid)
	if err := errors.Join(badUser, badGroup); err != nil {
		return fmt.Errorf("find the user %s: %w", s.user, err)
	}
	return os.Chown(dir, uid, gid)
}

func (e etcdService) Config(p Part) string {
	if p == Etcd {
		return e.service.File
	}
	return e.pods.Config(p)
}

func (e etcdService) EtcdProcess(string) int { return 0 }

func (e etcdService) Latest(p Part) Run {
	if p == Etcd {
		return e.unit.latest()
	}
	return e.pods.Latest(p)
}

func (e etcdService) LastWords(since time.Time) string { return e.unit.lastWords(since) }
