package planner

import (
	"context"
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// world is what was deleted between two revisions, and what is there now.
type world struct {
	podRanges map[string]string // of the existing Nodes, each with the name of its Node; nil until it is needed

	source    past.Source
	target    Target
	then, now int64
	lost      []*Object
	guessed   map[string]bool    // the keys of encrypted objects that probably belong to the target
	remaining []registry.Object  // see Input
	postponed map[types.UID]bool // the objects that wait for them
	replaced  map[types.UID]bool // the objects whose names others have now
	waited    bool               // the deletions that were under way had time to end

	unreadable map[string]bool // the keys of the values that the API servers are known not to read

	// back has the objects that come back, as far as is known so far.
	back map[registry.Object]*Object
	uids map[types.UID]bool
	// rebuilt has the objects that Kubernetes recreates. Their dependents are recreated with them.
	rebuilt map[types.UID]bool

	again       map[string]past.KeyValue // the current values of keys that were deleted
	namespaces  map[string]bool          // whether they exist
	definitions map[string]*unstructured.Unstructured
	alone       map[string]bool // by directory and encryption key: whether all existing values use other keys
}

func (w *world) add(lost past.Lost) { w.lost = append(w.lost, w.target.LostObject(lost)) }

// belong selects the target's objects, their dependents, and the contents of any namespaces and definitions among them.
func (w *world) belong() []*Object {
	w.back, w.uids, w.rebuilt = map[registry.Object]*Object{}, map[types.UID]bool{}, map[types.UID]bool{}
	w.definitions, w.alone = map[string]*unstructured.Unstructured{}, map[string]bool{}
	var found []*Object
	rest := slices.Clone(w.lost)
	for before := -1; before != len(found); {
		before = len(found)
		rest = slices.DeleteFunc(rest, func(o *Object) bool {
			related := w.target.Contains(o.Object) || w.guessed[o.Lost.Key] || slices.ContainsFunc(o.Owners(), w.comesBack)
			belongs := related ||
				w.back[NamespaceOf(o.Object)] != nil || w.back[DefinitionOf(o.Object)] != nil
			if belongs {
				found = append(found, o)
				w.back[o.Object] = o
				if o.UID != "" {
					w.uids[o.UID] = true
				}
			}
			return belongs
		})
	}
	return found
}

func (w *world) comesBack(owner metav1.OwnerReference) bool { return w.uids[owner.UID] }

func (w *world) leave(o *Object) {
	delete(w.back, o.Object)
	delete(w.uids, o.UID)
}

// find returns an object that comes back or currently exists, and nil otherwise. group is the API group.
func (w *world) find(ctx context.Context, group string, o registry.Object) (*unstructured.Unstructured, error) {
	key := registry.Key(w.target.prefix, group, o)
	o, _ = w.target.Parse(key)
	if back := w.back[o]; back != nil {
		return registry.Decode(back.Lost.Value)
	}
	return w.get(ctx, key)
}

// get decodes an existing object. It returns nil if there is none, or if it can't be decoded.
func (w *world) get(ctx context.Context, key string) (*unstructured.Unstructured, error) {
	kv, err := past.Get(ctx, w.source, key, w.now)
	if err != nil || kv == nil {
		return nil, err
	}
	object, err := registry.Decode(kv.Value)
	if err != nil {
		return nil, nil //nolint:nilerr // what it says is not known then
	}
	return object, nil
}

// reference is the UID that an object gives for its owner, and the revision at which it was written.
type reference struct {
	uid     types.UID
	written int64
}

// living returns the objects' owners that currently exist and are not being restored with them.
func (w *world) living(ctx context.Context, objects []*Object) (map[types.UID]bool, error) {
	type place struct{ namespace, name string }
	wanted := map[place][]types.UID{}    // an owner is in the same namespace, or cluster-scoped
	anywhere := map[string][]types.UID{} // the garbage collector leaves a cluster-scoped object alone if its owner has a namespace
	named := map[registry.Object]reference{}
	for _, o := range objects {
		for _, owner := range o.Owners() {
			if !w.comesBack(owner) {
				if o.Namespace == "" {
					anywhere[owner.Name] = append(anywhere[owner.Name], owner.UID)
				}
				for _, name := range history.OwnerNames(o.Namespace, []metav1.OwnerReference{owner}) {
					named[name] = reference{owner.UID, o.Lost.ModRevision}
				}
				for _, at := range []place{{o.Namespace, owner.Name}, {"", owner.Name}} {
					wanted[at] = append(wanted[at], owner.UID)
				}
			}
		}
	}
	alive := map[types.UID]bool{}
	if len(wanted) == 0 {
		return alive, nil
	}
	uidsOf := func(o registry.Object) []types.UID {
		return slices.Concat(wanted[place{o.Namespace, o.Name}], anywhere[o.Name])
	}
	mayOwn := func(kv past.KeyValue) bool {
		o, _ := w.target.Parse(kv.Key)
		return len(uidsOf(o)) > 0
	}
	for owner, err := range past.Select(ctx, w.source, w.target.All(), w.now, mayOwn) {
		if err != nil {
			return nil, err
		}
		o, _ := w.target.Parse(owner.Key)
		if meta, err := registry.Metadata(owner.Value); err == nil && slices.Contains(uidsOf(o), meta.UID) && meta.DeletionTimestamp == nil {
			alive[meta.UID] = true
		} else if errors.Is(err, registry.ErrEncrypted) && owner.CreateRevision < named[o].written { // it has had that name all along
			alive[named[o].uid] = true
		}
	}
	return alive, nil
}

// leaveOpenShift names what OpenShift's second API server had in the target's namespace: Routes, for example. It
// has a prefix of its own, and its objects are not written back.
func (w *world) leaveOpenShift(ctx context.Context, plan *Plan) error {
	if !w.target.Has(NamespaceType) || w.target.prefix != "/kubernetes.io/" {
		return nil
	}
	span := past.Span{From: "/openshift.io/", End: "/openshift.io0"}
	want := func(key string) bool {
		o, ok := registry.ParseKey([]byte(key))
		return ok && w.target.Contains(o)
	}
	for lost, err := range past.Gone(ctx, w.source, span, w.then, w.now, want) {
		if errors.Is(err, past.ErrForgotten) {
			plan.Notes = append(plan.Notes, Note{Text: "objects of OpenShift's own API server, such as Routes, don't come back"})
			return nil
		}
		if err != nil {
			return err
		}
		o := Object{Lost: lost}
		o.Object, _ = registry.ParseKey([]byte(lost.Key))
		plan.Left = append(plan.Left, Left{Object: o, Reason: reason.Of(reason.OpenShift)})
	}
	return nil
}

// LostWith returns the objects of a target, and all that belongs to them, that were deleted between two revisions or are being deleted.
func LostWith(ctx context.Context, s past.Source, target Target, then, now int64) ([]*Object, error) {
	w := &world{target: target}
	for lost, err := range past.GoneOrGoing(ctx, s, target.All(), then, now, target.Lasts) {
		if err != nil {
			return nil, err
		}
		w.add(lost)
	}
	return w.belong(), nil
}
