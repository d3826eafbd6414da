package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Gap is the time between two deletions from which they are different accidents.
const Gap = 30 * time.Second

// gapChanges is the number of changes that stands for a [Gap] where no Lease shows the time.
const gapChanges = 1000

// firstTimestamp is a revision that no counter reaches, and that is a past date as a number of milliseconds.
const firstTimestamp = 1 << 40

// accidentPause is enough to end an accident if the next deletion is in another namespace. One command deletes faster, even by the
// API server's Lease, which shows the time only every 10 seconds.
const accidentPause = 15 * time.Second

// Object is a deleted object.
type Object struct {
	registry.Object
	Kind string `json:"kind,omitempty"` // empty if its value is encrypted
}

func (d *deletion) object() Object {
	if d.meta == nil {
		return Object{Object: d.Object}
	}
	return Object{d.Object, d.meta.Kind}
}

// Accident is deletions that were made one after the other, with all that followed from them.
type Accident struct {
	// Since and Until are the revisions of the first and the last of them. After a backup, they only enclose them.
	Since int64     `json:"since"`
	Until int64     `json:"until"`
	At    time.Time `json:"at,omitzero"` // by the cluster's clock
	// Later means that they are after the end of the backup, and At is that end.
	Later bool `json:"afterBackup,omitempty"`
	// Before is set if they were found by comparing older backups. They happened between At and Before, perhaps on different
	// occasions, and each comes back by its name.
	Before time.Time `json:"before,omitzero"`
	// Roots are the missing objects whose owner, namespace and definition are not missing too.
	Roots []Object `json:"roots"`
	// Objects is how many are missing, without those that Kubernetes makes by itself.
	Objects int `json:"objects"`
}

// Listing is what was deleted.
type Listing struct {
	Accidents []Accident `json:"accidents"` // the newest first
	// Replaced were deleted, and other objects have their names now. An encrypted one may only have been changed.
	Replaced []Object `json:"existAgain,omitempty"`
	// Housekeeping is how many more objects Kubernetes and its controllers have cleaned up.
	Housekeeping int `json:"housekeeping"`
	// Unreturned are those of them that have a controller, which has not created them again. It may never do so.
	Unreturned []Object `json:"notRecreated,omitempty"`
	// Undone is how many more objects an undo has deleted, with what followed from that.
	Undone int `json:"deletedByUndo,omitempty"`
	// Sealed is how many encrypted objects are left out, because the filter can't read their labels.
	Sealed int `json:"encrypted,omitempty"`
	// Orphans match the filter and are missing, but their owner was replaced, or doesn't match.
	Orphans []Object `json:"withoutOwner,omitempty"`
	// Begun are missing or in Terminating, and were already being deleted when the history begins. No accident has them.
	Begun []Object `json:"beganEarlier,omitempty"`
}

// apart reports whether two revisions belong to different accidents.
func (l *Log) apart(earlier, later int64) bool {
	switch {
	case earlier <= l.To && later > l.To: // any time after a backup
		return true
	case earlier < l.in.Recent && later >= l.in.Recent: // any time before etcd's history
		return true
	case !l.TimeOf(later).IsZero():
		return l.TimeOf(later).Sub(l.TimeOf(earlier)).Abs() > Gap
	case l.in.Recent > 0 && l.To < firstTimestamp: // an API server shows few of the changes, but etcd has counted all
		return later-earlier > gapChanges
	case later < l.in.Recent: // etcd's history has at least ten gaps
		return later-earlier > (l.To-l.in.Recent)/int64(past.CompactionInterval/Gap)
	}
	from, _ := slices.BinarySearch(l.changes, earlier)
	to, _ := slices.BinarySearch(l.changes, later)
	return to-from > gapChanges
}

// inGroups sorts deletions, and splits them where they are apart.
func (l *Log) inGroups(deletions []*deletion) (groups [][]*deletion) {
	deletions = slices.SortedStableFunc(slices.Values(deletions), func(a, b *deletion) int { return cmp.Compare(a.began, b.began) })
	for i, d := range deletions {
		if i == 0 || l.apart(deletions[i-1].began, d.began) || l.turnsElsewhere(groups[len(groups)-1], d) {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], d)
	}
	return groups
}

