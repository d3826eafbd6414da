// Package daemon is the agent's process on a control plane node. All agents of an archive run the same loop, and one
// of them writes.
//
// They agree on the writer through the store, because nothing else is sure to work when a backup matters: etcd may be
// read-only, the API servers may be down, and the nodes may not reach each other's ports. The writer adds a small
// note there every few seconds, while it knows of another agent. When no more notes come, that agent takes over. That is
// no perfect lock, and need not be one: an archive allows writers that overlap.
//
// Notes are billed, so while etcd works, a lease there stands in for most of them: see life.go.
package daemon

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Options configure an agent.
type Options struct {
	Pod, Node, Version string
	// Backup is what the agent does while it writes. Sources, BaseNow and Growth are ignored. For the proof, the archive needs
	// the keys from WithOwnKey.
	Backup backup.ArchiveOptions
	// Location is the archive's bucket, without secrets.
	Location string
	// Endpoints are the URLs of the members to start from. Open returns a client for such a URL.
	Endpoints []string
	Open      func(url string) (*etcd.Client, error)
	// ProveEvery is the time between two proofs; 0 turns them off.
	ProveEvery time.Duration
	// Files stores the node's files; nil if they are not stored.
	Files *agent.FileKeeper
	// Heartbeat calls while this agent writes a backup that is current and proven; nil for none.
	Heartbeat *heartbeat.Caller
	// Log receives what happens besides the notices of Backup, from any goroutine.
	Log func(event Event, text string)
	// Tick is how often the agent looks at etcd and the store; 0 means 2 s. All other times are multiples of it.
	Tick time.Duration
	// Timeout is the least time that a request to etcd or the store gets, however short Tick is; 0 means DefaultTimeout.
	Timeout time.Duration
}

// DefaultTimeout is the default of [Options.Timeout].
const DefaultTimeout = 2 * time.Second

// Event is the kind of a line in the log.
type Event string

// The events.
const (
	Writer  Event = "writer"
	Standby Event = "standby"
	Proof   Event = "proof"
	Files   Event = "files"
	Error   Event = "error"
)

// Times, in ticks.
const (
	noteEvery   = 2   // the writer adds a note
	patience    = 7   // without a new note, another agent takes over
	storeLimit  = 5   // for a request about a note
	uploadEvery = 3   // a standby tries to upload what a writer has left on its node; less than patience
	listEvery   = 150 // it checks its place in the notes
	sizesEvery  = 3   // what the members have written is noted
	learnEvery  = 15  // the member list is read again
	stuckAfter  = 30  // a writer that fails for so long leaves the work to another agent
	hangsAfter  = 90  // a loop that stands still for so long fails the liveness probe
)

// Agent is one agent.
type Agent struct {
	options  Options
	members  members
	election election
	learned  time.Time
	board    *board // nil before etcd has answered
	notes    uint64
	noted    time.Time
	shared   time.Time // the time of the proofs in its last note
	retryAt  time.Time // after its own backup has failed, the others try first
	proving  chan struct{}
	admitted bool // the archive is of this cluster
	// endUploads ends the uploads of a standby; nil if none run.
	endUploads func()

	mu       sync.Mutex
	changed  chan struct{} // closed and replaced at each change of the fields below
	looked   time.Time
	blind    trouble // why etcd or the store doesn't answer
	reached  reached
	joined   bool   // it has found that it can write to this archive, or that another agent does
	unpruned error  // of the last pruning
	ended    error  // why its last turn as the writer failed
	other    string // the node of the writer, if that is another agent
	turn     *turn  // nil unless it writes
	progress progress
	proofs   proofs
}

// New returns an agent that doesn't run yet.
func New(o Options) *Agent {
	o.Tick, o.Timeout = cmp.Or(o.Tick, 2*time.Second), cmp.Or(o.Timeout, DefaultTimeout)
	o.Backup.Growth = &backup.Growth{}
	return &Agent{
		options:  o,
		members:  members{seeds: o.Endpoints, open: o.Open, timeout: max(o.Tick, o.Timeout), clients: map[string]*etcd.Client{}},
		election: election{self: rand.Text(), patience: patience * o.Tick},
		proving:  make(chan struct{}, 1), changed: make(chan struct{}),
		looked: time.Now(), blind: trouble{err: errStarting, since: time.Now()},
	}
}

