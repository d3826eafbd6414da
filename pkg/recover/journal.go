package recover

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// Journal is what a node remembers of a recovery.
type Journal struct {
	Node  Node  `json:"node"`
	State State `json:"state"`
	// NewRevision is the revision after which the new cluster starts writing.
	NewRevision int64   `json:"newRevision,omitempty"`
	Events      []Event `json:"events"`
	// Strays is kept for [Proof.Strays].
	Strays map[string][]string `json:"strayPods,omitempty"`
	// Before is the ID of the most recent previous recovery that was not abandoned, and Kept is the folder with its old
	// data.
	Before string `json:"before,omitempty"`
	Kept   string `json:"kept,omitempty"`

	leftOut []OtherMember // of the plan, if this node has made it
	// absent has the members that were lost or broken when the recovery ended, and what to say about each.
	absent map[string]string
	// untold is set until a run has come to the result of the recovery, without an error.
	untold bool
	// formerName is the member's name in the old data, if the plan has another.
	formerName string
	// machines is what the recovery has done to them, as far as this node's old data shows.
	machines keptMachines
}

// journalFile is a journal as it is stored.
type journalFile struct {
	*Journal
	Kind    node.Kind         `json:"hostKind,omitempty"`
	Service node.Service      `json:"hostService,omitzero"`
	LeftOut []OtherMember     `json:"leftOut,omitempty"`
	Absent  map[string]string `json:"absent,omitempty"`
	Untold  bool              `json:"untold,omitempty"`
	Former  string            `json:"formerName,omitempty"`

	Machines keptMachines `json:"machines,omitzero"`
}

// Event is a phase that a node reached.
type Event struct {
	Time  time.Time `json:"time"`
	Phase Phase     `json:"phase"`
	Vote  Vote      `json:"vote,omitempty"`
}

func (j *Journal) path() string { return filepath.Join(j.Node.home(), "journal.json") }

// undoable returns the ID of the last recovery that has changed something, and the folder with its old data.
func (j *Journal) undoable() (id, dir string) {
	switch {
	case j.State.Phase == Returned:
		return j.Before, j.Kept
	case j.State.Plan != nil:
		return j.State.Plan.ID, j.Node.old()
	}
	return "", ""
}

// owesResult reports whether the same command still means the finished recovery, and not a new one: it has ended within
// the last hour, and its run was interrupted before the result, or has failed.
func (j *Journal) owesResult() bool {
	return j.untold && len(j.Events) > 0 && time.Since(j.Events[len(j.Events)-1].Time).Abs() < time.Hour
}

// told records that a run has come to its result, unless another recovery has begun meanwhile.
func (j *Journal) told() {
	if now, _ := ReadJournal(j.Node.Kubernetes); now != nil && now.State.Plan != nil && now.State.Plan.ID == j.State.Plan.ID {
		now.untold = false
		_ = now.write() // otherwise the next run tests once more, and says so
	}
}

// ReadJournal returns the journal of the last recovery that this node took part in, or nil if there was none.
// Kubernetes is the folder that has kubeadm's manifests: /etc/kubernetes.
func ReadJournal(kubernetes string) (*Journal, error) {
	j, err := loadJournal(kubernetes)
	if j.outlived() {
		return nil, nil
	}
	return j, err
}

func loadJournal(kubernetes string) (*Journal, error) {
	j := &Journal{Node: Node{nodecheck.Node{Kubernetes: kubernetes, Kubelet: nodecheck.KubeletHealth}}}
	file, err := node.Load(j.path(), &journalFile{Journal: j})
	if file == nil {
		return nil, err
	}
	if _, err := file.Kind.Host(kubernetes, file.Service); err != nil {
		return nil, fmt.Errorf("read %s: %w", j.path(), err)
	}
	j.Node.Kind, j.Node.Service = file.Kind, file.Service
	j.leftOut, j.absent, j.untold, j.formerName = file.LeftOut, file.Absent, file.Untold, file.Former
	j.machines = file.Machines
	return j, nil
}

// Here returns the control plane node that this process runs on, and the journal of its last recovery, which is nil if
// there was none.
func Here() (*Node, *Journal, error) {
	journal, err := ReadJournal(nodecheck.Kubernetes)
	if err != nil {
		return nil, nil, err
	}
	if journal != nil && (!journal.State.finished() || journal.State.empty()) { // the manifests may have been moved away
		return &journal.Node, journal, nil
	}
	n, err := nodecheck.ReadNode("/")
	if err != nil {
		return nil, journal, err
	}
	return &Node{*n}, journal, nil
}

// IsUnderWay reports whether the journal in a node's folder kubernetes is of a recovery that has not ended.
func IsUnderWay(kubernetes string) (bool, error) {
	journal, err := ReadJournal(kubernetes)
	return journal.UnderWay(), err
}

// UnderWay reports whether the node's last recovery has not ended.
func (j *Journal) UnderWay() bool { return j != nil && j.State.UnderWay() }

// write saves the journal to disk before its contents are reported to anyone.
func (j *Journal) write() error {
	if err := os.MkdirAll(j.Node.home(), 0o700); err != nil {
		return err
	}
	return node.Save(j.path(), &journalFile{j, j.Node.Kind, j.Node.Service, j.leftOut, j.absent, j.untold, j.formerName, j.machines})
}
