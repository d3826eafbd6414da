package top

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// maxGroups limits the memory for keys that all differ early, such as /ID/state.
const maxGroups = 50_000

// table has the counts of groups. Once it is full, further groups share one row.
type table map[Group]*Count

var overflow = Group{Key: "(too many to list)"}

func (t table) of(g Group) *Count {
	if t[g] == nil && len(t) >= maxGroups {
		g = overflow
	}
	if t[g] == nil {
		t[g] = &Count{}
	}
	return t[g]
}

// ranked returns the rows that are not empty, the heaviest first.
func (t table) ranked(weigh func(Count) int64) []Row {
	rows := make([]Row, 0, len(t))
	for group, count := range t {
		if *count != (Count{}) {
			rows = append(rows, Row{Group: group, Count: *count})
		}
	}
	slices.SortFunc(rows, func(a, b Row) int {
		return cmp.Or(cmp.Compare(weigh(b.Count), weigh(a.Count)), a.compare(b.Group))
	})
	return rows
}

// folder is the keys that differ only after their last slash, such as one resource in one namespace.
type folder struct {
	Count
	name                string // of the namespace
	resource, namespace *Count
}

// folders adds up keys by resource and by namespace.
type folders struct {
	prefixes              registry.Prefixes
	resources, namespaces table
	byPath                map[string]*folder
}

// of returns the folder of a key. isNew is false if an earlier call has returned it.
func (f *folders) of(key []byte) (_ *folder, isNew bool) {
	path := key[:bytes.LastIndexByte(key, '/')+1]
	if known := f.byPath[string(path)]; known != nil {
		return known, false
	}
	resource, namespace := groupsOf(f.prefixes, string(path)+"name")
	found := &folder{name: namespace.Namespace, resource: f.resources.of(resource), namespace: f.namespaces.of(namespace)}
	if len(f.byPath) < maxGroups {
		f.byPath[string(path)] = found
	}
	return found, true
}

// mainNamespace returns the namespace with more than half of a resource's weight, or "".
func (f *folders) mainNamespace(resource Row, weigh func(Count) int64) string {
	var most *folder
	for _, one := range f.byPath {
		if one.resource == f.resources[resource.Group] && (most == nil || weigh(one.Count) > weigh(most.Count)) {
			most = one
		}
	}
	if most == nil || 2*weigh(most.Count) <= weigh(resource.Count) {
		return ""
	}
	return most.name
}

// heaviest keeps the keys that store the most bytes. That number never falls, so a key that was dropped comes back with
// its whole count if it has grown enough.
type heaviest struct {
	limit    int // 0 keeps all
	counts   map[string]Count
	floor    int64 // the bytes of the last key within the limit
	floorKey string
}

// offer sets the count of a key.
func (h *heaviest) offer(key []byte, count Count) {
	switch stored := count.Stored(); {
	case stored < h.floor || stored == h.floor && h.floorKey != "" && string(key) > h.floorKey:
		return
	case count == Count{}:
		delete(h.counts, string(key))
	default:
		h.counts[string(key)] = count
	}
	if h.limit == 0 || len(h.counts)/2 < h.limit {
		return
	}
	keys := slices.SortedFunc(maps.Keys(h.counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(h.counts[b].Stored(), h.counts[a].Stored()), cmp.Compare(a, b))
	})
	for _, key := range keys[h.limit:] {
		delete(h.counts, key)
	}
	h.floorKey = keys[h.limit-1]
	h.floor = h.counts[h.floorKey].Stored()
}

func (h *heaviest) table(prefixes registry.Prefixes) table {
	t := table{}
	for key, count := range h.counts {
		if group := objectOf(prefixes, key); t[group] == nil {
			t[group] = &count
		} else { // under two of the usual prefixes
			t[group].add(count, 1)
		}
	}
	return t
}
