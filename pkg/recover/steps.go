package recover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/errno"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// do runs a step as far as currently possible, and records the progress in the journal. before is the state for which the
// step was chosen.
func (r *run) do(ctx context.Context, step protocolStep, before State) {
	next := before
	next.Trouble = ""
	done, err := r.try(ctx, step, &next)
	var refused refusal
	switch {
	case errors.As(err, &refused):
		next, done = before, true
		next.Vote, next.Refusal = Back, refused.Error()
	case err != nil:
		next, done = before, false
		next.Trouble = err.Error()
		r.say("%s; trying again", err)
	}
	next.Cause = r.causeAfter(step, before, err)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.journal.State.Plan.ID != next.Plan.ID {
		return // it has joined another recovery
	}
	if !done {
		r.journal.State.Trouble, r.journal.State.Cause = next.Trouble, next.Cause
		return
	}
	r.journal.State, r.since.waiting = next, time.Time{}
	r.journal.Events = append(r.journal.Events, Event{time.Now().UTC(), next.Phase, next.Vote})
	if err := r.journal.write(); err != nil {
		r.journal.Events = r.journal.Events[:len(r.journal.Events)-1]
		r.journal.State = before // other nodes must not see a state that a restart would lose
		r.say("write the journal: %s; trying again", err)
		return
	}
	r.said = nil
	if next.Phase > Started || next.finished() { // a node that is outvoted starts the same etcd again
		r.stopWatching()
	}
}

// try runs a step. Any step may already have been run, fully or in part.
func (r *run) try(ctx context.Context, step protocolStep, s *State) (done bool, err error) {
	if s.Phase >= Stopped && step != stepVoteBack && step != stepReturn { // these two let the kubelet stop the pods
		if err := r.killLate(s.Phase); err != nil {
			return false, err
		}
	}
	switch step {
	case stepPrepare:
		r.step("preparing and checking the " + s.Plan.age() + " data")
		s.Phase = Prepared
		s.Data, err = r.prepare(ctx, s.Plan)
		return err == nil, err
	case stepStop:
		if err := r.sameData(s.Data); err != nil {
			return false, err
		}
		if !s.Bare {
			r.step("stopping the control plane")
		}
		passed(&r.since.stopped)
		if done, err = r.stop(ctx); !done {
			return false, err
		}
		if data, err := snapshot.ReadDataDir(ctx, database(r.DataDir)); err == nil {
			s.Old = data.Revision
		}
		s.Phase = Stopped
		return true, nil
	case stepStartEtcd:
		r.step("starting etcd with the " + s.Plan.age() + " data")
		if !r.hasTurn(ctx, s.Plan) {
			return false, nil
		}
		if err := r.install(ctx); err != nil {
			return false, err
		}
		s.Phase = Started
		return true, r.Runner().Release(node.Etcd)
	case stepServe:
		return r.serve(ctx, s)
	case stepVoteForward:
		s.Vote = Forward
		return true, nil
	case stepStartAPIServer:
		s.Phase = Answering
		return r.startAPIServer(ctx, s)
	case stepFinish:
		s.Phase = Done
		return r.finish(ctx, s)
	case stepVoteBack:
		if s.Phase >= Stopped {
			if !s.Bare {
				r.say("giving up: this node goes back to the old data when most others do")
			}
			if done, err = r.halt(ctx, &r.since.etcdHeld, node.Etcd); !done {
				return false, err
			}
		}
		s.Phase, s.Vote = min(s.Phase, Stopped), Back
		return true, nil
	case stepReturn:
		return r.goBack(ctx, s)
	case stepRest: // keep only the files that may be needed again
		err = errors.Join(os.RemoveAll(r.snapshotPath()), os.RemoveAll(r.fresh()))
		_ = os.Remove(r.data()) // unless it has old data
	}
	r.sayWaiting(ctx, s.Plan)
	return false, err
}

func (r *run) goBack(ctx context.Context, s *State) (done bool, err error) {
	if s.Phase >= Stopped {
		if !s.Bare {
			r.step("putting the old data back")
		}
		if done, err = r.stop(ctx); !done {
			return false, err
		}
		if err := r.reinstall(ctx); err != nil {
			return false, err
		}
	}
	if err := r.giveNameBack(); err != nil {
		return false, err
	}
	s.Phase, s.Vote = Returned, Back
	return true, r.releaseOld()
}

// refusal is why a node can't take part, found before anything was stopped.
type refusal struct{ error }

