package recover

import (
	"cmp"
	"errors"
	"math"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// ErrUnsupported is returned on nodes that neither kubeadm nor k3s has set up.
var ErrUnsupported = errors.New("recover supports only control plane nodes that kubeadm or k3s has set up")

// ManagedError is returned if another tool manages the etcd.
type ManagedError struct{ Owner discover.Owner }

func (e *ManagedError) Error() string { return e.Owner.Kind + " manages this etcd" }

// Node describes where a control plane node keeps the files that a recovery changes.
type Node struct {
	Member     string   `json:"member"`     // the name of its etcd member
	Host       string   `json:"host"`       // where the other members reach it
	PeerURLs   []string `json:"peerURLs"`   // of that member
	DataDir    string   `json:"dataDir"`    // of etcd
	Kubernetes string   `json:"kubernetes"` // the folder that has the journal, and kubeadm's manifests and pki
	Health     string   `json:"health"`     // the URL where etcd reports its health
	APIServer  string   `json:"apiServer"`  // the address of the node's own API server
	Kubelet    string   `json:"kubelet"`    // the URL where the kubelet reports its health

	LogDir string `json:"logDir,omitempty"` // of etcd's --wal-dir; empty if the log is where it usually is

	kind    node.Kind    // of its Host
	service node.Service // zero with static pods
}

const kubeletHealth = "http://127.0.0.1:10248/healthz"

var (
	controllerParts = []node.Part{node.ControllerManager, node.Scheduler}
	clientParts     = append([]node.Part{node.APIServer}, controllerParts...)
	allParts        = append([]node.Part{node.Etcd}, clientParts...)
)

// Runner returns how this node runs its control plane. It works only on that node.
func (n *Node) Runner() node.Host { return n.host() }

// name returns the name of the node in Kubernetes.
func (n *Node) name() string { return cmp.Or(n.service.Node, n.Member) }

// logPlace says where the log of a part is.
func (n *Node) logPlace(p node.Part) string {
	if n.host().Pod(p) {
		return "/var/log/pods"
	}
	return "the journal (" + n.host().System().Log() + ")"
}

func (n *Node) host() node.Host {
	host, err := n.kind.Host(n.Kubernetes, n.service)
	if err != nil {
		panic(err) // ReadJournal has refused it
	}
	return host
}

// CheckFree returns an error unless etcd's disk has room for a snapshot of this size, and for the data built from it.
func (n *Node) CheckFree(size int64) error {
	size = min(size, math.MaxInt64/8)
	return restore.CheckFree("the new data", 2*size+n.logSize()+n.copiedAtStart(size), restore.WorkDir(n.DataDir))
}

// The folders of a recovery. The first has the journal and the manifests of the pods that must not run; the second is
// on etcd's own disk, so that data can be put in place by a rename.
func (n *Node) home() string { return filepath.Join(n.Kubernetes, "recover") }
func (n *Node) data() string { return filepath.Join(n.DataDir, "recover") }

// Leftovers returns the folder that a user deletes after a recovery. It has the old data.
func (n *Node) Leftovers() string { return n.data() }

func (n *Node) fresh() string { return filepath.Join(n.data(), "new") }
func (n *Node) old() string   { return filepath.Join(n.data(), "old") }

func database(dataDir string) string { return filepath.Join(dataDir, "member", "snap", "db") }

// SnapshotPath is where the node keeps the snapshot to restore, at most until the recovery has ended.
func (n *Node) SnapshotPath() string { return filepath.Join(n.data(), "snapshot.db") }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
