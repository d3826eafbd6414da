package history

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

// This file groups writes into actions. An action is a burst of writes by one client, in which no object is written twice.
// Helm's records show exactly where its operations begin and end. A deletion names no client, and joins an action only if the
// object gives a reason for that.

const (
	// helmPause is how long Helm may wait between two writes. Its own limit is usually 5 minutes.
	helmPause = 15 * time.Minute
	// waitPause is how long kubectl replace --force or an undo may wait between two writes.
	waitPause = 2 * time.Minute
)

// action is the writes of one command.
type action struct {
	client  string
	writes  []*Write // in order
	keys    map[string]*Write
	created map[string]bool
	homes   map[string]bool // the namespaces that it has written to
	release release         // of a Helm operation
	// ends is the revision at which Helm has removed the last record of an uninstall, or 0.
	ends       int64
	uninstalls bool    // Helm has marked the release's record for that
	reverses   *action // the one that an undo takes back
}

func (a *action) last() *Write { return a.writes[len(a.writes)-1] }

func (a *action) endsBefore(w *Write) bool { return a.ends > 0 && w.Revision > a.ends }

func (a *action) hasCreated(key string) bool { return a.created[key] }

// actor is a client, or else a kind of write that shows none.
type actor struct {
	client    string
	deletes   bool
	creates   bool
	encrypted bool
}

// grouping is the state of [Log.groupWrites].
type grouping struct {
	log      *Log
	actions  []*action
	latest   map[actor]*action
	running  map[release]*action // Helm's operations that have not ended
	actionOf map[*Write]*action
	previous map[string]*Write // the last write of each key so far
	replaced map[string]bool   // the keys whose objects an action has deleted and created
}

// groupWrites returns the actions, the oldest first.
func (l *Log) groupWrites() []*action {
	g := grouping{
		log: l, latest: map[actor]*action{}, running: map[release]*action{},
		actionOf: map[*Write]*action{}, previous: map[string]*Write{}, replaced: map[string]bool{},
	}
	for _, w := range withRecordsFirst(l.writes) {
		if !w.isFollower() {
			g.add(w)
			g.previous[w.Key] = w
		}
	}
	actions := slices.DeleteFunc(g.actions, func(a *action) bool { return len(a.writes) == 0 })
	slices.SortStableFunc(actions, func(a, b *action) int { return cmp.Compare(a.writes[0].Revision, b.writes[0].Revision) })
	return actions
}

