package undo

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// This file has the order in which the objects of a plan are written. The plan itself has them by their depth below their owners.

// partition returns the objects for which is reports false, and then the others.
func partition(objects []Object, is func(Object) bool) (others, matching []Object) {
	for _, o := range objects {
		if is(o) {
			matching = append(matching, o)
		} else {
			others = append(others, o)
		}
	}
	return others, matching
}

// copies returns the objects that need a new UID: the namespaces and definitions, and the rest.
func (p *Plan) copies() (first, last []Object) {
	last, first = partition(ObjectsOf(p.NewUID), Object.holdsOthers)
	return first, last
}

// inCopyOrder returns all that a plan brings back, in the order for the API server. Namespaces and definitions come first, because
// the others can't exist without them. Guards come late, because they may refuse the others.
func inCopyOrder(plan *Plan) []Object {
	first, last := plan.copies()
	isAddress := func(o Object) bool { return o.Resource == "ipaddresses" && o.Group == "" } // it comes with its Service
	others, guards := partition(slices.DeleteFunc(slices.Concat(first, plan.Objects, last), isAddress), func(o Object) bool { return o.guards() })
	return withRecordsLast(slices.Concat(others, guards))
}

// isRecord reports whether Helm keeps a version of a release in the object.
func (o Object) isRecord() bool {
	_, version := history.RecordOf(o.Object)
	return version > 0
}

// withRecordsLast moves Helm's records to the end, the newest first, unless they own something. A write that stops early then leaves no
// release that Helm takes for installed.
func withRecordsLast(objects []Object) []Object {
	owners := map[types.UID]bool{}
	for _, o := range objects {
		for _, owner := range o.owners() {
			owners[owner.UID] = true
		}
	}
	others, records := partition(objects, func(o Object) bool { return o.isRecord() && !owners[o.UID] })
	slices.SortStableFunc(records, func(a, b Object) int {
		_, first := history.RecordOf(a.Object)
		_, second := history.RecordOf(b.Object)
		return cmp.Compare(second, first)
	})
	return append(others, records...)
}

// besideOwners moves dependents directly behind their owners, and sets each object's depth to its level in such a family. An owner's
// controller starts work as soon as it sees the owner, and would otherwise create new dependents before the old ones are written.
//
// The types that others need, such as namespaces and ConfigMaps, keep their places at the beginning.
func besideOwners(objects []Object) []Object {
	f := families{
		dependents: map[types.UID][]Object{}, addresses: map[string][]Object{},
		unplaced: namesOf(objects), names: map[types.UID]registry.Object{},
	}
	for _, o := range objects {
		f.names[o.UID] = o.Object
		if o.service != "" {
			f.addresses[o.service] = append(f.addresses[o.service], o)
		}
		for _, owner := range o.owners() {
			f.dependents[owner.UID] = append(f.dependents[owner.UID], o)
		}
	}
	for _, o := range objects {
		if o.service == "" {
			f.place(o, 0)
		}
	}
	return f.placed
}

// families is the state of [besideOwners].
type families struct {
	dependents map[types.UID][]Object
	addresses  map[string][]Object // by the key of their Service
	names      map[types.UID]registry.Object
	unplaced   map[registry.Object]bool
	placed     []Object
}

// place appends an object, and then those of its dependents that need nothing else.
func (f *families) place(o Object, level int) {
	if !f.unplaced[o.Object] {
		return
	}
	delete(f.unplaced, o.Object)
	for _, part := range slices.Concat(f.addresses[o.stored.Key], []Object{o}) {
		part.depth = level
		f.placed = append(f.placed, part)
	}
	if rank(o.Object) < len(first) {
		return
	}
	for _, dependent := range f.dependents[o.UID] {
		if f.mayFollow(dependent) {
			f.place(dependent, level+1)
		}
	}
}

// mayFollow reports whether an object can be written now. Definitions and guards have transactions of their own, and a volume needs
// its claim.
func (f *families) mayFollow(o Object) bool {
	staysInPlace := o.Resource == crds || o.guards() || o.Resource == volumeType
	lacksPlace := f.unplaced[namespaceOf(o.Object)] || f.unplaced[definitionOf(o.Object)]
	return !staysInPlace && !lacksPlace && !slices.ContainsFunc(o.owners(), func(owner metav1.OwnerReference) bool { return f.unplaced[f.names[owner.UID]] })
}
