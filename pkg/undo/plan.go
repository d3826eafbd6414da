package undo

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

const (
	namespaces = "namespaces"
	crds       = "customresourcedefinitions"
)

// ErrTerminating means that the deletion has begun, but has not ended.
var ErrTerminating = hint.New("it is still being deleted",
	hint.Outcome.Say("see what blocks its deletion: kubectl get namespaces -o yaml; once it is gone, run this again: %s", rerun.Same()))

// Target is the object to bring back, or several objects of one type.
type Target struct {
	// The object. For several objects it has no name, and no namespace if they can be in any.
	registry.Object
	Selector Selector `json:"selector,omitzero"` // for several objects
	// Cancels lets a plan cancel a deletion that a finalizer holds up, where that is safe: see [Object.Held].
	Cancels bool `json:"-"`

	key    string // for several objects: the prefix of their keys, which ends with a slash
	prefix string // the prefix of all keys of the API servers, which ends with a slash
	chosen map[registry.Object]bool
}

// NewTarget returns the target for an object. group is its group in the API, for example "apps", and prefix the
// prefix of the API servers' keys, for example "/registry". If the object has no name, set a Selector.
func NewTarget(prefix, group string, o registry.Object) Target {
	t := Target{key: registry.Key(prefix, group, o), prefix: strings.TrimSuffix(prefix, "/") + "/"}
	if o.Name == "" {
		t.Object, _ = t.parse(t.key + "any")
		t.Name = ""
		return t
	}
	t.Object, _ = t.parse(t.key) // so that it equals the objects of other parsed keys
	t.chosen = map[registry.Object]bool{t.Object: true}
	return t
}

// parse is like [registry.ParseKey], but accepts any prefix of the API servers.
func (t Target) parse(key string) (registry.Object, bool) {
	return registry.ParseKey([]byte("/registry/" + strings.TrimPrefix(key, t.prefix)))
}

// Key returns the key of the target.
func (t Target) Key() string { return t.key }

// Prefix returns the prefix of all keys of the API servers, for example "/registry/".
func (t Target) Prefix() string { return t.prefix }

// Is reports whether an object is the target, or one of its objects.
func (t Target) Is(o registry.Object) bool { return t.chosen[o] }

// contains reports whether an object is the target, is in the target's namespace, or is a custom resource of the
// target.
func (t Target) contains(o registry.Object) bool {
	return t.chosen[o] || t.chosen[namespaceOf(o)] || t.chosen[definitionOf(o)]
}

// namespaceOf returns the namespace of an object.
func namespaceOf(o registry.Object) registry.Object {
	return registry.Object{Resource: namespaces, Name: o.Namespace}
}

// outside reports whether an object is outside the target's usual scope. Anyone who can write to an archive can plant
// such objects.
func (t Target) outside(o registry.Object) bool {
	return !t.contains(o) && (o.Namespace == "" || t.Resource == namespaces || t.Namespace != "" && t.Namespace != o.Namespace)
}

// definitionOf returns the CustomResourceDefinition of a custom resource.
func definitionOf(o registry.Object) registry.Object {
	return registry.Object{Group: "apiextensions.k8s.io", Resource: crds, Name: o.Resource + "." + o.Group}
}

// Object is a deleted object.
type Object struct {
	registry.Object
	Kind string    `json:"kind,omitempty"` // empty if its value is encrypted
	UID  types.UID `json:"uid,omitempty"`
	Risk string    `json:"risk,omitempty"` // what may be wrong with it when it is back
	// Held is set if the object still exists, and its deletion is cancelled. It names what the deletion waits for.
	Held string `json:"held,omitempty"`

	stored  past.Lost
	meta    *metav1.PartialObjectMetadata // nil if its value is encrypted
	depth   int                           // levels of owners above it, among the objects that come back
	service string                        // key of the Service that an IP address belongs to
}

// Stored returns the object's key, and the value that comes back.
func (o Object) Stored() past.KeyValue { return o.stored.KeyValue }

// holdsOthers reports whether the object is a namespace or a definition, which must exist before its objects.
func (o Object) holdsOthers() bool {
	return o.Resource == crds || o.Resource == namespaces && o.Group == ""
}

// Left is an object that is not written back, and why.
type Left struct {
	Object
	Reason reason.Reason `json:"reason"`
	// Differs has the paths of the fields in which the object that has its name now differs. For a claim, Volume is the
	// volume that still has its data.
	Differs []string `json:"differs,omitempty"`
	Volume  string   `json:"volume,omitempty"`

	newUID bool // the API server can create it, with another UID
}

// IsMadeAgain reports whether an equal object has its name now, or one that its controller has made. A ServiceAccount doesn't
// count: that of a new namespace is not compared, and may lack its pull secrets.
func (l Left) IsMadeAgain() bool {
	return l.Reason.Code == reason.ExistsAgain && l.Resource != "serviceaccounts"
}

// Plan is what would be written back. It holds the objects' values in memory, so it can still run if etcd is compacted
// while the user reviews it.
type Plan struct {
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

	Cautions Cautions `json:"-"`
	// At is the time of the state that comes back, if the user has named one, or if it is from a backup. ByRevision
	// means that the user has named a revision.
	At         time.Time `json:"-"`
	ByRevision bool      `json:"-"`

	kept      keptObjects  // what it was planned from
	say       func(string) // gets what goes wrong during a write; may be nil
	step      func(string) // gets what a write does or waits for; may be nil
	undeleter *undeleter   // nil for the plans on the way to that of Prepare
}

// announce says what a write does or waits for from now on.
func (p *Plan) announce(text string) {
	if p.step != nil {
		p.step(text)
	}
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
// user hasn't named, it leaves out those that would be gone without the deletion too.
func (p *Plan) StillDeleted(done Outcome) []Left {
	return slices.DeleteFunc(slices.Concat(p.Left, done.Conflict), func(left Left) bool {
		return left.Reason.Code == reason.ExistsAgain || left.Reason.IsOver() && !p.Target.Is(left.Object.Object)
	})
}

// ErrOtherCluster means that the objects are from another cluster.
var ErrOtherCluster = hint.New("these objects are from another cluster",
	hint.Plain.Say("nothing was changed; to copy them into this cluster anyway: %s", rerun.Add("--through-api")))

// otherCluster compares the clusters that a source had at two revisions.
func otherCluster(ctx context.Context, s past.Source, target Target, then, now int64) (bool, error) {
	before, err := clusterUID(ctx, s, target, then)
	if err != nil || before == "" {
		return false, err
	}
	after, err := clusterUID(ctx, s, target, now)
	return after != "" && after != before, err
}

// clusterUID returns the UID of the namespace kube-system, which lives as long as its cluster, or "" if there is none.
func clusterUID(ctx context.Context, s past.Source, target Target, revision int64) (types.UID, error) {
	kv, err := past.Get(ctx, s, registry.Key(target.prefix, "", registry.Object{Resource: namespaces, Name: metav1.NamespaceSystem}), revision)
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

// deletedAt is when a client asked for the deletion.
func deletedAt(last *past.KeyValue) *time.Time {
	if last == nil {
		return nil
	}
	object, err := registry.Metadata(last.Value)
	if err != nil || object.DeletionTimestamp == nil {
		return nil
	}
	at := object.DeletionTimestamp.Time
	if grace := object.DeletionGracePeriodSeconds; grace != nil {
		at = at.Add(-time.Duration(*grace) * time.Second)
	}
	return &at
}
