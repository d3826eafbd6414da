package undo

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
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
