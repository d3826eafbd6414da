package node

import (
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// Part is a program of the control plane.
type Part string

// The parts of a control plane.
const (
	Etcd              Part = "etcd"
	APIServer         Part = "kube-apiserver"
	ControllerManager Part = "kube-controller-manager"
	Scheduler         Part = "kube-scheduler"
)

// Host is how the control plane is run on this node. Every method may be called again after an interruption.
type Host interface {
	// System returns the distribution's files and commands. It is zero for kubeadm with etcd in a static pod.
	System() distro.System
	// Pod reports whether the kubelet runs a part. Otherwise the System's service does.
	Pod(p Part) bool
	// Keys returns where the node has its credentials.
	Keys() Keys
	// Setting returns the value of a part's flag, or "" if it is not set or can't be read.
	Setting(p Part, flag string) string
	// File returns the path on this node that a part's flag names, or "" if it is not set.
	File(p Part, flag string) (string, error)
	// Files is File for a flag that may be repeated. It is empty if the settings can't be read.
	Files(p Part, flag string) []string
	// Image returns the image of a part, or "" if it is not known.
	Image(p Part) string
	// EtcdVersion returns etcd's minor version, such as 3.6, or "" if it is not known.
	EtcdVersion() string

	// Hold makes parts stop, and reports whether they have. They must not start again until Release, also after a reboot.
	Hold(parts ...Part) (stopped bool, err error)
	// Kill kills the processes of those parts that are held.
	Kill(parts ...Part) error
	// Release lets parts start again.
	Release(parts ...Part) error
	// Claim lets etcd write to its data directory.
	Claim(dir string) error

	// Config returns the file with a part's settings. A pod restarts when that file is replaced.
	Config(p Part) string
	// EtcdProcess returns the ID of the etcd whose pod was started with this text in its Config, or 0.
	EtcdProcess(config string) int
	// Latest returns the latest start of a part.
	Latest(p Part) Run
	// LastWords returns the last warning or error of an etcd that has started since a time, or "".
	LastWords(since time.Time) string
}

// Keys are files on a node.
type Keys struct {
	EtcdCA string // the certificate of etcd's CA
	Shared string // a private key that all control plane nodes have, and no others; it may not exist
	Admin  string // the kubeconfig of an administrator
}

// ByHandError means that a recovery can't stop and start a node's control plane, so a person has to follow the steps of
// its distribution.
type ByHandError struct {
	System distro.System
	Err    error
}

func (e *ByHandError) Error() string { return e.Err.Error() }
func (e *ByHandError) Unwrap() error { return e.Err }

// ManagedError is returned if another tool manages the etcd.
type ManagedError struct{ Owner discover.Owner }

func (e *ManagedError) Error() string { return e.Owner.Kind + " manages this etcd" }

// Kind names an implementation of [Host] in a recovery's journal. The empty one is [StaticPods].
type Kind string

// Pods is the kind of [StaticPods].
const Pods Kind = ""

// The kinds that have a [Service].
const (
	EtcdService Kind = "systemd"
	K3s         Kind = "k3s"
)

// Runs reports whether this is the kind of Host of the distribution with a name.
func (k Kind) Runs(distribution string) bool {
	switch system := distro.Of(distribution); k {
	case EtcdService:
		return system.Plain()
	case K3s:
		return system.ID == distro.K3s
	}
	return distribution == "kubeadm"
}

// Host returns the Host of this kind. kubernetes is the folder /etc/kubernetes, which has kubeadm's manifests if there
// are any.
func (k Kind) Host(kubernetes string, s Service) (Host, error) {
	switch pods := (StaticPods{Kubernetes: kubernetes}); k {
	case "":
		return pods, nil
	case EtcdService:
		return etcdService{pods, s, s.unit(kubernetes)}, nil
	case K3s:
		return k3s{s, s.unit(kubernetes)}, nil
	}
	return nil, fmt.Errorf("this release can't run etcd as %q; use the release that has begun the recovery", k)
}
