package daemon

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const (
	// proofRate is the speed of a proof, in bytes per second.
	proofRate = 50 << 20
	// In ticks: when the proof runs again after it was skipped, after it has failed, and after it has failed again.
	// Each failure costs a base.
	afterSkip, afterFailure, afterFailures = 300, 30, 1800
)

var (
	errNotWriter = errors.New("this agent doesn't write")
	errProofOff  = errors.New("the proof is turned off")
)

// WithOwnKey adds a key pair that exists only in this process, so that an agent can read back what it has written
// itself, and nothing else.
func WithOwnKey(keys store.Keys) (store.Keys, error) {
	if !keys.Encrypts() {
		return keys, nil
	}
	keys.Recipients = slices.Clone(keys.Recipients)
	if _, hybrid := keys.Recipients[0].(*age.HybridRecipient); hybrid { // age refuses to mix these with weaker keys
		identity, err := age.GenerateHybridIdentity()
		if err != nil {
			return keys, fmt.Errorf("make a key: %w", err)
		}
		keys.Temporary = identity.Recipient()
		keys.Recipients, keys.Identities = append(keys.Recipients, keys.Temporary), []age.Identity{identity}
		return keys, nil
	}
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return keys, fmt.Errorf("make a key: %w", err)
	}
	keys.Temporary = identity.Recipient()
	keys.Recipients, keys.Identities = append(keys.Recipients, keys.Temporary), []age.Identity{identity}
	return keys, nil
}

// proofs are the last proofs, with their ages at a time.
type proofs struct {
	agent.Proofs
	at  time.Time
	due time.Time // of the next one; zero before this turn's first base
}

// aged returns the proofs with their ages at a later time.
func (p proofs) aged(now time.Time) agent.Proofs {
	aged := p.Proofs
	for _, one := range []**agent.Proof{&aged.Passed, &aged.Failed, &aged.Skipped} {
		if *one != nil {
			older := **one
			older.Age += now.Sub(p.at)
			*one = &older
		}
	}
	return aged
}

// inherit takes over the proofs of another writer, so that none is forgotten when it stops.
func (p *proofs) inherit(from agent.Proofs, now time.Time) {
	p.inheritHistory(from, now)
	if from.Passed != nil || from.Failed != nil {
		from.History = p.History
		p.Proofs, p.at = from, now
	}
}

// inheritHistory takes over the history of another writer, unless its own goes further. The ages in from are those at now.
func (p *proofs) inheritHistory(from agent.Proofs, now time.Time) {
	history := from.History
	if len(history) == 0 { // the note is of a release that kept only the last proof of each outcome
		oldestFirst := []*agent.Proof{from.Failed, from.Passed, from.Skipped}
		if from.Failing() {
			oldestFirst = []*agent.Proof{from.Passed, from.Failed, from.Skipped}
		}
		for _, one := range oldestFirst {
			if one != nil {
				history = history.With(*one, now.Add(-one.Age))
			}
		}
	}
	if history.Count() >= p.History.Count() {
		p.History = history
	}
}

func (p *proofs) add(result agent.Proof, now time.Time) {
	p.Proofs, p.at = p.aged(now), now
	p.History = p.History.With(result, now)
	switch p.Skipped = nil; result.Outcome {
	case agent.Passed:
		p.Passed = &result
	case agent.Failed:
		p.Failed = &result
	default:
		p.Skipped = &result
	}
}

// await waits until done, which runs under the lock, returns true or an error.
func (a *Agent) await(ctx context.Context, done func() (bool, error)) error {
	for {
		a.mu.Lock()
		ok, err := done()
		changed := a.changed
		a.mu.Unlock()
		if ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-changed:
		}
	}
}

// proveWhenDue runs the proofs of a turn. The first one is halfway between its first two bases, so that it covers
// changes too.
func (a *Agent) proveWhenDue(t *turn) {
	a.update(func() { a.proofs.due = time.Time{} })
	if a.options.Heartbeat != nil {
		t.running.Go(func() { a.proveForHeartbeat(t) })
	}
	_ = a.await(t.ctx, func() (bool, error) { // it ends only with the turn
		now := time.Now()
		if a.proofs.due.IsZero() && a.progress.base != nil {
			a.proofs.due = now.Add(min(a.options.Backup.Every/2, a.options.ProveEvery))
		}
		if !a.proofs.due.IsZero() && now.After(a.proofs.due) && len(a.proving) == 0 {
			a.proofs.due = now.Add(a.ticks(afterSkip))
			t.running.Go(func() { _, _ = a.Prove(t.ctx) }) // it logs its result
		}
		return false, nil
	})
}

