package undelete

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// logFilter selects deletions. Each comes with all that followed from it. The zero value selects all but the housekeeping.
type logFilter struct {
	Since, Until int64           // revisions at which they may have begun, both included; 0 for no limit
	Namespace    string          // only that namespace, and what is in it
	Labels       labels.Selector // may be nil
	Names        []Name          // only these objects, even if they are housekeeping
	Releases     bool            // with Names: also the records of the Helm releases that have installed them
	All          bool            // also the housekeeping
	Cancels      bool            // see [Target]
	Hidden       bool            // etcd is, so no backup can be read
}

func (f logFilter) narrows(d *deletion) bool {
	in := f.Namespace == "" || d.Namespace == f.Namespace || d.is(accidentNamespaces) && d.Name == f.Namespace
	return in && (f.Labels == nil || d.meta != nil && f.Labels.Matches(labels.Set(d.meta.Labels)))
}

// cannotReadLabelsOf reports whether the filter may mean an object that is not back, but its labels are encrypted.
func (f logFilter) cannotReadLabelsOf(d *deletion) bool {
	sealed := f.Labels != nil && d.meta == nil
	absent := d.now == missing || d.now == going
	matters := !d.root().routine && !transient(d.Object) && (logFilter{Namespace: f.Namespace}).narrows(d)
	return sealed && absent && matters
}

// hasRemovalOf reports whether the period has the removal of a decrypted object. A list that was made without the key shows
// neither its mark nor its controller, and its period must still mean that object if the key is added.
func (f logFilter) hasRemovalOf(d *deletion) bool {
	return d.value.Encrypted != nil && max(f.Since, 1) <= d.gone && d.gone <= f.Until
}

// accidentSelection is the result of a logFilter.
type accidentSelection struct {
	members      []*deletion
	tops         map[*deletion]bool // the members whose parent is not a member
	earlier      []*deletion        // another object of the same name was deleted after them
	orphans      []*deletion        // the filter matches them or their owner, but that does not come back
	housekeeping int
	unreturned   []*deletion // those of the housekeeping that only have a controller, and are still missing
	sealed       []*deletion // encrypted objects, whose labels the filter can't read
}

// choose applies a filter. Of several deletions of one key, it takes the last.
func (l *deletionLog) choose(f logFilter) accidentSelection {
	s := accidentSelection{tops: map[*deletion]bool{}}
	names, releases := map[string][]Name{}, map[release]bool{}
	for _, n := range f.Names {
		names[n.Name] = append(names[n.Name], n)
	}
	named := func(d *deletion) bool {
		return slices.ContainsFunc(names[d.Name], d.has) || slices.ContainsFunc(names[""], d.has)
	}
	within := slices.DeleteFunc(slices.Clone(l.deletions), func(d *deletion) bool {
		root := d.root()
		return root.began < f.Since && !f.hasRemovalOf(root) || f.Until > 0 && root.began > f.Until
	})
	last := map[string]*deletion{}
	for _, d := range within {
		if known := last[d.key]; known == nil || !d.root().routine || known.root().routine { // a leftover doesn't hide what a user has deleted
			last[d.key] = d
		}
		if f.Releases && named(d) {
			releases[d.release()] = true
		}
	}
	wanted := func(d *deletion) bool {
		if of, version := recordOf(d.Object); f.Names != nil {
			return f.narrows(d) && (named(d) || version > 0 && releases[of] && !d.routine)
		}
		listed := f.hasRemovalOf(d) && d.gone == f.Since && d.onlyControlled()
		return f.narrows(d) && !d.owned && (d.parent == nil || !d.isRebuilt()) && (f.All || listed || !d.root().routine)
	}
	var member func(d *deletion) bool
	member = func(d *deletion) bool {
		inherits := d.parent != nil && (!d.owned || d.parent.now != replaced) && member(d.parent) || d.also != nil && member(d.also)
		return last[d.key] == d && (inherits || wanted(d))
	}
	orphaned := map[*deletion]bool{}
	for _, d := range within {
		switch {
		case member(d):
			s.members, s.tops[d] = append(s.members, d), d.parent == nil || !member(d.parent)
		case f.cannotReadLabelsOf(d) && (f.Names == nil || named(d)):
			s.sealed = append(s.sealed, d)
		case !f.All && d.root().routine && f.narrows(d):
			s.housekeeping++
			if d.onlyControlled() && (d.now == missing || d.now == going) && last[d.key] == d {
				s.unreturned = append(s.unreturned, d)
			}
		case d.owned && d.now == missing && !d.isRebuilt() && last[d.key] == d && (member(d.parent) || orphaned[d.parent] || f.Names == nil && f.narrows(d)):
			s.orphans, orphaned[d] = append(s.orphans, d), true
		case d.parent == nil && !d.routine && wanted(d) && (d.meta == nil || last[d.key].meta == nil || d.meta.UID != last[d.key].meta.UID):
			s.earlier = append(s.earlier, d)
		}
	}
	return s
}

