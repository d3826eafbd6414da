package history

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// Choice is deleted objects with their values. It needs no history to bring them back.
type Choice struct {
	// Roots are the objects that were chosen for their own sake, and not only with their owner or namespace.
	Roots []registry.Object
	// Values are those of the roots and of all that may belong to them, each as it was before its deletion. Of several with one
	// key, the first counts.
	Values []past.KeyValue
	// Revisions has, by key, a revision at which each chosen object had that value. First and Last are the lowest and the highest.
	Revisions   map[string]int64
	First, Last int64
	// Seen is the revision of the cluster up to which Values has all that was lost.
	Seen      int64
	DeletedAt time.Time // zero if it is not known
	// Terminating is the key of one object that was still being deleted, or "".
	Terminating string

	Unknown []Name     // of the filter; they have no deletion
	Omitted []Omission // probably belong to the accident, and come back if they are named
	Left    []Omission // can't come back from this log
	Notes   []Note

	log       *Log
	survivors []*deletion // see findSurvivors
	stuck     []*deletion // likewise
}

// Note is information about some of the objects.
type Note struct {
	Text    string
	Objects []registry.Object
}

// BegunError means that all chosen objects were already being deleted when the history begins.
type BegunError struct {
	Keys []string
	Err  error
}

func (e *BegunError) Error() string { return e.Err.Error() }
func (e *BegunError) Unwrap() error { return e.Err }

// Choose returns the objects that a filter selects, or [past.ErrNotDeleted] if there are none.
func (l *Log) Choose(ctx context.Context, f Filter) (*Choice, error) {
	c := &Choice{log: l, First: l.To, Seen: l.seen, Revisions: map[string]int64{}}
	survivors, err := c.findSurvivors(ctx, f)
	if err != nil {
		return nil, err
	}
	if err := l.readLastWrite(ctx, f); err != nil {
		return nil, err
	}
	f = c.leaveOlder(f)
	s := l.choose(f, survivors)
	undated := l.undated(f, s)
	c.omit(reason.Undated, undated)
	c.findUnknown(f, slices.Concat(s.members, undated))
	members, begun := c.leaveOut(f, s)
	if err := c.checkFound(f, s, len(members), begun); err != nil {
		return nil, err
	}
	c.take(members, s.tops)
	c.addPossibleDependents(members, f.Until)
	c.explain(f, s, members)
	return c, nil
}

// checkFound returns an error if a filter has selected nothing. begun are the keys that were left out because their deletion
// began before the history.
func (c *Choice) checkFound(f Filter, s selection, members int, begun []string) error {
	l := c.log
	none := fmt.Errorf("%w between revisions %d and %d", past.ErrNotDeleted, max(f.Since, l.From), cmp.Or(f.Until, l.To))
	switch {
	case members+len(c.Roots) > 0:
		return nil
	case len(s.sealed) > 0:
		return fmt.Errorf("%w, so --selector can't read the labels of %s", registry.ErrEncrypted, etcd.Count(len(s.sealed), "deleted object"))
	case len(begun) > 0:
		return &BegunError{begun, none}
	case len(c.Left)+len(c.Omitted) > 0:
		return nil
	}
	return none
}

// findUnknown sets the names for which there is no object.
func (c *Choice) findUnknown(f Filter, members []*deletion) {
	byName := map[string][]*deletion{}
	for _, d := range slices.Concat(members, c.survivors) {
		if d.value.Key != "" {
			byName[d.Name] = append(byName[d.Name], d)
		}
	}
	c.Unknown = slices.DeleteFunc(slices.Clone(f.Names), func(n Name) bool {
		has := func(d *deletion) bool { return d.has(n) }
		if n.Name == "" { // a known type may have no deletions, but any other is probably mistyped
			return n.Key != "" || slices.ContainsFunc(members, has)
		}
		return n.hook || slices.ContainsFunc(byName[n.Name], has)
	})
}

// leaveOut returns the members that can come back, and the keys of those that only their own name can choose, because their
// deletion began before the history.
func (c *Choice) leaveOut(f Filter, s selection) (members []*deletion, begun []string) {
	for _, d := range c.stuck {
		begun = append(begun, d.key)
	}
	c.omit(0, c.stuck)
	for _, d := range s.members {
		named := d.version() > 0 && slices.ContainsFunc(f.Names, func(n Name) bool { return n.Name != "" && d.has(n) })
		tooOld := f.Labels != nil && s.tops[d] && d.beganEarlier()
		reinstalled := slices.ContainsFunc(d.supersededBy, func(key string) bool { return !f.Undone[key] })
		switch {
		case d.value.Key == "":
		case reinstalled && !named:
			c.Left = append(c.Left, d.omission(reason.ReleaseReplaced))
		case tooOld && !d.isRebuilt():
			begun = append(begun, d.key)
			c.omit(0, []*deletion{d})
		default:
			members = append(members, d)
		}
	}
	return members, begun
}

