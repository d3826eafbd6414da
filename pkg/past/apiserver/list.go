package apiserver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

var errInexact = errors.New("this API server can't show an earlier state")

func (t *table) pageSize() int64 {
	return cmp.Or(t.knownPage, registry.PageSize(t.resource.GroupResource()))
}

// objectsPerLook is how many listed objects cost as much as one more request.
func (t *table) objectsPerLook() int { return max(int(t.pageSize())/10, 5) }

// listing is a list, or one of its pages.
type listing struct {
	revision  int64
	objects   []sighting
	next      string // asks for the next page; empty for the last
	remaining *int64 // objects on the other pages; may be nil
}

// exactly returns the options for a list at a revision. Revision 0 is the present.
func exactly(s scope, revision, limit int64) metav1.ListOptions {
	options := metav1.ListOptions{FieldSelector: s.selector(), Limit: limit}
	if revision > 0 {
		options.ResourceVersion, options.ResourceVersionMatch = strconv.FormatInt(revision, 10), metav1.ResourceVersionMatchExact
	}
	return options
}

// page sends one list. Its error is not explained.
func (t *table) page(ctx context.Context, namespace string, options metav1.ListOptions, values bool) (found listing, err error) {
	var list interface {
		runtime.Object
		metav1.ListInterface
	}
	send := func() error {
		return t.source.request(ctx, func(ctx context.Context) (err error) {
			if values {
				list, err = t.source.objects.Resource(t.resource).Namespace(namespace).List(ctx, options)
			} else {
				list, err = t.source.names.Resource(t.resource).Namespace(namespace).List(ctx, options)
			}
			return err
		})
	}
	if t.large() && options.FieldSelector == "" && options.Limit > 1 {
		err = holding(ctx, t.source.largePage, send)
	} else {
		err = send()
	}
	if err != nil {
		return found, err
	}
	found = listing{next: list.GetContinue(), remaining: list.GetRemainingItemCount()}
	found.revision, err = strconv.ParseInt(list.GetResourceVersion(), 10, 64)
	if err != nil {
		return found, errElsewhere
	}
	if options.ResourceVersionMatch != "" && list.GetResourceVersion() != options.ResourceVersion {
		return found, errInexact
	}
	err = meta.EachListItem(list, func(object runtime.Object) error {
		s, err := t.sight(object)
		names, onlyMetadata := object.(*metav1.PartialObjectMetadata)
		if err == nil && onlyMetadata && found.revision < t.probed {
			s.outline, err = t.outlineOf(s, *names)
		}
		found.objects = append(found.objects, s)
		return err
	})
	return found, err
}

// revision lists at most one object at a revision, and returns the revision of the answer. For an earlier one it asks for a
// name, which the API server passes on to etcd: its cache may have states that etcd has compacted, but not for all types.
func (t *table) revision(ctx context.Context, at int64) (int64, error) {
	s := t.scope
	if at > 0 {
		s.name = cmp.Or(s.name, "kubectl-etcd")
	}
	if at > 0 && t.namespaced {
		s.namespace = cmp.Or(s.namespace, metav1.NamespaceDefault)
	}
	found, err := t.page(ctx, s.namespace, exactly(s, at, 1), false)
	if err != nil {
		return 0, t.explain(ctx, at, err)
	}
	return found.revision, nil
}

// list passes the objects of a scope at a revision to see, one page at a time, until that returns false. size is that of
// the first page.
func (t *table) list(ctx context.Context, s scope, revision int64, values bool, size int64, see func(listing) bool) error {
	switch {
	case revision > 0 && t.stalled.Load():
		return t.unread.Load()
	case revision > 0 && revision < t.source.compacted.Load():
		return forgotten(revision)
	}
	for options := exactly(s, revision, size); ; {
		page, err := t.page(ctx, s.namespace, options, values)
		switch unready := apierrors.IsTooManyRequests(err) && s.name != ""; {
		case apierrors.IsNotFound(err) && t.lacksAllAt(revision):
			return nil
		case unready && revision == 0: // the watch cache answers for a name in the present, and etcd at a revision
			now, err := t.source.reference.revision(ctx, 0)
			if err != nil {
				return err
			}
			return t.list(ctx, s, now, values, size, see)
		case err != nil:
			return t.explain(ctx, revision, err)
		case !see(page) || page.next == "":
			return nil
		}
		options = metav1.ListOptions{FieldSelector: s.selector(), Limit: t.pageSize(), Continue: page.next}
	}
}

// lacksAllAt reports whether a custom resource whose definition is gone counts as having no objects at a revision. A definition
// is removed after its last object, but that says nothing about the time before the source was opened.
func (t *table) lacksAllAt(revision int64) bool {
	served := t.custom() && t.probed > 0
	return served && (revision == 0 || revision > t.probed)
}

