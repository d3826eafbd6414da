package apiserver

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

const (
	// watchSeconds is the least that one watch lasts.
	watchSeconds = 300
	// longestPause is between two tries of a type that fails.
	longestPause = 2 * time.Second
)

// errRedefined ends a follower. A watch that is open when a definition changes goes on for a second with the old schema and version,
// and drops the fields that those lack.
var errRedefined = errors.New("their definition has changed")

// follower reads the changes of one type. It keeps the identity of each object, to find what differs if it has missed some.
type follower struct {
	*table
	out   chan<- recorded
	sizes *seenSizes
	gap   func(name string, revision int64) // is called after the differences that a list at that revision has shown
	sees  func(recorded)                    // is called before each entry is sent
	// isRedefined reports whether the type's definition has changed since the follower was started.
	isRedefined func() bool

	position int64                 // all changes up to this revision were sent
	objects  map[string]knownState // by key; nil before the first list
	isNew    bool                  // the type had no objects at position
	unsent   bool                  // the recording lacks its objects at position

	trouble atomic.Pointer[trouble] // nil while it watches
	cancel  context.CancelFunc
	done    chan struct{}
}

// knownState is what is kept of an object.
type knownState struct {
	uid      uint64 // a hash
	revision int64
}

// trouble is a time in which a type is not watched.
type trouble struct {
	since time.Time
	err   error // the last one; nil if there was none
}

var uidSeed = maphash.MakeSeed()

func stateOf(s sighting) knownState {
	return knownState{maphash.String(uidSeed, string(s.life.uid)), s.revision}
}

