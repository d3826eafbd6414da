package apiserver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

const (
	// lookEvery is how often the present revision is read, which shows that the API server answers.
	lookEvery = 2 * time.Second
	// discoverEvery is how often the types are asked for. A change of a definition has that done at the next look.
	discoverEvery = 30 * time.Second
	// patienceWithType is how long a type may fail while the API server answers, before that is reported.
	patienceWithType = 20 * time.Second
	// patienceWithList applies instead while there is no error. Listing a type may take long, and Kubernetes 1.30 holds a watch back
	// while its cache is not ready.
	patienceWithList = 3 * time.Minute
	// longestDelay is how long after the last moment at which all was recorded a change still gets about its true time.
	longestDelay = 15 * time.Second
)

// ErrOtherHistory means that the API server no longer has the recorded cluster, or that it went back in time.
var ErrOtherHistory = errors.New("the API server has another history than the recorded one")

var errNoWatch = errors.New("their watch doesn't start")

// RecordState is how a recording goes.
type RecordState struct {
	Lost    error // why the API server doesn't answer; nil if it does
	Head    segment.Revision
	Failing []past.LeftOut // the types that should be followed, and can't be
}

// recording is one call of [Recorder.Changes].
type recording struct {
	*Recorder
	identity segment.Identity
	report   func(RecordState)
	entries  chan recorded

	// Only the goroutine of supervise uses these.
	head       segment.Revision
	discovered segment.Revision // at this revision, there were no other types than the followed and the left out ones
	answers    time.Time        // since when the API server has answered; zero if it doesn't
	reported   string
	current    time.Time // when all was last known to be recorded, by the time of day, which also counts a suspended machine

	mu        sync.Mutex
	followers map[string]*follower // by their folders; nil before the first discovery
	leftOut   []past.LeftOut       // by the last discovery
	sent      []past.LeftOut       // as the recording has them
	due       time.Time            // of the next discovery
	defined   map[string]int64     // the generations of the definitions that have changed, by their names
	behind    bool                 // a type is about to be watched again
}

// Changes passes all changes after a revision to take, until ctx ends. It goes on while the API server is away. report is called
// whenever that or the failing types change. Other errors than those of take and ctx are [ErrOtherHistory].
func (r *Recorder) Changes(ctx context.Context, after segment.Progress, id segment.Identity, take func(segment.Record) error, report func(RecordState)) error {
	c := &recording{Recorder: r, identity: id, report: report, entries: make(chan recorded), head: after.Revision, discovered: after.Revision, behind: true}
	after.Time = after.Time.Round(0)
	c.current, c.defined = after.Time, map[string]int64{}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return c.supervise(ctx) })
	group.Go(func() error { return c.collect(ctx, &sequence{clock: r.clusterTime, last: after}, take) })
	return group.Wait()
}

// collect brings the entries into order. At the end, it passes on all that waits.
func (c *recording) collect(ctx context.Context, q *sequence, take func(segment.Record) error) error {
	ticker := time.NewTicker(usualWait / 5)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return errors.Join(q.release(time.Now().AddDate(1, 0, 0), take), ctx.Err())
		case e := <-c.entries:
			q.add(e)
			if !q.isFull() {
				continue
			}
		case <-ticker.C:
		}
		wait := usualWait
		if c.isBehind() {
			wait = longestWait
		}
		if err := q.release(time.Now().Add(-wait), take); err != nil {
			return err
		}
	}
}

func (c *recording) locked(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

// isBehind reports whether a type is not watched, and may be again soon.
func (c *recording) isBehind() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.behind || slices.ContainsFunc(slices.Collect(maps.Values(c.followers)), func(f *follower) bool {
		t := f.trouble.Load()
		return t != nil && time.Since(t.since) < longestWait
	})
}

// supervise keeps a follower running for each type, and says how far the cluster is.
func (c *recording) supervise(ctx context.Context) error {
	defer func() {
		for _, f := range c.followers {
			f.stop()
		}
	}()
	for {
		err := c.look(ctx)
		if errors.Is(err, ErrOtherHistory) || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		state := RecordState{Lost: err, Head: c.head}
		if err != nil {
			c.answers = time.Time{}
			c.locked(func() { c.behind, c.due = true, time.Time{} })
		} else if c.answers.IsZero() {
			c.answers = time.Now()
		}
		if err == nil {
			state.Failing = c.review(ctx)
		}
		if summary := fmt.Sprint(err == nil, state.Failing); summary != c.reported {
			c.reported = summary
			c.report(state)
		}
		if err := deadline.Sleep(ctx, lookEvery); err != nil {
			return err
		}
	}
}

// look reads the present revision, and the types if that is due.
func (c *recording) look(ctx context.Context) error {
	head, err := c.Head(ctx)
	if err != nil {
		return err
	}
	if head < c.head {
		return fmt.Errorf("%w: it is at revision %d, and had been at %d", ErrOtherHistory, head, c.head)
	}
	c.head = head
	due := false
	c.locked(func() {
		due = time.Now().After(c.due)
		if due {
			c.due = time.Now().Add(discoverEvery)
		}
	})
	if !due && !slices.ContainsFunc(slices.Collect(maps.Values(c.followers)), (*follower).hasEnded) {
		return nil
	}
	id, err := c.Identify(ctx)
	if err != nil {
		return err
	}
	if id.KubeSystemUID != "" && id.Cluster != c.identity.Cluster {
		return fmt.Errorf("%w: its namespace kube-system has the UID %s", ErrOtherHistory, id.KubeSystemUID)
	}
	return c.discover(ctx)
}