// prepare builds the new data beside the old, and returns its fingerprint.
func (r *run) prepare(ctx context.Context, plan *Plan) (data string, err error) {
	defer func() {
		if errors.Is(err, restore.ErrNoSpace) || errno.Is(err, syscall.ENOSPC) {
			err = refusal{err}
		}
	}()
	known := plan.Highest
	r.mu.Lock()
	for _, s := range r.seen {
		known = max(known, s.Known, s.Floor)
		if plan.Survivor && s.Known > plan.Revision && !s.Damaged {
			err = refusal{fmt.Errorf("%s has newer data (revision %d) than %s (revision %d): use --from-this-node there", s.Member, s.Known, plan.From, plan.Revision)}
		}
	}
	r.mu.Unlock()
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(r.DataDir), 0o755); err != nil { // etcd's own user has to pass through them
		return "", err
	}
	if err := os.MkdirAll(r.data(), 0o700); err != nil {
		return "", err
	}
	file, discard, err := r.fetch(ctx, plan)
	if err != nil {
		return "", err
	}
	if discard != nil {
		defer func() { err = errors.Join(err, discard()) }()
	}
	if err := r.checkOrigin(ctx, plan); err != nil {
		return "", err
	}
	if err := r.checkKeys(ctx, r.snapshotPath()); err != nil {
		return "", err
	}
	restore.Sweep(r.fresh()) // the plan counts the free space
	if err := os.RemoveAll(r.fresh()); err != nil {
		return "", err
	}
	built, err := restore.NewPlan(file, restore.Options{
		Members: plan.Members, Only: r.Member, DataDir: r.fresh(), Token: plan.ID,
		Bump: restore.DefaultBump, HighestKnown: known, ClearAlarms: true, TargetVersion: r.EtcdVersion(ctx), Consume: discard != nil,
	})
	if err != nil {
		return "", err
	}
	report, err := restore.Run(ctx, built, nil)
	if err != nil {
		return "", err
	}
	if err := r.fits(plan); err != nil {
		return "", err
	}
	if err := r.Runner().Claim(r.DataDir); err != nil {
		return "", err
	}
	r.mu.Lock()
	r.journal.NewRevision = built.NewRevision
	r.mu.Unlock()
	return fmt.Sprintf("revision %d, HashKV %d", built.NewRevision, report.HashKV), giveTo(r.fresh(), r.DataDir)
}

// fits returns a refusal if etcd would take no write with the prepared data. Giving up is never refused for that: etcd
// was full before, too.
func (r *run) fits(plan *Plan) error {
	size, err := nodecheck.Size(database(r.fresh()))
	if err != nil || plan.GivenUp {
		return err
	}
	if found := nodecheck.Quota(r.Runner(), size); len(found) > 0 {
		return refusal{fmt.Errorf("%s; %s", found[0].Problem, found[0].Fix)}
	}
	return nil
}

// fetch opens the plan's snapshot, and gets it first if it isn't here. discard is set if the file may become the new
// database, which saves writing it twice: only the node that has made the plan serves it to others.
func (r *run) fetch(ctx context.Context, plan *Plan) (file *snapshot.File, discard func() error, err error) {
	path := r.snapshotPath()
	if file, err := snapshot.Open(ctx, path); err == nil && file.SHA256 == plan.SHA256 {
		return file, nil, nil
	}
	at := slices.IndexFunc(plan.Members, func(m restore.Target) bool { return m.Name == plan.From })
	if at < 0 || plan.From == r.Member {
		return nil, nil, refusal{fmt.Errorf("%s is gone or damaged", path)}
	}
	if err := r.peers.fetch(ctx, plan.Members[at], path); err != nil {
		return nil, nil, err
	}
	copied, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, nil, err
	}
	discard = func() error { return errors.Join(copied.Close(), os.Remove(path)) }
	if file, err = snapshot.OpenFile(ctx, copied, ""); err == nil && file.SHA256 != plan.SHA256 {
		err = fmt.Errorf("%s sent another snapshot", plan.From)
	}
	if err != nil {
		return nil, nil, errors.Join(err, discard())
	}
	return file, discard, nil
}

// sameData refuses to stop anything if the nodes have prepared different data.
func (r *run) sameData(own string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.seen {
		if s.Data != own && s.Phase >= Prepared {
			return fmt.Errorf("%s has prepared other data (%s) than this node (%s)", s.Member, s.Data, own)
		}
	}
	return nil
}

// sayWaiting names the nodes that this one waits for.
func (r *run) sayWaiting(ctx context.Context, plan *Plan) {
	var silent, slow, broken []string
	r.mu.Lock()
	own := r.journal.State
	troubled := false
	for _, m := range plan.Members {
		if r.seen[m.Name].Broken != "" {
			broken = append(broken, m.Name)
		}
		switch s := r.seen[m.Name]; {
		case m.Name == r.Member, s.finished():
		case time.Since(r.heard[m.Name]) > deadline.Scale(ctx, 2*answerLimit):
			silent = append(silent, m.Name)
		case s.Trouble != "":
			slow, troubled = append(slow, m.Name+" ("+s.Trouble+")"), true
		case s.Phase < own.Phase || s.Vote != own.Vote:
			slow = append(slow, m.Name)
		}
	}
	r.mu.Unlock()
	same := command.New(command.Nothing, "recover", "--on-node")
	if plan.Undoes != "" {
		same = command.New(command.Nothing, "recover", "undo", "--on-node")
	}
	switch {
	case r.Unattended && passed(&r.since.waiting) < 10*time.Second: // the user sees what the other nodes do
	case r.Unattended && len(silent) > 0:
		r.say("no answer from %s on TCP port %d; waiting", strings.Join(silent, " and "), r.Port)
	case len(silent) > 0 && r.idle == plan.ID:
		r.say("this node has finished its last recovery, and waits for another one")
	case len(silent) > 0:
		r.say("waiting for %s on TCP port %d; run there, as root: %s", strings.Join(silent, " and "), r.Port, same)
		r.step("waiting for " + strings.Join(silent, " and "))
	case troubled:
		r.say("waiting for %s", strings.Join(slow, " and "))
	case len(slow) > 0:
		r.step("waiting for " + strings.Join(slow, " and "))
	case own.Bare: // there is no old data
	case own.Phase == Done && len(broken) > 0:
		r.say("the control plane does not work on %s; keep the old data until it does", strings.Join(broken, " and "))
	case own.Phase == Done:
		r.step("the data is in place; keep the old data until the test of the control plane has passed")
	case own.Phase == Returned:
		r.step("the old data is back in place")
	}
}
