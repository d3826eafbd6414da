package check

import (
	"bytes"
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// kubeletClient is the certificate of a kubelet that has been given a cluster.
const kubeletClient = "/var/lib/kubelet/pki/kubelet-client-current.pem"

// initTime is more than kubeadm init waits for the control plane after it has written the manifests.
const initTime = 15 * time.Minute

// readFounded returns the earliest time by which the node's files show that its cluster existed, or zero.
func readFounded(root string, s *State) time.Time {
	if s.system().ID == distro.K3s {
		return K3sFounded(s.system())
	}
	var times []time.Time
	// kubeadm names this certificate in kubelet.conf only once the API server has answered (init phase kubelet-finalize, and
	// the TLS bootstrap of a join). Neither an upgrade nor a renewal writes that file again.
	for _, conf := range newest(filepath.Join(root, "/etc/kubernetes/kubelet.conf")) {
		if text, _ := readPEM(conf.path); bytes.Contains(text, []byte(kubeletClient)) { // what can't be read shows nothing
			times = append(times, conf.ModTime())
		}
	}
	if len(newest(filepath.Join(root, filepath.Dir(kubeletClient), "kubelet-client-*.pem"))) > 0 {
		for _, manifest := range newest(filepath.Join(filepath.Dir(cmp.Or(s.Manifest, s.APIServerManifest)), "kube-[acs]*.yaml")) {
			times = append(times, manifest.ModTime().Add(initTime))
		}
	}
	// Data that is older than the CA is left from an earlier cluster.
	if s.APIServer != nil {
		if ca := newest(s.APIServer.ca); len(ca) > 0 && s.Elsewhere.Written.After(ca[0].ModTime()) {
			times = append(times, s.Elsewhere.Written)
		}
	}
	if len(times) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// stageTime covers that an object's time has only seconds, and a small step of the clock.
const stageTime = 2 * time.Second

// K3sFounded is [State.Founded] for a server of k3s whose data is gone, or may be younger than its cluster. For any other, it returns
// zero. Data looks young after a restart too, because etcd tries at each start whether it can write to its folder.
//
// k3s adds its own manifests to their folder only once an API server is ready (pkg/server/server.go, stageFiles). Later starts
// write them in place, so the folder keeps its time. The CAs show nothing: they are there before a first start has worked.
func K3sFounded(system distro.System) time.Time {
	changed := func(name string) time.Time {
		info, err := os.Stat(name)
		if err != nil {
			return time.Time{}
		}
		return info.ModTime()
	}
	staged, data := changed(system.Manifests()), changed(filepath.Join(system.Data(), "member"))
	switch {
	case changed(filepath.Join(system.Manifests(), "rolebindings.yaml")).IsZero(), // the folder is only the user's
		staged.Before(changed(filepath.Join(system.Home(), "server/tls/etcd/server-ca.crt"))), // it is from an earlier cluster
		!data.IsZero() && !data.After(staged):                                                 // both are by this node's clock
		return time.Time{}
	}
	return staged.Add(stageTime)
}

// Prefix returns the --etcd-prefix of the node's API server, without a slash at its end, or "" if it is not known.
func (s *State) Prefix() string {
	if s.APIServer != nil {
		return s.APIServer.Prefix
	}
	if s.system().ID != distro.K3s {
		return ""
	}
	prefix := cmp.Or(command.Passed(s.Flags["kube-apiserver-arg"]).Value("etcd-prefix"), "registry")
	return strings.TrimSuffix(path.Join("/", prefix), "/")
}