// logChoice is deleted objects with their values. It needs no history to bring them back.
type logChoice struct {
	// Unknown are the names of the filter for which there is no deletion.
	Unknown []Name

	log   *deletionLog
	kept  keptObjects
	going string // the key of an object that was still being deleted, or ""

	named     bool // the filter has names
	omitted   []omission
	revisions map[registry.Object]int64 // see RevisionOf
}

// Choose returns the objects that a filter selects, or [past.ErrNotDeleted] if there are none.
func (l *deletionLog) Choose(f logFilter) (*logChoice, error) {
	s := l.choose(f)
	s.members = slices.DeleteFunc(s.members, func(d *deletion) bool { return d.value.Key == "" })
	if len(s.members) == 0 && len(s.sealed) > 0 {
		return nil, fmt.Errorf("%w, so --selector can't read the labels of %s", registry.ErrEncrypted, etcd.Count(len(s.sealed), "deleted object"))
	}
	if len(s.members) == 0 {
		return nil, fmt.Errorf("%w between revisions %d and %d", past.ErrNotDeleted, max(f.Since, l.From), l.lastOf(f))
	}
	c := &logChoice{log: l, kept: keptObjects{Then: l.source, Revision: l.To, Seen: l.seen}, named: f.Names != nil, revisions: map[registry.Object]int64{}}
	var chosen []registry.Object
	byName := map[string][]*deletion{}
	for _, d := range s.members {
		c.kept.Values, c.kept.Revision = append(c.kept.Values, d.value), min(c.kept.Revision, max(d.revision(), l.From))
		c.kept.Last, c.revisions[d.Object] = max(c.kept.Last, d.revision()), max(d.revision(), l.From)
		if byName[d.Name] = append(byName[d.Name], d); s.tops[d] || d.is("endpoints") {
			chosen = append(chosen, d.Object)
		}
		if d.now == going {
			c.going = d.key
		}
	}
	c.addEncrypted(s.members, f.Until)
	c.kept.Target = Several(l.prefix, chosen)
	c.kept.Target.Cancels = f.Cancels
	if at := l.TimeOf(c.kept.Revision + 1); !at.IsZero() && c.kept.Revision < l.To {
		c.kept.DeletedAt = &at
	}
	c.Unknown = slices.DeleteFunc(slices.Clone(f.Names), func(n Name) bool {
		has := func(d *deletion) bool { return d.has(n) }
		if n.Name == "" { // a known type may have no deletions, but any other is probably mistyped
			return n.Key != "" || slices.ContainsFunc(s.members, has)
		}
		return n.hook || slices.ContainsFunc(byName[n.Name], has)
	})
	c.omit(reason.Of(reason.OwnerStaysDeleted), slices.DeleteFunc(s.orphans, func(d *deletion) bool { // a new owner makes these again
		return d.isReplaceable() && (d.parent.now == replaced || d.parent.again > 0 || d.parent.isReplaceable())
	}))
	c.noteEdges(f, s.members)
	c.note("encrypted, and written during the accident; comes back as it was before; for its last state, name it alone",
		slices.DeleteFunc(slices.Clone(s.members), func(d *deletion) bool { return !d.older || d.now != missing }))
	c.note("another object of this name was deleted before; the later one comes back", s.earlier)
	c.note("Helm had marked it as uninstalling before the history begins; to use the release again, run helm rollback",
		slices.DeleteFunc(slices.Clone(s.members), func(d *deletion) bool { return d.version() == 0 || !uninstalling(d.meta) }))
	c.omit(reason.Of(reason.EncryptedLabels), s.sealed)
	if s.housekeeping > 0 && f.Names == nil {
		c.note("stays deleted because it has a controller, but that has not created it again; to bring it back, name it", s.unreturned)
		c.kept.Notes = append(c.kept.Notes, Note{Text: "left out as housekeeping: " + etcd.Count(s.housekeeping, "object") + "; --all includes them"})
	}
	return c, nil
}