// OwnBase returns the last base that the agent has written in this turn. It takes one if there is none.
func (a *Agent) OwnBase(ctx context.Context) (base *backup.BaseNotice, err error) {
	var (
		asked  *turn
		before error
	)
	err = a.await(ctx, func() (bool, error) {
		switch base = a.progress.base; {
		case a.turn == nil:
			return false, errNotWriter
		case base != nil:
			return true, nil
		case asked != a.turn:
			asked, before = a.turn, a.progress.noBase.err
			asked.askForBase()
		case a.progress.noBase.err != nil && !errors.Is(a.progress.noBase.err, before):
			return false, a.progress.noBase.err
		}
		return false, nil
	})
	return base, err
}

func (t *turn) askForBase() {
	select {
	case t.baseNow <- struct{}{}:
	default: // asked already
	}
}

// Prove runs the proof now, after one that is under way. If it fails, a new base follows.
func (a *Agent) Prove(ctx context.Context) (agent.Proof, error) {
	if a.options.ProveEvery == 0 {
		return agent.Proof{}, errProofOff
	}
	select {
	case a.proving <- struct{}{}:
		defer func() { <-a.proving }()
	case <-ctx.Done():
		return agent.Proof{}, ctx.Err()
	}
	defer debug.FreeOSMemory()
	result, err := a.prove(ctx)
	if ctx.Err() != nil || errors.Is(err, errNotWriter) {
		return result, errors.Join(ctx.Err(), err)
	}
	if err != nil {
		result = agent.Proof{Outcome: agent.Skipped, Reason: err.Error()}
	}
	a.update(func() { a.record(result) })
	a.options.Log(Proof, proofText(result))
	return result, nil
}

func (a *Agent) prove(ctx context.Context) (agent.Proof, error) {
	if _, err := a.OwnBase(ctx); err != nil {
		return agent.Proof{}, err
	}
	a.mu.Lock()
	t, began := a.turn, a.progress
	a.mu.Unlock()
	if t == nil || began.base == nil {
		return agent.Proof{}, errNotWriter
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(t.ctx, func() { cancel(errHandedOver) })()
	return prove(ctx, proofOptions{
		Archive: a.options.Backup.Archive.Own(), Timeline: began.base.Timeline, Base: began.base.Mark,
		Sources: t.sources, ScratchDir: a.options.Backup.ScratchDir, Rate: proofRate,
		Await: func(ctx context.Context, revision segment.Revision) ([]segment.WriterID, error) {
			return a.awaitUpload(ctx, began, revision)
		},
	}), nil
}

// awaitUpload waits until the changes after the base in began are stored up to a revision, and returns their writers.
func (a *Agent) awaitUpload(ctx context.Context, began progress, revision segment.Revision) (writers []segment.WriterID, err error) {
	limit := a.options.Backup.Flush + a.ticks(stuckAfter)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("revision %d was not stored within %s", revision, limit))
	defer cancel()
	err = a.await(ctx, func() (bool, error) {
		if a.progress.starts != began.starts {
			return false, errors.New("the backup has started again meanwhile")
		}
		writers = slices.Clone(a.progress.writers)
		return revision <= max(began.base.Info.Last, a.progress.uploaded), nil
	})
	return writers, err
}

// record notes a result, and plans what follows it. The caller has the lock.
func (a *Agent) record(result agent.Proof) {
	now, next := time.Now(), a.options.ProveEvery
	switch {
	case result.Outcome == agent.Skipped:
		next = a.ticks(afterSkip)
	case result.Outcome == agent.Failed && a.proofs.Failing():
		next = a.ticks(afterFailures)
	case result.Outcome == agent.Failed:
		next = a.ticks(afterFailure)
	}
	if result.Outcome == agent.Failed && a.turn != nil {
		a.progress.base = nil
		a.turn.askForBase()
	}
	a.proofs.add(result, now)
	a.proofs.due = now.Add(min(next, a.options.ProveEvery))
}

func proofText(p agent.Proof) string {
	switch p.Outcome {
	case agent.Passed:
		return fmt.Sprintf("passed: revision %d has the same hash as on %s", p.Revision, strings.Join(p.Agree, ", "))
	case agent.Failed:
		return "failed, so a new full backup follows: " + p.Reason
	}
	return "skipped: " + p.Reason
}