// run follows the type until ctx ends, until its definition changes, or until the API server no longer serves it in this version.
func (f *follower) run(ctx context.Context) {
	defer close(f.done)
	for pause := retryPause; ; pause = min(2*pause, longestPause) {
		began := time.Now()
		err := f.follow(ctx)
		since := time.Now()
		if earlier := f.trouble.Load(); earlier != nil {
			since = earlier.since
		}
		f.trouble.Store(&trouble{since, err})
		if apierrors.IsNotFound(err) || errors.Is(err, errRedefined) {
			return
		}
		if time.Since(began) > longestPause {
			pause = retryPause / 10
		}
		if deadline.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// follow runs one watch. If the API server has forgotten the position, a list makes up for that.
func (f *follower) follow(ctx context.Context) error {
	if f.objects == nil {
		if err := f.begin(ctx); err != nil {
			return err
		}
	}
	err := f.watch(ctx)
	if !apierrors.IsResourceExpired(err) && !apierrors.IsGone(err) {
		return err
	}
	f.trouble.CompareAndSwap(nil, &trouble{since: time.Now()})
	return f.catchUp(ctx, oldestCached(err))
}

// begin finds out which objects there are at the position.
func (f *follower) begin(ctx context.Context) error {
	if f.isNew {
		f.objects = map[string]knownState{}
		return nil
	}
	if !f.unsent {
		objects, _, err := f.states(ctx, f.position)
		f.unsent = errors.Is(err, past.ErrForgotten)
		if !f.unsent {
			f.objects = objects
			return err
		}
	}
	f.objects = map[string]knownState{}
	err := f.catchUp(ctx, 0)
	if err != nil {
		f.objects = nil
		return err
	}
	f.unsent = false
	return nil
}

// states lists the type without values, at a revision or for 0 at the present one, which it returns.
func (f *follower) states(ctx context.Context, revision int64) (map[string]knownState, int64, error) {
	objects, answered := map[string]knownState{}, int64(0)
	err := f.list(ctx, f.scope, revision, false, f.pageSize(), func(page listing) bool {
		answered = cmp.Or(answered, page.revision)
		for _, s := range page.objects {
			objects[s.key] = stateOf(s)
		}
		return true
	})
	if err == nil && answered == 0 { // list takes that for no objects, but another version may have them
		err = apierrors.NewNotFound(f.resource.GroupResource(), "")
	}
	if err != nil {
		return nil, 0, err
	}
	return objects, answered, nil
}

func (f *follower) watch(ctx context.Context) error {
	options := watchFrom(f.position, true)
	options.FieldSelector, options.TimeoutSeconds = f.scope.selector(), new(watchSeconds+rand.Int64N(watchSeconds))
	ctx, cancel := context.WithTimeout(ctx, time.Duration(*options.TimeoutSeconds)*time.Second+requestLimit)
	defer cancel()
	changes, err := f.source.objects.Resource(f.resource).Namespace(f.scope.namespace).Watch(ctx, options)
	if err != nil {
		return err
	}
	defer changes.Stop()
	accepted := time.AfterFunc(deadline.Scale(ctx, quiet), func() { f.trouble.Store(nil) }) // a refusal comes as the first event
	defer accepted.Stop()
	for event := range changes.ResultChan() {
		if err := f.take(ctx, event); err != nil {
			return err
		}
	}
	return nil
}

func (f *follower) take(ctx context.Context, event watch.Event) error {
	switch event.Type {
	case watch.Error:
		return apierrors.FromObject(event.Object)
	case watch.Bookmark:
		revision, _ := meta.NewAccessor().ResourceVersion(event.Object) // without one, the position stays
		reached, _ := strconv.ParseInt(revision, 10, 64)
		f.position = max(f.position, reached)
		return nil
	default:
	}
	if f.isRedefined() {
		return errRedefined
	}
	s, err := f.sight(event.Object)
	if err != nil {
		return err
	}
	e := recorded{key: s.key, revision: segment.Revision(s.revision)}
	if event.Type != watch.Deleted {
		e.value, e.created = s.value, event.Type == watch.Added
	}
	err = f.send(ctx, e, stateOf(s))
	if err == nil {
		f.position = s.revision
	}
	return err
}

// send passes on a change, and notes the object's new state.
func (f *follower) send(ctx context.Context, e recorded, state knownState) error {
	e.arrived = time.Now()
	f.sees(e)
	f.sizes.add(f.folder, e.value)
	select {
	case f.out <- e:
	case <-ctx.Done():
		return ctx.Err()
	}
	if e.value == nil {
		delete(f.objects, e.key)
	} else {
		f.objects[e.key] = state
	}
	return nil
}

// catchUp sends what differs at a later revision: at the given one if etcd still has that, and otherwise at the present one.
func (f *follower) catchUp(ctx context.Context, revision int64) error {
	if revision <= f.position {
		revision = 0
	}
	objects, revision, err := f.states(ctx, revision)
	if errors.Is(err, past.ErrForgotten) {
		objects, revision, err = f.states(ctx, 0)
	}
	if err != nil {
		return err
	}
	differing := map[string]bool{}
	for key, state := range objects {
		if f.objects[key] != state {
			differing[key] = true
		}
	}
	if len(differing) > 0 || len(objects) != len(f.objects) {
		defer f.gap(f.name(), revision) // a period that begins anywhere before that has the gap
	}
	if err := f.sendValues(ctx, differing, revision); err != nil {
		return err
	}
	if err := f.sendDeletions(ctx, objects, revision); err != nil {
		return err
	}
	f.position = revision
	return nil
}

// sendDeletions sends those of the known objects that are not among some others.
func (f *follower) sendDeletions(ctx context.Context, remaining map[string]knownState, revision int64) error {
	for key := range f.objects {
		if _, remains := remaining[key]; remains {
			continue
		}
		if err := f.send(ctx, recorded{key: key, revision: segment.Revision(revision), listed: true}, knownState{}); err != nil {
			return err
		}
	}
	return nil
}

// sendValues reads and sends some objects at a revision: a few by their names, and more from a list of all.
func (f *follower) sendValues(ctx context.Context, keys map[string]bool, revision int64) (failed error) {
	scopes := []scope{f.scope}
	if len(keys)*f.objectsPerLook() <= len(f.objects) {
		scopes = nil
		for key := range keys {
			scopes = append(scopes, f.scopeOf(below(key)))
		}
	}
	for _, within := range scopes {
		err := f.list(ctx, within, revision, true, f.pageSize(), func(page listing) bool {
			for _, s := range page.objects {
				if keys[s.key] && failed == nil {
					failed = f.sendListed(ctx, s)
				}
			}
			return failed == nil
		})
		if err := cmp.Or(err, failed); err != nil {
			return err
		}
	}
	return nil
}

// sendListed sends an object that a list has shown. If it has replaced another one, the deletion of that comes first.
func (f *follower) sendListed(ctx context.Context, s sighting) error {
	was, known := f.objects[s.key]
	state := stateOf(s)
	replaces := known && was.uid != state.uid
	if replaces {
		if err := f.send(ctx, recorded{key: s.key, revision: segment.Revision(s.revision - 1), listed: true}, was); err != nil {
			return err
		}
	}
	created := replaces || !known && !f.unsent
	return f.send(ctx, recorded{key: s.key, value: s.value, created: created, revision: segment.Revision(s.revision), listed: true}, state)
}
