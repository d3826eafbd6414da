package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

// Action is what one command has probably done, without what controllers did in response.
type Action struct {
	ID     ActionID  `json:"id"`
	At     time.Time `json:"at,omitzero"`      // by the cluster's clock; zero if it is not known
	Client string    `json:"client,omitempty"` // the field manager; a deletion has none
	// Since and Until are the revisions of its first and its last write.
	Since int64 `json:"since"`
	Until int64 `json:"until"`

	Created []Object `json:"created,omitempty"`
	Changed []Object `json:"changed,omitempty"` // also those that it has deleted and created again
	Deleted []Object `json:"deleted,omitempty"` // without what they owned or contained
	// Reverses is the action that this one takes back, if it is an undo and the history has both.
	Reverses ActionID `json:"reverses,omitempty"`
	// Others is how many more objects it has written, which the filter leaves out.
	Others int `json:"otherObjects,omitempty"`
}

// Life is what some writes have done to one object.
type Life struct {
	Object
	Key    string
	Writes []*Write // in order
	// Later are the other writes of the object that follow the first of these.
	Later []*Write
	// Foreign is an object that somebody else has given this one as its owner, and that still exists. It may be nil. A custom
	// resource has none, because it is meant to own what its operator creates.
	Foreign *Write
	// Adopted is an older object that belongs to the one which the writes have created. It is zero if there is none.
	Adopted registry.Object
}

// Existed reports whether the object existed before the writes.
func (l Life) Existed() bool { return l.Writes[0].Verb != Created }

// Exists reports whether the object existed after the writes.
func (l Life) Exists() bool { return l.Writes[len(l.Writes)-1].Verb != Deleted }

// IsOutdated reports whether the object that the writes have deleted was brought back, and was then changed and deleted again.
func (l Life) IsOutdated() bool {
	if l.Exists() || !l.Existed() || len(l.Later) < 2 {
		return false
	}
	first, last := l.Later[0], l.Later[len(l.Later)-1]
	returned := first.Verb == Created && first.Client == apiwrite.FieldManager
	edited := slices.ContainsFunc(l.Later, func(w *Write) bool { return w.Verb == Changed && w.Client != apiwrite.FieldManager })
	return returned && edited && last.Verb == Deleted
}

// livesOf returns the lives of the objects of some writes, in the order of their first writes.
func livesOf(writes []*Write) (lives []Life) {
	places := map[string]int{}
	for _, w := range writes {
		i, known := places[w.Key]
		if !known {
			i, places[w.Key], lives = len(lives), len(lives), append(lives, Life{Object: w.Object, Key: w.Key})
		}
		lives[i].Writes, lives[i].Kind = append(lives[i].Writes, w), cmp.Or(lives[i].Kind, w.Kind)
	}
	return lives
}

// matches reports whether the names, the labels and the namespace of a filter mean an object. A Helm release is in its namespace
// with all its objects.
func (f Filter) matches(life Life) bool {
	return slices.ContainsFunc(life.Writes, func(w *Write) bool {
		d, narrow := w.asDeletion(), f
		if d.release().namespace == f.Namespace {
			narrow.Namespace = ""
		}
		if !narrow.narrows(d) && w.Verb == Changed { // the change may have removed the label
			d.meta, _ = registry.Metadata(w.Before.Value)
		}
		return narrow.narrows(d) && (f.Names == nil || slices.ContainsFunc(f.Names, d.has))
	})
}

// summarize returns what some writes of an action have done to the objects of a filter. It reports false if that is nothing.
func (l *Log) summarize(a *action, writes []*Write, f Filter) (Action, bool) {
	first := writes[0]
	s := Action{ID: a.writes[0].id(), At: l.timeOfWrite(first), Client: a.client, Since: first.Revision, Until: writes[len(writes)-1].Revision}
	if a.reverses != nil && len(a.reverses.writes) > 0 {
		s.Reverses = a.reverses.writes[0].id()
	}
	for _, life := range livesOf(writes) {
		first, last := life.Writes[0], life.Writes[len(life.Writes)-1]
		switch {
		case !life.Existed() && !life.Exists(), first != last && SameContent(first.Before, last.After):
		case !f.matches(life):
			s.Others++
		case !life.Existed():
			s.Created = append(s.Created, life.Object)
		case !life.Exists():
			s.Deleted = append(s.Deleted, life.Object)
		default:
			s.Changed = append(s.Changed, life.Object)
		}
	}
	return s, len(s.Created)+len(s.Changed)+len(s.Deleted) > 0
}