// noteEdges says where a period may not be the accident that the user means.
func (c *logChoice) noteEdges(f logFilter, members []*deletion) {
	if f.Names != nil {
		return
	}
	l, roots := c.log, map[*deletion]bool{}
	var undated []*deletion
	for _, d := range members {
		if roots[d.root()] = true; d.parent == nil && d.began > l.To && d.now == missing {
			undated = append(undated, d)
		}
	}
	c.note("deleted at an unknown time after the backup, perhaps on purpose", undated)
	since := f.Since
	f.Since, f.Until = 0, 0
	all := maps.Clone(roots)
	for _, d := range l.choose(f).members {
		if d.parent == nil && (d.now == missing || d.now == going) {
			all[d] = true
		}
	}
	for _, group := range l.inGroups(slices.DeleteFunc(slices.Clone(l.deletions), func(d *deletion) bool { return !all[d] })) {
		first, last, size := group[0].began, group[len(group)-1].began, len(group)
		outside := slices.DeleteFunc(group, func(d *deletion) bool { return roots[d] })
		if len(outside) == size {
			continue
		}
		early, _ := slices.BinarySearchFunc(outside, since, func(d *deletion, since int64) int { return cmp.Compare(d.began, since) })
		c.omit(reason.Of(reason.BeforePeriod), outside[:early])
		c.note(fmt.Sprintf("stays deleted because of --until, but seems to be part of the same accident; for all of it, pass --since %d --until %d", first, last), outside[early:])
		if l.compacted && !l.apart(l.From, first) {
			text := "the history begins just before these deletions, so the first part of the accident may be missing"
			if !f.Hidden {
				text += "; an older backup has it"
			}
			c.kept.Notes = append(c.kept.Notes, Note{Text: text})
		}
	}
}

// addEncrypted lets the plan guess which of the other encrypted objects had an owner that comes back. Those after until
// belong to another accident, and are only named while the chosen one may have caused them.
func (c *logChoice) addEncrypted(members []*deletion, until int64) {
	var later []*deletion
	ended := slices.MaxFunc(members, func(a, b *deletion) int { return cmp.Compare(a.gone, b.gone) }).gone
	for _, d := range c.log.deletions {
		switch root := d.root(); {
		case d.meta != nil || d.value.Key == "" || d.began <= c.kept.Revision || root.routine:
		case until == 0 || root.began <= until:
			c.kept.Values = append(c.kept.Values, d.value)
		case d == root && d.now == missing && (d.began < ended || !c.log.apart(ended, d.began)):
			later = append(later, d)
		}
	}
	c.note("encrypted, so the owner is not known; stays deleted because it was deleted after --until; to bring it back, name it", later)
}

func (c *logChoice) note(text string, about []*deletion) {
	note := Note{Text: text}
	for _, d := range about {
		note.Objects = append(note.Objects, Object{Object: d.Object})
	}
	if len(about) > 0 {
		c.kept.Notes = append(c.kept.Notes, note)
	}
}

func (l *deletionLog) lastOf(f logFilter) int64 {
	if f.Until > 0 {
		return f.Until
	}
	return l.To
}

// Target returns the objects that were chosen, without what belongs to them.
func (c *logChoice) Target() Target { return c.kept.Target }

// Leave adds an object to those that the plan names as staying deleted.
func (c *logChoice) Leave(o registry.Object, why reason.Reason) {
	c.kept.Left = append(c.kept.Left, Left{Object: Object{Object: o}, Reason: why})
}

// Kept returns what a plan is made from. It fails if the running etcd has forgotten how a deletion went on that had not
// ended when the log was read.
func (c *logChoice) Kept(ctx context.Context, now past.Source) (keptObjects, error) {
	if c.going != "" {
		if _, err := past.Get(ctx, now, c.going, c.kept.Seen); err != nil {
			return keptObjects{}, err
		}
	}
	return c.kept, nil
}