func (a *Agent) ticks(n int) time.Duration { return time.Duration(n) * a.options.Tick }

// update changes the fields under the lock, and wakes those who wait for a change.
func (a *Agent) update(change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
	close(a.changed)
	a.changed = make(chan struct{})
}

// Run takes part until ctx ends. A writer then uploads what it has captured, and hands over. Run ends with an error of
// its own only if no client for etcd can be made, for example with an expired certificate.
func (a *Agent) Run(ctx context.Context) (err error) {
	defer func() {
		a.stopWriting(ctx, "it is told to stop", release)
		a.stopUploading()
		err = errors.Join(err, a.members.close())
	}()
	if files := a.options.Files; files != nil { // apart from the backup of etcd, which it must not hold up
		ctx, cancel := context.WithCancel(ctx)
		var keeping sync.WaitGroup
		keeping.Go(func() { files.Run(ctx, a.ownsArchive) })
		defer keeping.Wait()
		defer cancel()
	}
	stopCalling := a.startCalling(ctx)
	defer stopCalling()
	// A standby notes the sizes too. They show that the changes it has missed before a takeover can be watched.
	stopTracking := a.options.Backup.Growth.Track(ctx, a.reachedSources, a.ticks(sizesEvery))
	defer stopTracking()
	ticker := time.NewTicker(a.options.Tick)
	defer ticker.Stop()
	for {
		if err := a.step(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

// reachedSources returns the members of the last look that has worked.
func (a *Agent) reachedSources() []etcd.Source {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.reached.sources
}

// step looks at etcd and the store once, and acts on it.
func (a *Agent) step(ctx context.Context) error {
	if a.turn != nil && a.turn.over() {
		a.stopWriting(ctx, "its backup has failed", release)
		a.retryAt = time.Now().Add(a.ticks(2 * patience))
	}
	if a.turn == nil {
		a.startUploading(ctx)
	}
	if err := a.learn(ctx); err != nil {
		return err
	}
	a.planLook(ctx)
	if err := a.admit(ctx); err != nil {
		a.seeNothing(ctx, err)
		return nil
	}
	s, err := a.look(ctx)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		a.seeNothing(ctx, err)
		return nil
	}
	found := a.election.see(s)
	a.update(func() {
		a.looked, a.blind, a.reached = time.Now(), trouble{}, reached{s.cluster, a.members.sources()}
		a.joined = a.joined || found == otherWrites
		switch {
		case a.turn != nil:
			a.progress.sample(sample{s.at, s.head})
		case s.note == nil:
		case a.options.ProveEvery == 0:
			a.proofs.inheritHistory(s.note.Proofs, asOf(s.note.Time, s.at))
		case found == otherWrites && !a.proofs.at.IsZero():
			a.proofs.inherit(s.note.Proofs, s.at)
		case a.proofs.at.IsZero(), s.note.Proofs.History.Count() > a.proofs.History.Count(): // the note may be old, or a writer's last
			a.proofs.inherit(s.note.Proofs, asOf(s.note.Time, s.at))
		}
	})
	switch {
	case a.turn != nil:
		a.write(ctx, s, found)
	case found == otherWrites:
		a.standBy(s.note.Node)
	case found == vacant:
		a.standBy("")
		if time.Now().After(a.retryAt) && a.claim(ctx, s) {
			a.startWriting(ctx)
		}
	}
	return nil
}

// learn reads the member list if that is due. A standby that can't reach etcd also reads its certificate again.
func (a *Agent) learn(ctx context.Context) error {
	failing := errors.Is(a.blind.err, errEtcd)
	if !failing && time.Since(a.learned) < a.ticks(learnEvery) {
		return nil
	}
	if failing && a.turn == nil {
		_ = a.members.close() // they don't work
	}
	a.learned = time.Now()
	return a.members.learn(ctx)
}

var (
	errStarting = errors.New("it is starting")
	errEtcd     = errors.New("etcd doesn't answer")
)

// look reads etcd's revision and the writer's note.
func (a *Agent) look(ctx context.Context) (s sight, err error) {
	s.at = time.Now()
	if s.head, s.cluster, err = backup.Head(ctx, a.members.sources(), a.members.timeout); err != nil {
		return s, fmt.Errorf("%w: %w", errEtcd, err)
	}
	if a.board == nil || a.board.cluster != s.cluster {
		a.board = newBoard(a.options, s.cluster, a.election.self)
	}
	if err := a.board.read(ctx); err != nil {
		return s, err
	}
	if err := a.board.greet(ctx); err != nil { // a standby that can only read is of no use, and must not look ready
		return s, err
	}
	s.note = a.writersNote(ctx, s.head)
	return s, nil
}

// seeNothing handles a look that has failed.
func (a *Agent) seeNothing(ctx context.Context, err error) {
	now := time.Now()
	a.election.blind(now)
	if was := a.blind.err; was == nil || errors.Is(was, errStarting) || errors.Is(was, errEtcd) != errors.Is(err, errEtcd) {
		a.options.Log(Error, err.Error())
	}
	idle := false
	a.update(func() {
		a.looked, a.other = now, ""
		a.blind.add(err, now)
		a.progress.excuse(now)
		idle = a.progress.waiting == 0
	})
	if errors.Is(err, errEtcd) && idle && a.blind.lasts(a.ticks(stuckAfter), now) {
		a.stopWriting(ctx, errEtcd.Error(), keepQuiet) // so that learn makes new clients
	}
}

// standBy notes which other node writes; none if node is empty.
func (a *Agent) standBy(node string) {
	if node != "" && node != a.other {
		a.options.Log(Standby, "the agent on "+node+" writes")
	}
	a.update(func() {
		if a.other = node; time.Now().After(a.retryAt) && node != "" {
			a.ended = nil
		}
	})
}

// writersNote returns the last note of a writer of this cluster; nil if there is none. A copy of the cluster may have the
// same ID, and so the same notes. Its revisions give it away. head is from before the notes were read.
func (a *Agent) writersNote(ctx context.Context, head segment.Revision) *note {
	last := a.board.writer()
	if last == nil || last.Released {
		return last
	}
	notes := append(slices.Clone(a.board.recent), last)
	// If that writer knows more members, this agent is the one that is wrong: its member has lost its data.
	ahead := func(n *note) bool { return n.Revision > head && 0 < n.Members && n.Members <= len(a.members.urls) }
	if slices.ContainsFunc(notes, ahead) {
		var err error
		if head, _, err = backup.Head(ctx, a.members.sources(), a.members.timeout); err != nil {
			return last
		}
	}
	notes = slices.DeleteFunc(notes, ahead)
	for _, n := range slices.Backward(notes) {
		if n.Revision >= a.election.older {
			return n
		}
	}
	if len(notes) == 0 {
		return nil
	}
	return notes[len(notes)-1]
}

// putNote says in the store that this agent writes, or no longer does. Errors are errOvertaken and the store's.
func (a *Agent) putNote(ctx context.Context, s sight, released bool) error {
	a.mu.Lock()
	proved := a.proofs.at
	a.mu.Unlock()
	a.notes++
	n := note{
		Agent: a.election.self, Node: a.options.Node, Count: a.notes, Revision: s.head, Members: len(a.members.urls),
		Released: released, Proofs: a.Report().Proofs, Time: time.Now().UTC(),
	}
	err := a.board.post(ctx, n)
	if !errors.Is(err, errOvertaken) {
		a.noted = s.at
	}
	if err == nil {
		a.shared = proved
	}
	return err
}

// claim reports whether this agent may write. Of several that claim at once, the first one wins, or the last one in a
// store that lets it overwrite. When in doubt, it writes.
func (a *Agent) claim(ctx context.Context, s sight) bool {
	a.board.distrust()
	if a.anotherWrites(ctx, s) {
		return false
	}
	a.board.owed = 0 // the others answer its first note, if there are any
	if err := a.putNote(ctx, s, false); err != nil && !errors.Is(err, errOvertaken) {
		a.options.Log(Error, err.Error())
	}
	return deadline.Sleep(ctx, a.options.Tick/2) == nil && !a.anotherWrites(ctx, s) && ctx.Err() == nil
}

// anotherWrites reads the notes again, and stands by if another agent has just shown that it writes.
func (a *Agent) anotherWrites(ctx context.Context, s sight) bool {
	s.at = time.Now()
	if a.board.read(ctx) != nil {
		return false
	}
	if s.note = a.writersNote(ctx, s.head); a.election.see(s) != otherWrites {
		return false
	}
	a.update(func() { a.joined = true })
	a.standBy(s.note.Node)
	return true
}