func (f Filter) hasRevision(revision int64) bool {
	return revision >= f.Since && (f.Until == 0 || revision <= f.Until)
}

// Actions returns those that have a write in a filter's period, and one of its objects. The newest is first.
func (l *Log) Actions(f Filter) []Action {
	found := []Action{}
	for _, a := range slices.Backward(l.actions) {
		inPeriod := slices.ContainsFunc(a.writes, func(w *Write) bool { return f.hasRevision(w.Revision) })
		if summary, matters := l.summarize(a, a.writes, f); inPeriod && matters {
			found = append(found, summary)
		}
	}
	return found
}

// ErrNoAction means that a log has no action with an ID, or none that a filter matches.
var ErrNoAction = hint.New("no such action found", hint.Plain.Say("see what can be undone: %s", command.New(command.Cluster, "history")))

// Selected is writes that are to be taken back.
type Selected struct {
	Actions []Action // the newest first, each with only the selected writes
	Lives   []Life
	// Deletions selects the deleted objects that come back, for [Log.Choose]. Its Only is empty if there are none.
	Deletions Filter
	// Undated are left out, because nothing shows whether they are in the period.
	Undated []Action
	// Undos are left out, because they have taken back something from before the period. Otherwise a command that is repeated
	// with the same age would bring the accident back.
	Undos []Action
	// Neighbors are the actions of the same client just before and after that of an ID. A slow command may have made them too.
	Neighbors []Action
	// Unreturned were deleted in the period. They are left out because they have a controller, which has not created them again.
	Unreturned []registry.Object
	// Outside are the actions that have deleted objects of the filter by deleting another, such as their namespace or their definition.
	Outside []Action
	// Cut means that the history begins just before the first write, so the beginning of its action may be missing.
	Cut bool
}

// Select returns the writes of the action that has an ID. Without an ID it returns those in the filter's period, apart from those
// that are known to be older than a time, which may be zero. The other parts of the filter narrow both.
func (l *Log) Select(id ActionID, f Filter, since time.Time) (*Selected, error) {
	if revision := id.Revision(); len(l.writesNamed(id)) > 1 {
		return nil, command.WithHint(fmt.Errorf("several actions in a gap of the recording have the ID %s; nothing was changed", id),
			"choose by namespace, or by types and names: %s",
			rerun.Set("--since", rerun.From(&revision)).Set("--namespace", rerun.Namespace).Without(string(id), "--yes"))
	}
	s, chosen, named := &Selected{}, map[*Write]bool{}, l.writeOf(id)
	for _, a := range slices.Backward(l.actions) {
		writes, undated := a.within(f, since)
		if id != "" {
			writes, undated = nil, nil
			if slices.Contains(a.writes, named) {
				writes, s.Neighbors = a.writes, l.neighborsOf(a, f)
			}
		}
		if id == "" && a.client == apiwrite.FieldManager && !a.hasOrigin(f, since) {
			if summary, matters := l.summarize(a, a.writes, f); matters && len(writes)+len(undated) > 0 {
				s.Undos = append(s.Undos, summary)
			}
			continue
		}
		if len(undated) > 0 {
			if summary, matters := l.summarize(a, undated, f); matters {
				s.Undated = append(s.Undated, summary)
			}
		}
		if len(writes) == 0 {
			continue
		}
		for _, w := range writes {
			chosen[w] = true
		}
		if summary, matters := l.summarize(a, writes, f); matters {
			s.Actions = append(s.Actions, summary)
		}
	}
	if id != "" && len(chosen) == 0 && id.Revision() <= l.From {
		return nil, fmt.Errorf("%w: its history begins at revision %d", past.ErrForgotten, l.From)
	}
	if id != "" && len(chosen) == 0 {
		return nil, ErrNoAction
	}
	l.findLives(s, chosen, f)
	if id != "" {
		return s, nil
	}
	l.findMissing(s, chosen, f)
	return s, checkAmbiguous(s.Lives, f.Names)
}

