package history

import (
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Filter selects deletions. Each comes with all that followed from it. The zero value selects all but the housekeeping.
type Filter struct {
	Since, Until int64           // revisions at which they may have begun, both included; 0 for no limit
	Namespace    string          // only that namespace, and what is in it
	Labels       labels.Selector // may be nil
	Names        []Name          // only these objects, even if they are housekeeping
	Releases     bool            // with Names: also the records of the Helm releases that have installed them
	All          bool            // also the housekeeping
	// MaybeSince and MaybeUntil are wider limits, or 0. The deletions that only they have show no time, and are only named.
	MaybeSince, MaybeUntil int64
	// Only has, by key, the revision at which each of the wanted deletions began. If it is nil, any may be wanted. The keys in Except
	// don't come back with them.
	Only   map[string]int64
	Except map[string]bool
	// Undone has the keys of the existing objects whose creation is taken back by the same plan.
	Undone map[string]bool
}

func (f Filter) narrows(d *deletion) bool {
	isNamespace := d.is(namespaces) && d.Name == f.Namespace
	inside := f.Namespace == "" || d.Namespace == f.Namespace || isNamespace
	matches := f.Labels == nil || d.meta != nil && f.Labels.Matches(labels.Set(d.meta.Labels))
	return inside && matches
}

// cannotReadLabelsOf reports whether the filter may mean an object that is not back, but its labels are encrypted.
func (f Filter) cannotReadLabelsOf(d *deletion) bool {
	sealed := f.Labels != nil && d.meta == nil
	matters := !d.root().routine && !transient(d.Object) && (Filter{Namespace: f.Namespace}).narrows(d)
	return sealed && d.isAbsent() && matters
}

// hasRemovalOf reports whether the period has the removal of a decrypted object. A list that was made without the key shows
// neither its mark nor its controller, and its period must still mean that object if the key is added.
func (f Filter) hasRemovalOf(d *deletion) bool {
	return d.value.Encrypted != nil && max(f.Since, 1) <= d.gone && d.gone <= f.Until
}

// selection is the result of a Filter.
type selection struct {
	members      []*deletion
	tops         map[*deletion]bool // the members whose parent is not a member
	earlier      []*deletion        // another object of the same name was deleted after them
	orphans      []*deletion        // the filter matches them or their owner, but that does not come back
	orphaned     map[*deletion]bool // the same as a set
	housekeeping int
	undone       int         // deleted by an undo
	unreturned   []*deletion // those of the housekeeping that only have a controller, and are still missing
	remade       []*deletion // those of the housekeeping that only have a controller, and are replaced
	sealed       []*deletion // encrypted objects, whose labels the filter can't read
}

// membership decides which deletions a filter selects.
type membership struct {
	Filter
	end       int64 // the last revision of the log
	survivors map[registry.Object]bool
	names     map[string][]Name    // of the filter, by their Name
	releases  map[release]bool     // whose records are wanted
	last      map[string]*deletion // of each key, within the period
	known     map[*deletion]bool
}

func (m *membership) isNamed(d *deletion) bool {
	return slices.ContainsFunc(m.names[d.Name], d.has) || slices.ContainsFunc(m.names[""], d.has)
}

// isWanted reports whether the filter selects a deletion for its own sake.
func (m *membership) isWanted(d *deletion) bool {
	inSurvivor := slices.ContainsFunc(d.places(), func(place registry.Object) bool { return m.survivors[place] })
	if inSurvivor && d.began > m.end && !d.owned {
		return true
	}
	if of, version := recordOf(d.Object); m.Names != nil {
		ofRelease := version > 0 && m.releases[of] && !d.routine
		return m.narrows(d) && (m.isNamed(d) || ofRelease)
	}
	listed := m.hasRemovalOf(d) && d.gone == m.Since && d.onlyControlled()
	counts := m.All || listed || !d.root().routine
	stands := !d.owned && (d.parent == nil || !d.isRebuilt())
	return m.narrows(d) && stands && counts
}

// has reports whether a deletion is selected. The last one of its key is, if it is wanted or has followed from a selected one.
// An earlier one only is if it has followed from a selected one, and the last is not selected.
func (m *membership) has(d *deletion) bool {
	if member, known := m.known[d]; known || d == nil || m.last[d.key] == nil {
		return member
	}
	m.known[d] = false // while its causes are looked at
	newOwner := d.owned && d.parent.now == replaced && !d.parent.hasUnfinishedCopy()
	disowned := newOwner && (d.now != replaced || d.isRebuilt()) // one that exists again is only compared
	inherits := !disowned && m.has(d.parent) || m.has(d.also)
	if last := m.last[d.key]; last == d {
		m.known[d] = inherits || m.isWanted(d)
	} else {
		m.known[d] = inherits && !m.has(last)
	}
	return m.known[d]
}

// choose applies a filter. survivors are the selected objects that still exist. What a backup has in them comes back too.
func (l *Log) choose(f Filter, survivors map[registry.Object]bool) selection {
	m := membership{
		Filter: f, end: l.To, survivors: survivors,
		names: map[string][]Name{}, releases: map[release]bool{}, last: map[string]*deletion{}, known: map[*deletion]bool{},
	}
	for _, n := range f.Names {
		m.names[n.Name] = append(m.names[n.Name], n)
	}
	var within []*deletion
	for _, d := range l.deletions {
		root := d.root()
		early, late := root.began < f.Since && !f.hasRemovalOf(root), f.Until > 0 && root.began > f.Until
		other := f.Only != nil && f.Only[root.key] != root.began || f.Except[d.key]
		if early || late || other {
			m.known[d] = false
			continue
		}
		within = append(within, d)
		known := m.last[d.key]
		hides := known != nil && root.routine && !known.root().routine // a leftover would hide what a user has deleted
		if !hides || m.isNamed(d) {
			m.last[d.key] = d
		}
		if f.Releases && m.isNamed(d) {
			m.releases[d.release()] = true
		}
	}
	s := selection{tops: map[*deletion]bool{}, orphaned: map[*deletion]bool{}}
	for _, d := range within {
		s.add(d, &m)
	}
	return s
}

// add puts a deletion into the part of the selection that it belongs to, if there is one.
func (s *selection) add(d *deletion, m *membership) {
	last := m.last[d.key]
	lost := d.owned && d.now == missing && !d.isRebuilt()
	withOwner := m.has(d.parent) || s.orphaned[d.parent]
	ownerMatters := withOwner || m.Names == nil && m.narrows(d)
	sameUID := d.meta != nil && last.meta != nil && d.meta.UID == last.meta.UID
	another, wantedRoot := last != d && !sameUID, d.parent == nil && !d.routine && m.isWanted(d)
	hidden := !m.All && d.root().routine && m.narrows(d)
	switch {
	case m.has(d):
		s.members, s.tops[d] = append(s.members, d), !m.has(d.parent)
	case m.cannotReadLabelsOf(d) && (m.Names == nil || m.isNamed(d)):
		s.sealed = append(s.sealed, d)
	case hidden && d.root().undone:
		s.undone++
	case hidden:
		s.housekeeping++
		if d.onlyControlled() && last == d && d.isAbsent() {
			s.unreturned = append(s.unreturned, d)
		} else if d.onlyControlled() && last == d {
			s.remade = append(s.remade, d)
		}
	case lost && last == d && ownerMatters:
		s.orphans, s.orphaned[d] = append(s.orphans, d), true
	case another && m.has(d.parent) && !d.isReplaceable(), another && wantedRoot:
		s.earlier = append(s.earlier, d)
	}
}