// turnsElsewhere reports whether a deletion follows a group after a pause, in a namespace that the group has not touched.
func (l *Log) turnsElsewhere(group []*deletion, d *deletion) bool {
	if d.home() == "" || l.TimeOf(d.began).Sub(l.TimeOf(group[len(group)-1].began)) <= accidentPause {
		return false
	}
	placed := slices.ContainsFunc(group, func(other *deletion) bool { return other.home() != "" })
	return placed && !slices.ContainsFunc(group, func(other *deletion) bool { return other.home() == d.home() })
}

// home returns the namespace that an object is in, that it is, or that has its Helm release. It is empty for other objects.
func (d *deletion) home() string {
	if d.is(namespaces) {
		return d.Name
	}
	return cmp.Or(d.Namespace, d.release().namespace)
}

// Accidents lists the deletions that a filter selects, unless all their objects are back.
func (l *Log) Accidents(f Filter) Listing {
	s := l.choose(f, nil)
	listing := Listing{Accidents: []Accident{}, Housekeeping: s.housekeeping, Undone: s.undone, Sealed: len(s.sealed)}
	for _, d := range s.orphans {
		listing.Orphans = append(listing.Orphans, d.object())
	}
	for _, d := range s.unreturned {
		listing.Unreturned = append(listing.Unreturned, d.object())
	}
	byRoot := map[*deletion][]*deletion{}
	var roots []*deletion
	for _, d := range s.members {
		root := d.root()
		if byRoot[root] == nil {
			roots = append(roots, root)
		}
		if byRoot[root] = append(byRoot[root], d); d.now == replaced && s.tops[d] {
			listing.Replaced = append(listing.Replaced, d.object())
		}
	}
	roots = slices.DeleteFunc(roots, func(root *deletion) bool {
		begun := root.beganEarlier() && root.isAbsent()
		if begun {
			listing.Begun = append(listing.Begun, root.object())
		}
		return begun
	})
	for _, group := range slices.Backward(l.inGroups(roots)) {
		first := group[0].began
		a := Accident{Since: first, Until: l.Lasting(group[len(group)-1].began), At: l.TimeOf(first), Later: first > l.To}
		var absent []*deletion
		for _, root := range group {
			absent = append(absent, slices.DeleteFunc(byRoot[root], func(d *deletion) bool {
				return !d.isAbsent() || d.isRebuilt() && !s.tops[d]
			})...)
		}
		if a.Roots, a.Objects = rootsOf(absent), len(absent); a.Objects > 0 {
			listing.Accidents = append(listing.Accidents, a)
		}
	}
	return listing
}

// beganEarlier reports whether the log has no intact state of the object.
func (d *deletion) beganEarlier() bool { return d.meta != nil && d.meta.DeletionTimestamp != nil }

// rootsOf returns the objects that are not in others, and not owned by them.
func rootsOf(absent []*deletion) (roots []Object) {
	names := map[registry.Object]bool{}
	for _, d := range absent {
		names[d.Object] = true
	}
	for _, d := range absent {
		inside := slices.ContainsFunc(d.places(), func(place registry.Object) bool { return names[place] })
		if !inside && (d.parent == nil || !names[d.parent.Object]) {
			roots = append(roots, d.object())
		}
	}
	return roots
}

// Replacement is a deleted object, and the other one that has its name now.
type Replacement struct {
	Object
	Before, After past.KeyValue
	Revision      int64 // at which it was as in Before
}

// Replacements returns the deletions that a filter selects and that are replaced. It includes what a controller has created again.
// The newest is last.
func (l *Log) Replacements(f Filter) (found []Replacement) {
	s := l.choose(f, nil)
	for _, d := range slices.Concat(s.members, s.remade) {
		if d.now == replaced && d.value.Key != "" {
			found = append(found, Replacement{d.object(), d.value, d.successor, max(d.revision(), l.From)})
		}
	}
	slices.SortStableFunc(found, func(a, b Replacement) int { return cmp.Compare(a.Revision, b.Revision) })
	return found
}
