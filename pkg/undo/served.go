package undo

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/metadata"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// merge adds the objects of a later plan, so that [Plan.missingOnServer] checks them too. It also adds those that the later plan finds
// still being deleted, lost with an encrypted owner, or replaced by another object since they were written.
func (p *Plan) merge(other *Plan) {
	written := namesOf(p.Objects)
	for _, left := range other.Left {
		isKnown := func(known Left) bool { return known.Object.Object == left.Object.Object }
		replaced := left.Reason.Code == reason.Replaced && written[left.Object.Object] && !left.holdsData() // the check itself finds those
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

// keepOnlyCollected keeps only the objects that the garbage collector deleted by mistake: those whose owners exist. The
// others were deleted on purpose. An encrypted object may have an owner.
func (p *Plan) keepOnlyCollected() {
	gone, collected := map[types.UID]bool{}, map[string]bool{}
	for _, o := range p.Objects { // owners first
		if o.opaque() && !p.Target.isRoot(o) || slices.ContainsFunc(o.owners(), func(owner metav1.OwnerReference) bool { return !gone[owner.UID] }) {
			collected[o.stored.Key] = true
		} else {
			gone[o.UID] = true
		}
	}
	p.Objects = slices.DeleteFunc(p.Objects, func(o Object) bool { return !collected[o.stored.Key] && !collected[o.service] })
}

// replacedBy reports whether another object with this UID has taken the place of one whose data no controller can make
// again, such as a password. A UID is empty if its value is encrypted.
func (o Object) replacedBy(uid types.UID) bool {
	return o.UID != "" && uid != "" && o.UID != uid && o.holdsData()
}

func (o Object) holdsData() bool {
	return slices.Contains([]string{"secrets", "configmaps", "persistentvolumeclaims"}, o.Resource)
}

// missingOnServer returns the plan's objects that the API server doesn't have, or is deleting, and those whose data was replaced.
func (p *Plan) missingOnServer(ctx context.Context, client metadata.Interface, mapper meta.RESTMapper) ([]Object, error) {
	type place struct {
		resource  schema.GroupVersionResource
		namespace string
	}
	places := map[place][]Object{}
	resources := map[schema.GroupVersionResource]schema.GroupVersionResource{} // kubectl's mapper reads all types for each answer
	for _, o := range p.Objects {
		partial := schema.GroupVersionResource{Group: o.Group, Resource: o.Resource}
		if o.meta != nil {
			partial.Group = o.meta.GroupVersionKind().Group
		}
		if resources[partial].Empty() {
			resource, err := mapper.ResourceFor(partial)
			if meta.IsNoMatchError(err) { // the mapper may have read the types before the definition was back
				meta.MaybeResetRESTMapper(mapper)
				resource, err = mapper.ResourceFor(partial)
			}
			if err != nil {
				return nil, fmt.Errorf("find resource %s: %w", o.ResourceName(), err)
			}
			resources[partial] = resource
		}
		at := place{resources[partial], o.Namespace}
		places[at] = append(places[at], o)
	}
	var missing []Object
	for at, objects := range places {
		shown := map[string]types.UID{}
		options := metav1.ListOptions{Limit: 500}
		for more := true; more; more = options.Continue != "" {
			list, err := client.Resource(at.resource).Namespace(at.namespace).List(ctx, options)
			if err != nil {
				return nil, fmt.Errorf("list %s: %w", at.resource.Resource, err)
			}
			for _, o := range list.Items {
				if o.DeletionTimestamp == nil {
					shown[o.Name] = o.UID
				}
			}
			options.Continue = list.Continue
		}
		for _, o := range objects {
			if uid, exists := shown[o.Name]; !exists || o.replacedBy(uid) {
				missing = append(missing, o)
			}
		}
	}
	return missing, nil
}

// missingIn is [Plan.missingOnServer] without an API server.
func (p *Plan) missingIn(ctx context.Context, s past.Source) ([]Object, error) {
	keys := make([]string, len(p.Objects))
	for i, o := range p.Objects {
		keys[i] = o.stored.Key
	}
	now, err := s.Newest(ctx, keys)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(p.Objects), func(o Object) bool {
		kv, exists := now[o.stored.Key]
		there, unread := registry.Metadata(kv.Value)
		return exists && (unread != nil || there.DeletionTimestamp == nil && !o.replacedBy(there.UID))
	}), nil
}