// discover starts the followers of new types, and ends those of types that are gone.
func (c *recording) discover(ctx context.Context) error {
	var defined map[string]int64
	c.locked(func() { defined = maps.Clone(c.defined) })
	stays := func(t *table) bool { f := c.followers[t.folder]; return f != nil && !f.hasEnded() && !f.isRedefined() }
	tables, leftOut, err := c.types(ctx, stays)
	if err != nil {
		return err
	}
	isIn := func(list []past.LeftOut, folder string) bool {
		return slices.ContainsFunc(list, func(l past.LeftOut) bool { return strings.HasPrefix(folder, l.Keys) })
	}
	next := map[string]*follower{}
	for _, t := range tables {
		f := c.followers[t.folder]
		if f == nil {
			f = &follower{position: int64(c.discovered), unsent: isIn(c.leftOut, t.folder)}
			f.isNew = c.followers != nil && !f.unsent
		}
		if f.done != nil && f.isRedefined() {
			f.stop()
		}
		if f.done == nil || f.hasEnded() {
			c.start(ctx, f, t, defined)
		}
		next[t.folder] = f
	}
	for folder, f := range c.followers {
		switch {
		case next[folder] != nil:
		case !f.hasEnded() || isIn(leftOut, folder): // it may still get the last deletions, or the type may be served again
			next[folder] = f
		default:
			err = errors.Join(err, f.sendDeletions(ctx, nil, int64(c.head)))
		}
	}
	c.discovered = c.head
	c.locked(func() { c.followers, c.leftOut = next, leftOut })
	return err
}

// start runs a follower. defined is [recording.defined] as it was before the table was discovered.
func (c *recording) start(ctx context.Context, f *follower, t *table, defined map[string]int64) {
	name := t.resource.GroupResource().String()
	generation := defined[name]
	f.sees, f.isRedefined = c.noteDefinition, func() (differs bool) {
		c.locked(func() { differs = c.defined[name] != generation })
		return differs
	}
	f.table, f.out, f.sizes, f.done = t, c.entries, &c.sizes, make(chan struct{})
	f.gap = func(name string, revision int64) {
		c.sendLoss(ctx, past.Coverage{Gaps: []string{name}}, segment.Revision(revision))
	}
	f.trouble.Store(&trouble{since: time.Now()})
	running, cancel := context.WithCancel(ctx)
	f.cancel = cancel
	go func() {
		defer cancel()
		f.run(running)
	}()
}

// noteDefinition has the types discovered again if an entry is that of a definition. One that is being deleted keeps its schema.
func (c *recording) noteDefinition(e recorded) {
	if !strings.Contains(e.key, "/"+definitions+"/") {
		return
	}
	meta, err := registry.Metadata(e.value)
	c.locked(func() {
		c.due = time.Time{}
		if err == nil && meta.DeletionTimestamp == nil {
			c.defined[path.Base(e.key)] = meta.Generation
		}
	})
}

func (f *follower) stop() {
	f.cancel()
	<-f.done
}

func (f *follower) hasEnded() bool {
	select {
	case <-f.done:
		return true
	default:
		return false
	}
}

// review returns the types that fail. Unless others are still catching up, it notes that all is recorded up to the present revision.
func (c *recording) review(ctx context.Context) (failing []past.LeftOut) {
	leftOut, behind := append([]past.LeftOut{}, c.leftOut...), false
	for _, folder := range slices.Sorted(maps.Keys(c.followers)) {
		f := c.followers[folder]
		switch t := f.trouble.Load(); {
		case t == nil, f.hasEnded():
		case t.err != nil && min(time.Since(t.since), time.Since(c.answers)) > patienceWithType:
			leftOut = append(leftOut, f.leftOut(t.err))
		case min(time.Since(t.since), time.Since(c.answers)) > patienceWithList:
			leftOut = append(leftOut, f.leftOut(errNoWatch))
		default:
			behind = true
		}
	}
	c.locked(func() { c.behind = behind })
	c.sendLeftOut(ctx, leftOut)
	if !behind {
		c.noteDelay(ctx)
		c.send(ctx, recorded{revision: c.head})
	}
	return slices.DeleteFunc(leftOut, func(l past.LeftOut) bool { return l.Failure == "" })
}

// noteDelay records a time in which changes were not seen as they happened. They have arrived since, but with the wrong time.
func (c *recording) noteDelay(ctx context.Context) {
	since := c.current
	c.current = time.Now().Round(0)
	if c.current.Sub(since) > longestDelay {
		c.sendLoss(ctx, past.Coverage{Delays: []past.Delay{{From: since.UTC(), To: c.current.UTC()}}}, c.head)
	}
}

// sendLoss records a gap or a delay that has ended at a revision.
func (c *recording) sendLoss(ctx context.Context, loss past.Coverage, end segment.Revision) {
	c.locked(func() { loss.Namespace, loss.LeftOut = c.options.Namespace, c.sent })
	e := coverageEntry(loss)
	e.revision = end
	c.send(ctx, e)
}

// sendLeftOut records which types are left out, if that has changed.
func (c *recording) sendLeftOut(ctx context.Context, leftOut []past.LeftOut) {
	changed := false
	c.locked(func() {
		changed = !slices.EqualFunc(leftOut, c.sent, func(a, b past.LeftOut) bool { return a.Keys == b.Keys })
		c.sent = slices.Clone(leftOut)
	})
	if changed {
		c.send(ctx, coverageEntry(past.Coverage{Namespace: c.options.Namespace, LeftOut: leftOut}))
	}
}

func (c *recording) send(ctx context.Context, e recorded) {
	e.arrived = time.Now()
	select {
	case c.entries <- e:
	case <-ctx.Done():
	}
}