// findMissing notes the objects of a filter that were deleted in its period, and that taking back its own writes doesn't bring back.
func (l *Log) findMissing(s *Selected, chosen map[*Write]bool, f Filter) {
	means := func(d *deletion) bool { return f.narrows(d) && (f.Names == nil || slices.ContainsFunc(f.Names, d.has)) }
	causes := map[*deletion]bool{}
	for _, d := range l.deletions {
		if !f.hasRevision(d.began) || !means(d) || !d.isAbsent() {
			continue
		}
		if d.onlyControlled() {
			s.Unreturned = append(s.Unreturned, d.Object)
		}
		root := d.root()
		isLoss := d.value.CreateRevision < f.Since && !d.isRebuilt() && !d.isReplaceable()
		if _, returns := s.Deletions.Only[root.key]; isLoss && !returns && !means(root) {
			causes[root] = true
		}
	}
	for _, a := range slices.Backward(l.actions) {
		if slices.ContainsFunc(a.writes, func(w *Write) bool { return chosen[w] && causes[w.deletion] }) {
			summary, _ := l.summarize(a, a.writes, Filter{})
			s.Outside = append(s.Outside, summary)
		}
	}
}

// checkAmbiguous returns an error if a name means objects in several namespaces.
func checkAmbiguous(lives []Life, names []Name) error {
	for _, name := range names {
		var homes []string
		for _, life := range lives {
			if name.Name != "" && life.Writes[0].asDeletion().has(name) && !slices.Contains(homes, life.Namespace) {
				homes = append(homes, life.Namespace)
			}
		}
		if len(homes) > 1 {
			return command.WithHint(fmt.Errorf("%s was written in several namespaces, such as %s and %s; nothing was changed", name, homes[0], homes[1]),
				"name the one that you mean: %s", rerun.Set("--namespace", rerun.Namespace))
		}
	}
	return nil
}

// hasOrigin reports whether a period has the action that an undo has taken back, or the first of a chain of such undos.
func (a *action) hasOrigin(f Filter, since time.Time) bool {
	origin := a
	for origin != nil && origin.client == apiwrite.FieldManager {
		origin = origin.reverses
	}
	if origin == nil {
		return false
	}
	writes, _ := origin.within(f, since)
	return len(writes) > 0
}

// neighborsOf returns the other actions of an action's client that are close to it, and have none of its objects.
func (l *Log) neighborsOf(a *action, f Filter) (found []Action) {
	const near = 10 * time.Second
	for _, other := range l.actions {
		first, second := other, a
		if first.writes[0].Revision > second.writes[0].Revision {
			first, second = a, other
		}
		bounded := a.release != release{} || other.release != release{}
		sameKind := a.client != "" || other.last().Verb == a.last().Verb
		sameClient := other != a && other.client == a.client && sameKind
		prunes := first.mayPrune(second) || second.mayPrune(first)
		alike := sameClient || prunes && !l.hasPause(first.last(), second.writes[0], actionPause)
		if !alike || bounded || l.hasPause(first.last(), second.writes[0], near) {
			continue
		}
		if sameClient && l.hasActionBetween(first, second) {
			continue
		}
		repeats := slices.ContainsFunc(other.writes, func(w *Write) bool { return a.keys[w.Key] != nil })
		if summary, matters := l.summarize(other, other.writes, f); matters && !repeats {
			found = append(found, summary)
		}
	}
	return found
}

// hasActionBetween reports whether the client of two actions has begun a third between them.
func (l *Log) hasActionBetween(first, second *action) bool {
	return first.client != "" && slices.ContainsFunc(l.actions, func(a *action) bool {
		return a.client == first.client && first.writes[0].Revision < a.writes[0].Revision && a.writes[0].Revision < second.writes[0].Revision
	})
}

// mayPrune reports whether another action has only deleted objects, and the first of them was applied by this one's client.
func (a *action) mayPrune(other *action) bool {
	first := other.writes[0]
	return other.client == "" && first.Verb == Deleted && slices.Contains(first.appliers(), a.client)
}

// within returns the action's writes in a period, and those that may be in it. If some are in it, so are those without a time.
func (a *action) within(f Filter, since time.Time) (writes, undated []*Write) {
	wider := Filter{Since: cmp.Or(f.MaybeSince, f.Since), Until: cmp.Or(f.MaybeUntil, f.Until)}
	writes = slices.DeleteFunc(slices.Clone(a.writes), func(w *Write) bool {
		return !wider.hasRevision(w.Revision) || !w.latest.IsZero() && w.latest.Before(since)
	})
	if slices.ContainsFunc(writes, func(w *Write) bool { return f.hasRevision(w.Revision) }) {
		return writes, nil
	}
	return nil, writes
}