// take adds the members with their values.
func (c *Choice) take(members []*deletion, tops map[*deletion]bool) {
	l := c.log
	if len(members) == 0 {
		c.Last = l.To
	}
	for _, d := range members {
		revision := max(d.revision(), l.From)
		c.First, c.Last, c.Revisions[d.key] = min(c.First, revision), max(c.Last, revision), revision
		if tops[d] || d.is("endpoints") || d.isToken() {
			c.Roots = append(c.Roots, d.Object)
		}
		if d.now == going {
			c.Terminating = d.key
		}
	}
	for _, d := range slices.Backward(members) {
		c.Values = append(c.Values, d.value)
	}
	if c.First < l.To {
		c.DeletedAt = l.TimeOf(c.First + 1)
	}
}

// explain adds what the user should know about the deletions that were not chosen.
func (c *Choice) explain(f Filter, s selection, members []*deletion) {
	where := func(is func(*deletion) bool) []*deletion {
		return slices.DeleteFunc(slices.Clone(members), func(d *deletion) bool { return !is(d) })
	}
	c.omit(reason.OwnerStaysDeleted, slices.DeleteFunc(s.orphans, func(d *deletion) bool { // a new owner makes these again
		newOwner := d.parent.now == replaced || d.parent.again > 0 || d.parent.isReplaceable()
		return d.isReplaceable() && newOwner
	}))
	c.noteEdges(f, members)
	c.note("encrypted, and written during the accident; comes back as it was before; for its last state, name it alone",
		where(func(d *deletion) bool { return d.older && d.now == missing }))
	if n := len(s.earlier); n > 0 {
		flag := fmt.Sprint("--at ", s.earlier[n-1].revision())
		if f.Names == nil {
			flag = fmt.Sprint("--until ", s.earlier[n-1].root().began)
		}
		c.note("another object of this name was deleted before; the later one comes back; for the earlier one, pass "+flag, s.earlier)
	}
	c.note("Helm had marked it as uninstalling before the history begins; to use the release again, run helm rollback",
		where(func(d *deletion) bool { return d.version() > 0 && uninstalling(d.meta) }))
	c.omit(reason.EncryptedLabels, s.sealed)
	if f.Names != nil {
		c.omitEarlier(where(func(d *deletion) bool { return s.tops[d] }))
	}
	if s.housekeeping > 0 && f.Names == nil {
		c.note("stays deleted because it has a controller, but that has not created it again; to bring it back, name it", s.unreturned)
		c.Notes = append(c.Notes, Note{Text: "left out as housekeeping: " + etcd.Count(s.housekeeping, "object") + "; --all includes them"})
	}
	if s.undone > 0 && f.Names == nil {
		c.Notes = append(c.Notes, Note{Text: "left out because an undo has deleted them: " + etcd.Count(s.undone, "object") + "; --all includes them"})
	}
	if only := c.log.only; only != "" {
		c.Notes = append(c.Notes, Note{Text: "more than 1 GiB was deleted, so no other namespace than " + only + " was read"})
	}
}

// noteEdges says where a period may not be the accident that the user means.
func (c *Choice) noteEdges(f Filter, members []*deletion) {
	if f.Names != nil || f.Only != nil {
		return
	}
	l, roots := c.log, map[*deletion]bool{}
	var undated []*deletion
	for _, d := range members {
		roots[d.root()] = true
		if d.parent == nil && d.began > l.To && d.now == missing {
			undated = append(undated, d)
		}
	}
	c.note("deleted at an unknown time after the backup, perhaps on purpose", undated)
	since := f.Since
	f.Since, f.Until = 0, 0
	all := maps.Clone(roots)
	for _, d := range l.choose(f, nil).members {
		if d.parent == nil && d.isAbsent() {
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
		c.omit(reason.BeforePeriod, outside[:early])
		c.note(fmt.Sprintf("stays deleted because of --until, but seems to be part of the same accident; for all of it, pass --since %d --until %d", first, last),
			outside[early:])
		if l.Compacted && first >= l.Start() && !l.apart(l.Start(), first) {
			c.Notes = append(c.Notes, Note{Text: "the history begins just before these deletions, so the first part of the accident may be missing; " +
				"an older backup has it"})
		}
	}
}

// addPossibleDependents adds the values for which only a plan can tell whether they belong to the members: the addresses of
// Services, and encrypted objects with what they own. Those after until belong to another accident, and are only named while
// the chosen one may have caused them.
func (c *Choice) addPossibleDependents(members []*deletion, until int64) {
	var later []*deletion
	ended := int64(0)
	for _, d := range members {
		ended = max(ended, d.gone)
	}
	for _, d := range slices.Backward(c.log.deletions) {
		root := d.root()
		sealed := d.meta == nil || d.owned && d.parent.meta == nil
		caused := d.began < ended || !c.log.apart(ended, d.began)
		switch {
		case d.value.Key == "" || d.began <= c.First:
		case d.is("ipaddresses"):
			c.Values = append(c.Values, d.value)
		case !sealed || root.routine:
		case until == 0 || root.began <= until:
			c.Values = append(c.Values, d.value)
		case d == root && d.now == missing && caused:
			later = append(later, d)
		}
	}
	slices.Reverse(later)
	c.note("encrypted, so the owner is not known; stays deleted because it was deleted after --until; to bring it back, name it", later)
}

func (c *Choice) note(text string, about []*deletion) {
	note := Note{Text: text}
	for _, d := range about {
		note.Objects = append(note.Objects, d.Object)
	}
	if len(about) > 0 {
		c.Notes = append(c.Notes, note)
	}
}
