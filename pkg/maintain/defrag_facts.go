package maintain

import (
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// DefragFacts is the state of the cluster that a defragmentation is planned from.
type DefragFacts struct {
	At       time.Time
	Overview etcd.Overview
	Around   map[etcd.ID]Around
	Backup   Backup
	Locked   time.Duration // when the lock of another command expires; 0 if there is none
	LockedBy string        // what that command does
	// LockUnseen is why the lock could not be read; empty if it was.
	LockUnseen string
	// Contents is the live data; nil if it was not measured.
	Contents *Contents
	// Nodes are the flags with which tune reaches the nodes, for the advice to raise the quota.
	Nodes []string
	// System is the distribution whose files and commands the advice names. If it is zero, it names kubeadm's.
	System distro.System
}

// Around is what is known about the surroundings of a member. Zero values mean unknown.
type Around struct {
	// Liveness is how long the member may fail its liveness probe before the kubelet restarts it.
	Liveness time.Duration
	// DiskFree is the free space on the disk of its data directory, in bytes.
	DiskFree *int64
	// Speed is how many bytes of a database in use the member rewrites per second, and SpeedFrom is
	// where that figure comes from.
	Speed     float64
	SpeedFrom string
	// APIServers are those that can reach etcd only through this member. Ours means that the caller
	// uses one of them.
	APIServers []string
	Ours       bool
	// Busy is what the member is doing that must not be interrupted, for example "is sending a
	// snapshot". Unseen is why that is unknown; empty if it is known.
	Busy   []string
	Unseen string
}

// Backup is the newest moment that can be restored.
type Backup struct {
	Newest time.Time
	Reason string // why Newest is unknown; empty if it is known
}

// Rule decides which members are worth defragmenting. The zero value selects all.
type Rule struct {
	MinFree          int64   // free bytes in the file
	MinFragmentation float64 // share of the file that is free
	MinQuotaUsage    float64 // share of the quota above which half of MinFree is enough
}

// DefaultRule returns the limits of OpenShift's operator (its defragcontroller) and, near the
// quota, those that users of etcd-defrag choose.
func DefaultRule() Rule { return Rule{MinFree: 100 << 20, MinFragmentation: 0.45, MinQuotaUsage: 0.8} }

// worth reports whether the member of a step is worth defragmenting.
func (r Rule) worth(s DefragStep) bool {
	return s.Free >= r.MinFree && s.Fragmentation >= r.MinFragmentation ||
		s.QuotaUsage > r.MinQuotaUsage && s.Free > r.MinFree/2
}

// DefragOptions configures PlanDefrag.
type DefragOptions struct {
	Rule Rule
	// ByRule skips members that are not worth it.
	ByRule bool
	// Force allows defragmentation in a cluster that loses its quorum while one member pauses.
	Force bool
	// Speed is how many bytes per second the disks rewrite, according to the user; 0 if unknown.
	Speed float64
	// MaxPause is the longest allowed pause; 0 means that only the liveness probes limit it.
	MaxPause time.Duration
	// Compact deletes the history first.
	Compact bool
}

// Action is the kind of a step.
type Action string

// Actions of a DefragPlan, in its order.
const (
	ActionCompact Action = "compact"
	ActionDefrag  Action = "defrag"
	ActionMove    Action = "move-leader"
	ActionDisarm  Action = "disarm"
)

// DefragStep is one step. All but ActionCompact and ActionDisarm concern one member.
type DefragStep struct {
	Action Action  `json:"action"`
	Member string  `json:"member,omitempty"`
	ID     etcd.ID `json:"id,omitzero"`
	Leader bool    `json:"leader,omitempty"` // the member was the leader when the plan was made
	// To is the member that becomes the leader.
	To   string  `json:"to,omitempty"`
	ToID etcd.ID `json:"toID,omitzero"`
	// Revision is the oldest one that ActionCompact keeps.
	Revision int64 `json:"revision,omitempty"`

	DBSize        int64         `json:"dbSize,omitempty"`      // bytes
	DBSizeInUse   int64         `json:"dbSizeInUse,omitempty"` // bytes; the disk needs this much free space
	Free          int64         `json:"free,omitempty"`        // bytes that will be freed
	Fragmentation float64       `json:"fragmentation,omitempty"`
	QuotaUsage    float64       `json:"quotaUsage,omitempty"`
	Pause         time.Duration `json:"pause,omitempty"` // about how long the member will not answer
	PauseFrom     string        `json:"pauseFrom,omitempty"`
	// Limit is the longest allowed pause: half the time after which the kubelet restarts the
	// member, or MaxPause if that is less; 0 if unknown.
	Limit time.Duration `json:"limit,omitempty"`
	// speed is the speed that Pause was estimated with.
	speed float64
}

// estimate returns how long a step takes at a speed in bytes per second.
func (s DefragStep) estimate(speed float64) time.Duration {
	return shortestPause + time.Duration(float64(s.DBSizeInUse)/speed*float64(time.Second))
}

// SkippedMember is a member that is not defragmented.
type SkippedMember struct {
	Member string `json:"member"`
	Why    string `json:"why"`
}

// DefragPlan lists what would be done, in order. If it has Refusals, nothing is done.
type DefragPlan struct {
	Steps    []DefragStep      `json:"steps"`
	Skipped  []SkippedMember   `json:"skipped,omitempty"`
	Refusals []Refusal         `json:"refusals,omitempty"`
	Warnings []warning.Warning `json:"warnings,omitempty"`
	Gain     int64             `json:"gain"` // bytes, of all members together
	Leader   etcd.ID           `json:"leader,omitzero"`
	Members  []etcd.ID         `json:"members"` // the member list when the plan was made, sorted
	Force    bool              `json:"force,omitempty"`

	moreRoom command.Text // what is left to do if the plan frees too little
	system   distro.System
}

// Empty reports whether there is nothing to do.
func (p DefragPlan) Empty() bool { return len(p.Steps) == 0 }