// collect is list for all pages, without values.
func (t *table) collect(ctx context.Context, s scope, revision int64) (all []sighting, err error) {
	err = t.list(ctx, s, revision, false, t.pageSize(), func(page listing) bool {
		all = append(all, page.objects...)
		return true
	})
	return all, err
}

// present lists the type as it is now, without values. From Kubernetes 1.31 on, the first page needs nothing from etcd. If a
// type with large objects has more pages, the watch cache is asked for all of it.
func (t *table) present(ctx context.Context) (all listing, err error) {
	size := int64(registry.UsualPage)
	if t.large() && t.scope.namespace == "" {
		size = registry.LargePage
	}
	err = t.list(ctx, t.scope, 0, false, size, func(page listing) bool {
		if all.revision == 0 && page.next != "" && t.large() {
			cached, err := t.page(ctx, t.scope.namespace, metav1.ListOptions{ResourceVersion: "0", Limit: t.pageSize()}, false) // the cache ignores the limit
			if err == nil && cached.next == "" && cached.revision >= page.revision {
				all = cached
				return false
			}
		}
		all.revision, all.objects = cmp.Or(all.revision, page.revision), append(all.objects, page.objects...)
		return true
	})
	all.revision = cmp.Or(all.revision, t.source.head.Load()) // without its definition, there is no answer
	return all, err
}

// hasOnly reports whether the API server counts as many objects in a scope as are known, so that there are no others. It
// doesn't ask if a list would cost little more.
func (t *table) hasOnly(ctx context.Context, s scope, revision int64, known int) (same bool, err error) {
	if known < 2*t.objectsPerLook() {
		return false, nil
	}
	err = t.list(ctx, s, revision, false, 1, func(page listing) bool {
		same = page.remaining != nil && int64(len(page.objects))+*page.remaining == int64(known)
		return false
	})
	return same, err
}

// collectBeside is collect if some of the objects are certain. If there are no others, they need no list.
func (t *table) collectBeside(ctx context.Context, s scope, revision int64, certain []sighting) ([]sighting, error) {
	if same, err := t.hasOnly(ctx, s, revision, len(certain)); same || err != nil {
		return certain, err
	}
	return t.collect(ctx, s, revision)
}

// sighting is an object in a list or a watch.
type sighting struct {
	key string
	version
	life identity
}

// sight reads an object. Its value has no resourceVersion, as in etcd, and is nil if only the metadata was asked for.
func (t *table) sight(object runtime.Object) (s sighting, err error) {
	o, err := meta.Accessor(object)
	if err != nil {
		return s, err
	}
	place := scope{o.GetNamespace(), o.GetName()}
	s = sighting{key: t.key(place), life: identity{uid: o.GetUID(), scope: place}, version: versionOf(o)}
	s.revision, err = strconv.ParseInt(o.GetResourceVersion(), 10, 64)
	if err != nil {
		return s, fmt.Errorf("%s has no revision: %w", o.GetName(), errInexact)
	}
	if whole, has := object.(interface{ MarshalJSON() ([]byte, error) }); has {
		o.SetResourceVersion("")
		s.value, err = whole.MarshalJSON()
	}
	return s, err
}

// outlineOf returns the outline of an object in an earlier list, or nil if its value may be needed.
func (t *table) outlineOf(s sighting, o metav1.PartialObjectMetadata) ([]byte, error) {
	options := t.source.options
	forUndo := options.Deletions || options.Writes
	if !forUndo || !t.remade() || !s.controlled {
		return nil, nil
	}
	o.APIVersion, o.Kind, o.ResourceVersion, o.ManagedFields = t.resource.GroupVersion().String(), t.kind, "", nil
	return json.Marshal(o)
}

// versionOf returns what the journal keeps of an object's metadata.
func versionOf(o metav1.Object) version {
	v := version{written: o.GetCreationTimestamp().Unix(), release: o.GetAnnotations()["meta.helm.sh/release-namespace"]}
	counts := o.GetGeneration() > 1 // some types keep the generation 1 for ever
	for _, entry := range o.GetManagedFields() {
		counts = counts || o.GetGeneration() == 1 && entry.Subresource == "status"
		if entry.Time != nil {
			v.written = max(v.written, entry.Time.Unix())
		}
	}
	if counts {
		v.content = crc32.ChecksumIEEE(fmt.Append(nil, o.GetGeneration(), o.GetLabels(), o.GetAnnotations()))
	}
	if end := o.GetDeletionTimestamp(); end != nil {
		began := end.Unix() - *cmp.Or(o.GetDeletionGracePeriodSeconds(), new(int64))
		v.marked, v.justMarked, v.written = true, v.written <= began, max(v.written, began)
	}
	for _, owner := range o.GetOwnerReferences() {
		v.owners = append(v.owners, owner.UID)
		v.controlled = v.controlled || owner.Controller != nil && *owner.Controller
	}
	if labels := o.GetLabels(); labels["owner"] == "helm" {
		v.helmStatus = labels["status"]
	}
	return v
}
