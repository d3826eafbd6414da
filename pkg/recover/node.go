package recover

import (
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// Node is a control plane node, with the folders and the steps of a recovery.
type Node struct{ nodecheck.Node }

var (
	controllerParts = []node.Part{node.ControllerManager, node.Scheduler}
	clientParts     = append([]node.Part{node.APIServer}, controllerParts...)
	allParts        = append([]node.Part{node.Etcd}, clientParts...)
)

// Obstacles returns what would make any recovery fail on this node. [Node.Lacks] and [Node.Meet] find those that depend
// on the data and on the other nodes.
func (n *Node) Obstacles() []nodecheck.Obstacle {
	found := n.Node.Obstacles()
	if _, err := n.trust(); err != nil {
		const fix = "give etcd a --peer-cert-file, a --peer-key-file and a --peer-trusted-ca-file"
		found = append(found, n.Own(nodecheck.NewObstacle(nodecheck.CertificateKind, err.Error(), fix))...)
	}
	return found
}

// logPlace says where the log of a part is.
func (n *Node) logPlace(p node.Part) string {
	if n.Runner().Pod(p) {
		return "/var/log/pods"
	}
	return "the journal (" + n.Runner().System().Log() + ")"
}

// copiedAtStart returns the bytes that k3s needs to start with the data of a snapshot of this size. It copies its whole
// data directory, which then has the old data, the new, and the snapshot.
func (n *Node) copiedAtStart(size int64) int64 {
	if n.Kind != node.K3s {
		return 0
	}
	room := 2 * size
	_ = filepath.WalkDir(n.DataDir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !strings.Contains(path, "/recover/received/") && path != n.snapshotPath() {
			if info, err := entry.Info(); err == nil { // a running etcd deletes old logs
				room += info.Size()
			}
		}
		return nil
	})
	return room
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

// snapshotPath is where the node keeps the snapshot to restore, at most until the recovery has ended.
func (n *Node) snapshotPath() string { return filepath.Join(n.data(), "snapshot.db") }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
