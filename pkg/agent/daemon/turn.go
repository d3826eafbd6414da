package daemon

import (
	"context"
	"errors"
	"runtime/debug"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// turn is a time in which an agent writes.
type turn struct {
	began   time.Time
	started bool      // the backup has found its place in the archive
	stored  time.Time // when the store last took an object of the backup
	sources []etcd.Source
	baseNow chan struct{}
	ctx     context.Context // ends with the turn
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
	err     error // of the backup, once running has ended
}

var errHandedOver = errors.New("the agent has stopped writing")

func (t *turn) over() bool { return t.ctx.Err() != nil }

func (a *Agent) startWriting(ctx context.Context) {
	a.stopUploading() // the backup takes those files, and goes on where they end
	t := &turn{began: time.Now(), sources: a.members.sources(), baseNow: make(chan struct{}, 1)}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	options := a.options.Backup
	options.Sources, options.BaseNow, options.WaitWhenFull = t.sources, t.baseNow, true
	if prune := options.AfterBase; prune != nil {
		options.AfterBase = func(ctx context.Context) error {
			err := prune(ctx)
			if ctx.Err() == nil {
				a.update(func() { a.unpruned = err })
			}
			return err
		}
	}
	options.OnNotice = func(n backup.Notice) {
		a.options.Backup.OnNotice(n)
		if n.Progress == nil {
			a.update(func() { a.see(t, n) })
		}
		if n.Base != nil && a.options.Files != nil { // after a wipe, they are needed as soon as the archive has a base again
			select {
			case a.options.Files.Wake <- struct{}{}:
			default:
			}
		}
		if n.Base != nil {
			debug.FreeOSMemory() // until the next base it needs little
		}
	}
	a.options.Log(Writer, "this agent writes")
	a.update(func() {
		a.turn, a.other = t, ""
		p := a.progress // what it has stored in an earlier turn is still there
		a.progress = progress{starts: p.starts + 1, timeline: p.timeline, stored: p.stored, until: p.until, lastBase: p.lastBase, disagree: p.disagree}
		a.progress.review = p.review
		if a.proofs.Failing() { // the last writer may not have got to it
			t.askForBase()
		}
	})
	t.running.Go(func() {
		defer t.cancel(errHandedOver)
		if err := backup.Follow(t.ctx, options); err != nil && err.Error() != context.Canceled.Error() {
			t.err = err
		}
	})
	if a.options.ProveEvery > 0 {
		t.running.Go(func() { a.proveWhenDue(t) })
	}
}

// see takes in a notice of the backup. The caller has the lock.
func (a *Agent) see(t *turn, n backup.Notice) {
	a.progress.see(n, time.Now())
	if n.Start != nil {
		a.joined, t.started = true, true
	}
	if n.Base != nil || n.Segment != nil {
		a.ended = nil
	}
	if n.Base != nil || n.Segment != nil || n.Inherited != nil {
		t.stored = time.Now()
	}
	if n.Base != nil {
		select {
		case <-t.baseNow: // asked for while this one was taken
		default:
		}
	}
}

// What an agent does when it stops writing.
type handover bool

const (
	release   handover = true  // it says so in the store, and another one takes over at once
	keepQuiet handover = false // the note may be another agent's
)

// stopWriting ends the turn, if there is one. It waits while the backup uploads what it has captured.
func (a *Agent) stopWriting(ctx context.Context, why string, how handover) {
	t := a.turn
	if t == nil {
		return
	}
	t.cancel(errHandedOver)
	t.running.Wait()
	if t.err != nil {
		a.options.Log(Error, t.err.Error())
	}
	a.options.Log(Standby, "this agent stops writing: "+why)
	a.update(func() { a.turn, a.ended = nil, t.err })
	a.election.blind(time.Now())
	if how == release {
		// If this fails, the others take over a little later.
		_ = a.putNote(context.WithoutCancel(ctx), sight{}, true)
		a.board.pulse.end(context.WithoutCancel(ctx))
	}
}

// write is the writer's part of a step.
func (a *Agent) write(ctx context.Context, s sight, found finding) {
	a.mu.Lock()
	p, proved := a.progress, a.proofs.at
	a.mu.Unlock()
	stuck := p.stuck(a.ticks(stuckAfter), s.at)
	switch {
	case found == otherWrites && (stuck || p.waiting == 0): // only this agent may still have what waits
		a.stopWriting(ctx, "the agent on "+s.note.Node+" writes", keepQuiet)
		a.standBy(s.note.Node)
		return
	case p.waiting == 0 && !a.members.are(a.turn.sources) && (stuck || p.stored > 0 && len(a.proving) == 0):
		a.stopWriting(ctx, "etcd's members have changed", keepQuiet)
		a.startWriting(ctx)
	case stuck: // it keeps trying, but lets another agent take over
		return
	}
	early := s.at.Sub(a.noted) < a.ticks(noteEvery)-a.options.Tick/2
	if a.board.rested || early && !a.owesWrite(s.at) {
		return
	}
	// An agent that is alone adds a note only to hand down a proof, or to learn whether the store takes any write.
	err := a.showLife(ctx, s, !proved.Equal(a.shared) || p.failed.err != nil)
	a.update(func() {
		switch {
		case errors.Is(err, errOvertaken): // the next look shows by whom
		case err != nil:
			a.blind.add(err, s.at)
			a.progress.excuse(time.Now())
		case s.head == a.progress.stored: // nothing has changed, and the store is still there
			a.progress.confirm(s.head, s.at)
		}
	})
}
