package planner

import (
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// ErrTerminating means that the deletion has begun, but has not ended.
var ErrTerminating = hint.New("it is still being deleted",
	hint.Outcome.Say("see what blocks its deletion: kubectl get namespaces -o yaml; once it is gone, run this again: %s", rerun.Same()))

// Plan is what would be written back. It holds the objects' values in memory, so it can still run if etcd is compacted
// while the user reviews it.
type Plan struct {
	Within string `json:"-"` // the only namespace that a revert has looked at, or ""

	Target    Target     `json:"target"`
	Revision  int64      `json:"revision,omitempty"`  // revision to restore from; if 0, each object as it was before its deletion
	DeletedAt *time.Time `json:"deletedAt,omitempty"` // by the API server's clock; nil if unknown
	Objects   []Object   `json:"objects"`             // objects that come back, owners first
	NewUID    []Left     `json:"newUID,omitempty"`    // objects that the API server has to create, with new UIDs
	Rebuilt   []Left     `json:"rebuilt,omitempty"`   // objects that Kubernetes recreates automatically
	Left      []Left     `json:"left,omitempty"`      // objects that stay deleted
	// Checked is how many of the objects Kubernetes' garbage collector would delete at once, unless
	// [forgetOwners] makes it forget that their owners were gone.
	Checked int    `json:"checked,omitempty"`
	Notes   []Note `json:"notes,omitempty"` // notes on the objects that come back
	// OtherCluster means that this is the history of another cluster, whose objects come back only as copies.
	OtherCluster bool `json:"otherCluster,omitempty"`
	// ByAPIServer means that the objects were read without access to etcd, and all come back as copies, with new UIDs.
	ByAPIServer bool `json:"byAPIServer,omitempty"`
	// Unread are the types that could not be listed for a period. Their deleted objects are missing from the plan.
	Unread []string `json:"unread,omitempty"`

	// Actions are those that an undo takes back. Steps are for the objects that exist, or come back first.
	Actions []history.Action `json:"actions,omitempty"`
	Steps   []change.Step    `json:"steps,omitempty"`
	// Stepped are the objects that an undo gives an earlier content than the last one, including those that already have it.
	Stepped map[registry.Object]bool `json:"-"`

	Cautions Cautions `json:"-"`
	// At is the time of the state that comes back, if the user has named one, or if it is from a backup. ByRevision
	// means that the user has named a revision.
	At         time.Time `json:"-"`
	ByRevision bool      `json:"-"`

	Input Input `json:"-"` // what it was planned from
}

// decide fills in a plan from the objects that were lost.
func (w *world) decide(ctx context.Context, p *Plan) error {
	others, err := w.guess(ctx, p)
	if err != nil {
		return err
	}
	if err := w.adoptMarked(ctx); err != nil {
		return err
	}
	w.leaveOwnedByEncrypted(p)
	if err := w.sort(ctx, p); err != nil {
		return err
	}
	if len(others) > 0 {
		p.Notes = append(p.Notes, Note{Text: noteUnknown, Objects: others})
	}
	return w.leaveOpenShift(ctx, p)
}

// StillDeleted returns what doesn't exist after the write, or exists with other content. Of the objects that the
// user hasn't named, it leaves out those that would be gone without the deletion too. conflicts are those of the writer.
func (p *Plan) StillDeleted(conflicts ...Left) []Left {
	return slices.DeleteFunc(slices.Concat(p.Left, conflicts), func(left Left) bool {
		changesBack := left.Reason.HasSuccessor() && p.Stepped[left.Object.Object]
		over := left.Reason.IsOver() && !p.Target.Is(left.Object.Object)
		return changesBack || over || left.Reason.Code == reason.ExistsAgain
	})
}

// ErrOtherCluster means that the objects are from another cluster.
var ErrOtherCluster = hint.New("these objects are from another cluster",
	hint.Plain.Say("nothing was changed; to copy them into this cluster anyway: %s", rerun.Add("--through-api")))

// otherCluster compares the clusters that a source had at two revisions.
func otherCluster(ctx context.Context, s past.Source, target Target, then, now int64) (bool, error) {
	before, err := ClusterUID(ctx, s, target, then)
	if err != nil || before == "" {
		return false, err
	}
	after, err := ClusterUID(ctx, s, target, now)
	return after != "" && after != before, err
}

// ClusterUID returns the UID of the namespace kube-system, which lives as long as its cluster, or "" if there is none.
func ClusterUID(ctx context.Context, s past.Source, target Target, revision int64) (types.UID, error) {
	kv, err := past.Get(ctx, s, registry.Key(target.prefix, "", registry.Object{Resource: NamespaceType, Name: metav1.NamespaceSystem}), revision)
	if past.IsUnread(err) { // an API server has only its own cluster
		return "", nil
	}
	if err != nil || kv == nil {
		return "", err
	}
	object, err := registry.Metadata(kv.Value)
	if err != nil {
		return "", fmt.Errorf("read namespace %s, which tells clusters apart: %w", metav1.NamespaceSystem, err)
	}
	return object.UID, nil
}

// Cautions are what the user should know before a plan runs.
type Cautions struct {
	// Accidents is set if the period has several separate ones. Now is the time by the cluster's clock, or zero for a backup.
	Accidents []history.Accident
	Now       time.Time
	// RestartCollector means that no API server is used, so the garbage collector deletes the plan's Checked objects again,
	// unless it is restarted first.
	RestartCollector bool
	OtherEtcds       []string // the types that don't come back, because they are in another etcd
	PastAdmission    bool     // objects are written directly to etcd
	// ForgottenFrom is the time from which etcd may forget the objects. It is zero if that is unknown, or a backup has them.
	ForgottenFrom time.Time
	// Terminating are the objects whose deletion has to end first. It destroys the disks of the Endangered volumes, unless
	// their reclaim policy is changed in time. Protects means that the run tries that before anything else.
	Terminating []Object
	Endangered  []string
	Protects    bool
	// Redoers would do again what the steps take back.
	Redoers []Redoer
}

// Redoer is a tool that keeps objects as a repository says.
type Redoer struct {
	Tool  string
	Pause string // the command line that makes it stop
}

// Writes reports whether there is anything to bring back.
func (p *Plan) Writes() bool { return len(p.Objects)+len(p.NewUID) > 0 }

// Acts reports whether the plan changes the cluster. It protects endangered volumes even if nothing can come back.
func (p *Plan) Acts() bool {
	protects := p.Cautions.Protects && len(p.Cautions.Endangered) > 0
	return p.Writes() || protects || slices.ContainsFunc(p.Steps, func(s change.Step) bool { return s.Acts() })
}

// Merge adds the objects of a later plan, so that [missingOnServer] checks them too. It also adds those that the later plan finds
// still being deleted, lost with an encrypted owner, or replaced by another object since they were written.
func (p *Plan) Merge(other *Plan) {
	written := NamesOf(p.Objects)
	for _, left := range other.Left {
		isKnown := func(known Left) bool { return known.Object.Object == left.Object.Object }
		replaced := left.Reason.Code == reason.Replaced && written[left.Object.Object] && !left.HoldsData() // the check itself finds those
		lost := left.Reason.IsTerminating() || left.Reason.Code == reason.EncryptedOwner
		if (lost || replaced) && !slices.ContainsFunc(p.Left, isKnown) {
			p.Left = append(p.Left, left)
		}
	}
	for _, o := range other.Objects {
		p.Left = slices.DeleteFunc(p.Left, func(left Left) bool { return left.Object.Object == o.Object })
		if !slices.ContainsFunc(p.Objects, func(known Object) bool { return known.Object == o.Object }) {
			p.Objects = append(p.Objects, o)
		}
	}
}

// KeepOnlyCollected keeps only the objects that the garbage collector deleted by mistake: those whose owners exist. The
// others were deleted on purpose. An encrypted object may have an owner.
func (p *Plan) KeepOnlyCollected() {
	gone, collected := map[types.UID]bool{}, map[string]bool{}
	for _, o := range p.Objects { // owners first
		if o.opaque() && !p.Target.IsRoot(o) || slices.ContainsFunc(o.Owners(), func(owner metav1.OwnerReference) bool { return !gone[owner.UID] }) {
			collected[o.Lost.Key] = true
		} else {
			gone[o.UID] = true
		}
	}
	p.Objects = slices.DeleteFunc(p.Objects, func(o Object) bool { return !collected[o.Lost.Key] && !collected[o.ServiceKey] })
}
