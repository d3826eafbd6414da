package recover

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// ErrUnsupported is returned on nodes that kubeadm did not set up.
var ErrUnsupported = errors.New("recover supports only control plane nodes that kubeadm has set up")

// ManagedError is returned if another tool manages the etcd.
type ManagedError struct{ Owner discover.Owner }

func (e *ManagedError) Error() string { return e.Owner.Kind + " manages this etcd" }

// Node describes where a control plane node keeps the files that a recovery changes.
type Node struct {
	Member     string   `json:"member"`     // the name of its etcd member
	Host       string   `json:"host"`       // where the other members reach it
	PeerURLs   []string `json:"peerURLs"`   // of that member
	DataDir    string   `json:"dataDir"`    // of etcd
	Kubernetes string   `json:"kubernetes"` // the folder that has kubeadm's manifests and pki
	Health     string   `json:"health"`     // the URL where etcd reports its health
	APIServer  string   `json:"apiServer"`  // the address of the node's own API server
	Kubelet    string   `json:"kubelet"`    // the URL where the kubelet reports its health

	LogDir string `json:"logDir,omitempty"` // of etcd's --wal-dir; empty if the log is where it usually is
}

const kubeletHealth = "http://127.0.0.1:10248/healthz"

// The static pods of a control plane, by the names of their manifests and programs.
const (
	etcdPod      = "etcd"
	apiServerPod = "kube-apiserver"
)

var (
	controllerPods = []string{"kube-controller-manager", "kube-scheduler"}
	clientPods     = append([]string{apiServerPod}, controllerPods...)
	allPods        = append([]string{etcdPod}, clientPods...)
)

// CheckFree returns an error unless etcd's disk has room for a snapshot of this size, and for the data built from it.
func (n *Node) CheckFree(size int64) error {
	return restore.CheckFree("the new data", 2*min(size, math.MaxInt64/4)+n.logSize(), n.DataDir)
}

var etcdTag = regexp.MustCompile(`:v?(3\.[4-7])\.[^/]*$`)

// etcdVersion returns the minor version of this node's etcd, or "" if its image doesn't say.
func (n *Node) etcdVersion() string {
	pod, err := n.pod(etcdPod)
	if err != nil {
		return ""
	}
	if tag := etcdTag.FindStringSubmatch(mainContainer(pod).Image); tag != nil {
		return tag[1]
	}
	return ""
}

// mainContainer returns the container of a static pod that is not a sidecar.
func mainContainer(pod *corev1.Pod) *corev1.Container {
	if len(pod.Spec.Containers) == 0 {
		return &corev1.Container{}
	}
	return cmp.Or(discover.StaticContainer(pod), &pod.Spec.Containers[0])
}

// The folders of a recovery. The first has the journal and the manifests of the pods that must not run; the second is
// on etcd's own disk, so that data can be put in place by a rename.
func (n *Node) home() string { return filepath.Join(n.Kubernetes, "recover") }
func (n *Node) data() string { return filepath.Join(n.DataDir, "recover") }

func (n *Node) fresh() string { return filepath.Join(n.data(), "new") }
func (n *Node) old() string   { return filepath.Join(n.data(), "old") }

func database(dataDir string) string { return filepath.Join(dataDir, "member", "snap", "db") }

// SnapshotPath is where the node keeps the snapshot to restore, at most until the recovery has ended.
func (n *Node) SnapshotPath() string { return filepath.Join(n.data(), "snapshot.db") }

func (n *Node) manifest(pod string) string {
	return filepath.Join(n.Kubernetes, "manifests", pod+".yaml")
}

func (n *Node) held(pod string) string { return filepath.Join(n.home(), pod+".yaml") }

// hold takes the pods' manifests away from the kubelet, which then stops them, and reports whether they are gone.
func (n *Node) hold(pods ...string) (stopped bool, err error) {
	for _, pod := range pods {
		if err := move(n.manifest(pod), n.held(pod)); err != nil {
			return false, err
		}
	}
	running, err := n.processes(pods...)
	return err == nil && len(running) == 0, err
}

// release gives the manifests back to the kubelet.
func (n *Node) release(pods ...string) error {
	for _, pod := range pods {
		if err := move(n.held(pod), n.manifest(pod)); err != nil {
			return err
		}
	}
	return nil
}

// move renames a file, unless it has already been moved.
func move(from, to string) error {
	_, err := os.Lstat(from)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Lstat(to)
		return err
	}
	if err != nil {
		return err
	}
	if _, err := os.Lstat(to); err == nil {
		return fmt.Errorf("both %s and %s exist: delete the wrong one", from, to)
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(filepath.Dir(from)), durable.SyncDir(filepath.Dir(to)))
}

// pod reads a manifest, whether or not it is held.
func (n *Node) pod(name string) (*corev1.Pod, error) {
	if exists(n.manifest(name)) {
		return readManifest(n.manifest(name))
	}
	return readManifest(n.held(name))
}

func readManifest(path string) (*corev1.Pod, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	pod := &corev1.Pod{}
	if err := yaml.Unmarshal(text, pod); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return pod, nil
}

// processes returns the IDs of the processes that these held pods have started. Sidecars don't count: any other
// process may have a command line such as "sleep infinity" too.
func (n *Node) processes(pods ...string) (pids []int, err error) {
	var containers []*corev1.Container
	for _, pod := range pods {
		manifest, err := readManifest(n.held(pod))
		if err != nil {
			return nil, err
		}
		containers = append(containers, mainContainer(manifest))
	}
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, name := range files {
		line, _ := os.ReadFile(name) // the process may have exited
		argv := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(name)))
		if len(line) > 0 && pid > 0 && slices.ContainsFunc(containers, func(c *corev1.Container) bool { return discover.Starts(c, argv) }) {
			pids = append(pids, pid)
		}
	}
	return pids, err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