// findLives fills in what the chosen writes have done to each object of a filter.
func (l *Log) findLives(s *Selected, chosen map[*Write]bool, f Filter) {
	roots, own := map[*deletion]bool{}, map[string]bool{}
	for w := range chosen {
		roots[w.deletion], own[w.Key] = true, true
	}
	writes := slices.DeleteFunc(slices.Clone(l.writes), func(w *Write) bool {
		follows := w.isFollower() && own[w.Key] && roots[w.deletion.root()]
		return !chosen[w] && !follows
	})
	s.Lives = slices.DeleteFunc(livesOf(writes), func(life Life) bool { return !f.matches(life) })
	l.findOthers(s.Lives)
	s.Deletions = Filter{Only: map[string]int64{}, Except: map[string]bool{}, Undone: map[string]bool{}}
	for _, life := range s.Lives {
		s.Deletions.Except[life.Key] = !life.Existed() || life.IsOutdated()
		s.Deletions.Undone[life.Key] = life.Exists() && len(life.Later) == 0
		i := slices.IndexFunc(life.Writes, func(w *Write) bool { return w.Verb == Deleted })
		if i >= 0 && !s.Deletions.Except[life.Key] && !life.Writes[i].isFollower() {
			s.Deletions.Only[life.Key] = life.Writes[i].Revision
		}
	}
	if len(s.Lives) > 0 && l.Compacted {
		start := &Write{Revision: l.From, latest: l.timeOfStart(l.From)}
		s.Cut = !start.latest.IsZero() && !l.hasPause(start, s.Lives[0].Writes[0], actionPause)
	}
}

// findOthers sets what other writes have done to the objects of some lives, and what they have made depend on those.
func (l *Log) findOthers(lives []Life) {
	byName, own, created := map[registry.Object]*Life{}, map[*Write]bool{}, map[types.UID]*Life{}
	for i, life := range lives {
		byName[life.Object.Object], lives[i].Adopted = &lives[i], l.adoptedBy(life)
		for _, w := range life.Writes {
			own[w] = true
			if w.Verb == Created && w.meta != nil && life.Group == "" {
				created[w.meta.UID] = &lives[i]
			}
		}
	}
	for _, other := range livesOf(slices.DeleteFunc(slices.Clone(l.writes), func(w *Write) bool { return own[w] })) {
		last, life := other.Writes[len(other.Writes)-1], byName[other.Object.Object]
		if life != nil {
			life.Later = slices.DeleteFunc(other.Writes, func(w *Write) bool { return w.Revision < life.Writes[0].Revision })
		}
		if life != nil || !other.Exists() || last.meta == nil {
			continue
		}
		for _, owner := range last.meta.OwnerReferences {
			if holder := created[owner.UID]; holder != nil {
				holder.Foreign = last
			}
		}
	}
}

// HasChange reports whether a filter means an object that has changed between two states, and not only through Kubernetes itself.
// A namespace stands for what is in it. What a controller owns, and Helm's records, count only if they are named. now is nil if
// the object is gone.
func (f Filter) HasChange(o registry.Object, then past.KeyValue, now *past.KeyValue) bool {
	d := &deletion{Object: o, key: then.Key, value: then}
	d.meta, _ = registry.Metadata(then.Value) // nil if it is encrypted
	w := &Write{Object: d.object(), Key: then.Key, Verb: Deleted, Before: then, meta: d.meta}
	if now != nil {
		w.Verb, w.After = Changed, *now
		w.meta, _ = registry.Metadata(now.Value)
	}
	if slices.ContainsFunc(f.Names, func(n Name) bool { return n.Name != "" && d.has(n) }) {
		return true
	}
	if f.IsInNamed(o) {
		f.Names = nil
	}
	withItsService := now == nil && d.is("endpoints")
	routine := d.isHousekeeping() || d.version() > 0 || withItsService
	return !routine && !w.isOnlyBySystem(d) && f.matches(Life{Writes: []*Write{w}})
}

// IsInNamed reports whether the filter names the namespace of an object.
func (f Filter) IsInNamed(o registry.Object) bool {
	return slices.ContainsFunc(f.Names, func(n Name) bool { return n.IsNamespace() && n.Name == o.Namespace })
}

// isOnlyBySystem reports whether the object is one that only Kubernetes writes, such as the Endpoints of a Service.
func (w *Write) isOnlyBySystem(before *deletion) bool {
	if w.meta == nil || before.meta == nil || len(w.meta.ManagedFields) == 0 {
		return false
	}
	for _, e := range slices.Concat(w.meta.ManagedFields, before.meta.ManagedFields) {
		if !past.IsSystemClient(e.Manager) {
			return false
		}
	}
	return true
}