// withRecordsFirst puts Helm's new records before the other writes of the same revision, because they begin its operations. A
// recording has all changes of a gap at one revision.
func withRecordsFirst(writes []*Write) []*Write {
	rank := func(w *Write) int {
		if w.Verb == Created && IsRecord(w.Name) {
			return 0
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(writes), func(a, b *Write) int {
		if a.Revision != b.Revision {
			return cmp.Compare(a.Revision, b.Revision)
		}
		return rank(a) - rank(b)
	})
}

func (g *grouping) add(w *Write) {
	if a := cmp.Or(g.helmOperation(w), g.cause(w)); a != nil {
		g.takeHook(a, w)
		g.move(a, w)
		return
	}
	who := actor{client: w.Client, deletes: w.Verb == Deleted && w.Client == "", encrypted: w.meta == nil && w.Verb != Deleted}
	who.creates = w.Client == "" && w.Verb == Created && !who.encrypted // kubectl scale shows no client either
	a := g.latest[who]
	switch {
	case !g.continues(a, w):
		a = g.begin(w.Client)
		g.takeLeading(a, w)
	case a.keys[w.Key] != nil && !w.completes(a.keys[w.Key]):
		a = g.split(a, w)
	}
	g.latest[who] = a
	g.takeReplaced(a, w)
	if earlier := g.actionOf[g.previous[w.Key]]; w.Client == apiwrite.FieldManager && earlier != a {
		a.reverses = cmp.Or(a.reverses, earlier)
	}
	g.move(a, w)
}

// completes reports whether a write belongs to its action's last one of the same object: it creates what that has deleted, or an
// undo changes what it has just brought back.
func (w *Write) completes(before *Write) bool {
	adjusts := w.Client == apiwrite.FieldManager && w.Verb == Changed && before.Verb == Created
	return adjusts || w.Verb == Created && before.Verb == Deleted
}

func (g *grouping) begin(client string) *action {
	a := &action{client: client, keys: map[string]*Write{}, created: map[string]bool{}, homes: map[string]bool{}}
	g.actions = append(g.actions, a)
	return a
}

// move puts writes into an action, and takes them out of the ones that had them.
func (g *grouping) move(to *action, writes ...*Write) {
	for _, w := range slices.Clone(writes) {
		if from := g.actionOf[w]; from != nil {
			from.writes = slices.DeleteFunc(from.writes, func(other *Write) bool { return other == w })
			delete(from.keys, w.Key)
			from.created[w.Key] = from.created[w.Key] && w.Verb != Created
		}
		at, _ := slices.BinarySearchFunc(to.writes, w.Revision+1, func(other *Write, revision int64) int { return cmp.Compare(other.Revision, revision) })
		to.writes, g.actionOf[w] = slices.Insert(to.writes, at, w), to
		to.keys[w.Key], to.homes[w.Namespace] = w, true
		to.created[w.Key] = to.created[w.Key] || w.Verb == Created
	}
}

// follows reports whether a write comes after the last one of an action without a pause. a may be nil.
func (g *grouping) follows(a *action, w *Write, pause time.Duration) bool {
	return a != nil && len(a.writes) > 0 && !g.log.hasPause(a.last(), w, pause)
}

// continues reports whether a write belongs to the latest action of its client, as far as the time shows.
func (g *grouping) continues(a *action, w *Write) bool {
	if a != nil && a.reverses != nil && a.reverses == g.actionOf[g.previous[w.Key]] {
		return g.follows(a, w, waitPause)
	}
	return g.follows(a, w, actionPause)
}

// split begins a new action, because a client writes an object again. The first one ends at the longest pause since it wrote that.
func (g *grouping) split(a *action, w *Write) *action {
	writes := append(slices.Clone(a.writes), w)
	cut, longest := len(a.writes), time.Duration(0)
	for i := len(a.writes); i > 0 && writes[i].Revision > a.keys[w.Key].Revision; i-- {
		if pause := writes[i].earliest.Sub(writes[i-1].earliest); pause > longest {
			cut, longest = i, pause
		}
	}
	next := g.begin(a.client)
	g.move(next, a.writes[cut:]...)
	return next
}

// takeLeading gives a new action the writes just before its first that show no client, and are probably its own.
func (g *grouping) takeLeading(a *action, w *Write) {
	if unread := g.latest[actor{encrypted: true}]; w.Client != "" && g.follows(unread, w, actionPause) && unread.homes[w.Namespace] {
		g.move(a, unread.writes...)
	}
	deletions := g.latest[actor{deletes: true}]
	if w.Client != apiwrite.FieldManager || !g.follows(deletions, w, actionPause) {
		return
	}
	undone := g.actionOf[g.previous[w.Key]]
	g.move(a, slices.DeleteFunc(slices.Clone(deletions.writes), func(deleted *Write) bool {
		return undone == nil || !undone.hasCreated(deleted.Key) || deleted.deletion.meta != nil
	})...)
}

// takeReplaced gives an action the deletion of an object that it creates again, as kubectl replace --force does.
func (g *grouping) takeReplaced(a *action, w *Write) {
	deleted := g.previous[w.Key]
	if w.Verb != Created || deleted == nil || deleted.Verb != Deleted {
		return
	}
	forces := strings.HasPrefix(w.Client, "kubectl") && w.Client != apiwrite.FieldManager // as apply --force and auth reconcile do
	sameClient := (forces || slices.Contains(deleted.appliers(), w.Client)) && !g.log.hasPause(deleted, w, actionPause)
	replaces := w.Client == "kubectl-replace" || w.Client == apiwrite.FieldManager && g.replaced[w.Key]
	g.replaced[w.Key] = sameClient || replaces && !g.log.hasPause(deleted, w, waitPause)
	if from := g.actionOf[deleted]; g.replaced[w.Key] && from.release == (release{}) && from != a {
		g.move(a, deleted)
	}
}

// takeHook gives one of Helm's operations the deletion of an object that it creates again, as it does with hooks.
func (g *grouping) takeHook(a *action, w *Write) {
	deleted := g.previous[w.Key]
	if w.Verb != Created || deleted == nil || len(a.writes) == 0 {
		return
	}
	if deleted.Verb == Deleted && deleted.Revision > a.writes[0].Revision {
		g.move(a, deleted)
	}
}

// appliers returns the clients that have applied a deleted object, and so may prune it.
func (w *Write) appliers() (clients []string) {
	if w.meta == nil {
		return nil
	}
	_, applied := w.meta.Annotations[corev1.LastAppliedConfigAnnotation]
	for _, e := range w.meta.ManagedFields {
		clientSide := applied && e.Subresource == "" && !isEditor(e.Manager)
		if e.Operation == metav1.ManagedFieldsOperationApply || clientSide {
			clients = append(clients, e.Manager)
		}
	}
	return clients
}

// isEditor reports whether a client is one of kubectl's commands that never delete.
func isEditor(client string) bool {
	return strings.HasPrefix(client, "kubectl-") && client != "kubectl-client-side-apply"
}

// reapplies reports whether a change is the second write of the first kubectl apply --server-side after a client-side one. kubectl
// takes over the earlier fields, and then applies again to remove those that the manifest lacks. before may be nil.
func (w *Write) reapplies(before *Write) bool {
	const serverSide = "kubectl"
	if before == nil || before.Client != serverSide || w.Verb != Changed {
		return false
	}
	hasClientSide := func(kv past.KeyValue) bool {
		meta, err := registry.Metadata(kv.Value)
		return err == nil && slices.ContainsFunc(meta.ManagedFields, func(e metav1.ManagedFieldsEntry) bool { return e.Manager == "kubectl-client-side-apply" })
	}
	return cmp.Or(w.Client, serverSide) == serverSide && hasClientSide(before.Before) && !hasClientSide(w.Before)
}

// cause returns the action that has probably made a write which shows no client, or nil.
func (g *grouping) cause(w *Write) *action {
	var candidates []*action
	hidesMark := w.Verb == Deleted && w.deletion.meta == nil // an undo's mark is encrypted too
	switch before := g.previous[w.Key]; {
	case w.Verb == Deleted && w.Client != "":
		return nil
	case hidesMark && before != nil && g.actionOf[before].hasCreated(w.Key):
		if undo := g.latest[actor{client: apiwrite.FieldManager}]; undo != nil && undo.keys[w.Key] == nil {
			pause := actionPause
			if undo.reverses == g.actionOf[before] {
				pause = waitPause
			}
			if g.follows(undo, w, pause) {
				return undo
			}
		}
	case w.takesEndpoints():
		return g.actionOf[g.previous[strings.Replace(w.Key, "/services/endpoints/", "/services/specs/", 1)]]
	case w.reapplies(before) && g.follows(g.actionOf[before], w, actionPause):
		return g.actionOf[before]
	case w.Verb != Deleted && w.meta == nil:
		candidates = slices.DeleteFunc(slices.Clone(g.actions[max(len(g.actions)-3, 0):]), func(a *action) bool { return a.client == "" })
	}
	if w.Verb == Deleted {
		for _, client := range w.appliers() {
			candidates = append(candidates, g.latest[actor{client: client}])
		}
	}
	for _, a := range slices.Backward(candidates) {
		if !g.follows(a, w, actionPause) || a.keys[w.Key] != nil {
			continue
		}
		if a.homes[w.Namespace] || w.Verb == Deleted && w.Namespace == "" {
			return a
		}
	}
	return nil
}

// helmOperation returns the installation, upgrade, rollback or uninstall that a write belongs to, or nil.
func (g *grouping) helmOperation(w *Write) *action {
	of, version := recordOf(w.Object.Object)
	switch {
	case w.Client == apiwrite.FieldManager:
		delete(g.running, of) // what Helm does after an undo of its record is another operation
		return nil
	case version > 0:
		return g.helmRecord(of, w)
	case w.meta != nil && w.meta.Annotations[HookAnnotation] != "":
		of = g.releaseOfHook(w)
	default:
		of = w.asDeletion().release()
	}
	a := g.running[of]
	if !g.follows(a, w, helmPause) || a.endsBefore(w) {
		return nil
	}
	if a.client == "" && strings.Contains(w.Client, "helm") { // its records are encrypted
		a.client = w.Client
	}
	again := a.keys[w.Key] != nil && (!a.uninstalls || w.Verb != Deleted)
	mayBeHelm := w.Client == "" && !again && !w.scales() // and not somebody who steps in while Helm waits
	if mayBeHelm || strings.EqualFold(a.client, w.Client) {
		return a
	}
	return nil
}

// releaseOfHook returns the release whose running operation has written a hook. A hook doesn't name it, so if several may have, their
// records decide. It is zero if those don't.
func (g *grouping) releaseOfHook(w *Write) release {
	candidates := slices.DeleteFunc(slices.Collect(maps.Values(g.running)), func(a *action) bool {
		near := a.release.namespace == w.Namespace && g.follows(a, w, helmPause) || g.follows(a, w, actionPause)
		return !near || a.endsBefore(w) || !strings.EqualFold(a.client, w.Client)
	})
	if len(candidates) > 1 {
		candidates = slices.DeleteFunc(candidates, func(a *action) bool {
			return !slices.ContainsFunc(a.writes, func(record *Write) bool { return record.listsHook(w) })
		})
	}
	if len(candidates) != 1 {
		return release{}
	}
	return candidates[0].release
}

// listsHook reports whether the write is that of a Helm record which has another write's object among its hooks.
func (w *Write) listsHook(hook *Write) bool {
	return IsRecord(w.Name) && slices.Contains(ReadRecord(w.After.Value).Hooks, Hook{Kind: hook.Kind, Name: hook.Name})
}

// helmRecord is helmOperation for a write of one of Helm's records. Those begin and end the operations.
func (g *grouping) helmRecord(of release, w *Write) *action {
	a, status := g.running[of], ""
	if w.meta != nil {
		status = w.meta.Labels["status"]
	}
	uninstalls, marks := a != nil && a.uninstalls, w.Verb == Changed && status == "uninstalling"
	switch {
	case marks && !uninstalls && g.follows(a, w, helmPause): // the installation has not ended, and Helm takes it back
		a.uninstalls = true
	case w.Verb == Created, marks && !uninstalls:
		a = g.begin(strings.ToLower(w.Client))
		a.release, a.uninstalls, g.running[of] = of, marks, a
		if before := g.latest[actor{client: a.client}]; a.client != "" && g.follows(before, w, actionPause) { // its CRDs and its namespace
			g.move(a, before.writes...)
		}
	case !g.follows(a, w, helmPause), w.Verb == Deleted && (!uninstalls || a.endsBefore(w)):
		return nil
	case w.Verb == Deleted:
		a.ends = max(a.ends, w.deletion.gone)
	case slices.Contains([]string{"deployed", "failed", "uninstalled"}, status), status == "" && a.keys[w.Key] != nil:
		delete(g.running, of)
	}
	return a
}
