package distro

import (
	"path"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

const manifestDir = "/etc/kubernetes/manifests/"

// ForStaticPod returns the system of the etcd whose pod has this name in its manifest, such as "etcd-events".
func (s System) ForStaticPod(name string) System {
	if s.ID == Kubeadm && name != "" && name != "etcd" {
		s.File = manifestDir + command.Quote(name) + ".yaml"
	}
	return s
}

// guess returns " (kubeadm)" if s is not recognised. It follows the name of a file.
func (s System) guess() string {
	if s.ID == Unknown {
		return " (kubeadm)"
	}
	return ""
}

// moveManifest is control for a static pod. The kubelet runs whatever is in its folder.
func (s System) moveManifest(verb string) string {
	switch name := path.Base(s.Config()); verb {
	case "stop": // the steps of member add and member replace expect the manifest there
		return "mkdir -p /etc/kubernetes/manifests.held && mv " + command.Quote(s.Config()) + " /etc/kubernetes/manifests.held/"
	case "restart":
		return "cd /etc/kubernetes && mv manifests/" + command.Quote(name) + " . && sleep 30 && mv " + command.Quote(name) + " manifests/"
	}
	return ""
}
