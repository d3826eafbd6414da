package agent

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// Hosts describes the nodes on which an etcd's agents run. Those are its members' nodes, unless etcd is a service
// outside Kubernetes. Its agents run beside the API servers, and use their certificates.
func Hosts(c discover.Cluster) []discover.Pod {
	if distro.Of(c.Distro).Plain() {
		return c.ClientNodes
	}
	return c.Pods
}

// nodeName stands for the name of the pod's node in the path of a certificate file.
const nodeName = "{node}"

// SharedCertificate returns the client certificate that the pods mount, or nil if none is known. If only is not empty, they run
// just on that node. All pods mount the same paths, except for {node} in them. unlike are the nodes that have other paths, or unknown ones.
func SharedCertificate(c discover.Cluster, only string) (files *discover.NodeFiles, unlike []string) {
	system := distro.Of(c.Distro)
	hosts := slices.DeleteFunc(slices.Clone(Hosts(c)), func(h discover.Pod) bool {
		unlabelled := h.Name != "" && h.NodeFiles == nil // it is not selected anyway
		return unlabelled || system.Known() && only != "" && h.Node != only
	})
	known := slices.DeleteFunc(slices.Clone(hosts), func(h discover.Pod) bool { return h.NodeFiles == nil })
	if len(known) == 0 {
		return nil, nil
	}
	if files = known[0].NodeFiles; !system.Known() {
		return files, nil
	}
	unlike = without(hosts, *files)
	for _, h := range known {
		own := *h.NodeFiles
		named := discover.NodeFiles{CA: byNode(own.CA, h.Node), Cert: byNode(own.Cert, h.Node), Key: byNode(own.Key, h.Node)}
		for _, one := range []discover.NodeFiles{own, {CA: own.CA, Cert: named.Cert, Key: named.Key}, named} {
			if rest := without(hosts, one); len(rest) < len(unlike) {
				files, unlike = &one, rest
			}
		}
	}
	if len(unlike) > 0 && system.ID == distro.Kubespray {
		// Its hosts have other names than their nodes. Each has links with the names of all the others' files:
		// https://github.com/kubernetes-sigs/kubespray/blob/master/roles/etcd/tasks/gen_certs_script.yml
		return known[0].NodeFiles, nil
	}
	return files, unlike
}

// byNode replaces the node's name in the last element of a path.
func byNode(file, node string) string {
	dir, name := path.Split(file)
	at := strings.LastIndex(name, node)
	if at < 0 {
		return file
	}
	return dir + name[:at] + nodeName + name[at+len(node):]
}

// without returns the nodes that don't have a certificate at these paths.
func without(hosts []discover.Pod, files discover.NodeFiles) (nodes []string) {
	for _, h := range hosts {
		on := strings.NewReplacer(nodeName, h.Node).Replace
		if h.NodeFiles == nil || *h.NodeFiles != (discover.NodeFiles{CA: on(files.CA), Cert: on(files.Cert), Key: on(files.Key)}) {
			nodes = append(nodes, h.Node)
		}
	}
	return nodes
}

// certificateMount returns the volume for a path from [SharedCertificate]. If the file has its node's name, the volume is its folder, and
// subPathExpr selects the file from it, by the variable that has the node's name.
func certificateMount(file, variable string) (volume *corev1.HostPathVolumeSource, subPathExpr string) {
	dir, name := path.Split(file)
	if !strings.Contains(name, nodeName) {
		return &corev1.HostPathVolumeSource{Path: file, Type: new(corev1.HostPathFile)}, ""
	}
	return &corev1.HostPathVolumeSource{Path: path.Clean(dir), Type: new(corev1.HostPathDirectory)}, strings.ReplaceAll(name, nodeName, "$("+variable+")")
}
