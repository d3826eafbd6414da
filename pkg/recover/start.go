package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// startTime is how long etcd or an API server may take to start before that is worth a message.
const startTime = time.Minute

// noEtcd waits for this node's etcd. If the other nodes work without it for too long, the recovery ends without it.
func (r *run) noEtcd(own *State) (done bool, err error) {
	r.mu.Lock()
	givenUp := r.givenUp == own.Plan.ID
	undone := slices.ContainsFunc(own.Plan.Members, func(m restore.Target) bool { return r.seen[m.Name].undoes })
	r.mu.Unlock()
	switch waited := passed(&r.since.started); {
	case givenUp, exceeds(waited, r.limits.etcd) && undone: // the way back needs this node too
		own.Phase = Serving
		return true, nil
	case exceeds(waited, r.limits.etcd) && r.inUse():
		own.Broken = fmt.Sprintf("etcd does not work on %s; check the kubelet there, and etcd's log in /var/log/pods", r.Member)
		own.Phase = Answering
		return true, r.host().Release(node.APIServer)
	case waited > r.limits.start:
		return false, errors.New("etcd does not work yet: after crashes, the kubelet pauses for up to 5 minutes; check it, the container runtime, and etcd's log in /var/log/pods")
	}
	return false, nil
}

// startAPIServer waits for this node's API server. If none answers for too long, the old data is brought back. If that is
// impossible, the recovery ends without one, so that another one can follow.
func (r *run) startAPIServer(ctx context.Context, own *State) (done bool, err error) {
	r.say(sayAPI)
	if err := r.host().Release(node.Etcd, node.APIServer); err != nil { // etcd is held if this node was about to vote Back
		return false, err
	}
	why := r.answers(ctx)
	if why == nil {
		return true, nil
	}
	asked := passed(&r.since.asked)
	r.mu.Lock()
	late := exceeds(asked, r.limits.apiServer) || r.givenUp == own.Plan.ID || r.givesUp(own.Plan) && asked > r.limits.start
	r.mu.Unlock()
	switch {
	case !late && asked < r.limits.start:
		return false, nil
	case !late:
		return false, why
	case r.inUse():
	case !own.CantUndo:
		r.say("no API server answers: %s", why)
		r.offerOld(ctx, own.Plan)
		return false, nil
	case r.anotherMayUndo(own.Plan):
		return false, nil
	}
	own.Broken = fmt.Sprintf("the API server of %s does not answer; read its log in /var/log/pods there: %v", r.Member, why)
	return true, nil
}

// givesUp reports whether the user has told this node to give up a plan. The plan that does so is not given up in turn.
func (r *run) givesUp(plan *Plan) bool { return r.Back && !plan.GivenUp }

// offerOld proposes to restore this node's old data, or records that it can't. A rename would not do, because a client may
// have seen the new data. Every node does this before it joins another's proposal, so that the newest data wins.
func (r *run) offerOld(ctx context.Context, plan *Plan) {
	if plan.Undoes == "" {
		err := r.salvage(ctx, r.old(), &Plan{Undoes: plan.ID, GivenUp: true})
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			r.say("restoring the old data")
			return
		}
		r.say("this node's old data can't be used: %s", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.journal.State.CantUndo = r.journal.State.Plan.ID == plan.ID
}

// giveUpAgain offers this node's old data once more, after an attempt that failed because a node was away. It returns
// false if the API server has been repaired since: then the restored data may be in use, and stays.
func (r *run) giveUpAgain(ctx context.Context) bool {
	why := r.answers(ctx)
	if why == nil {
		r.repaired, r.idle = true, ""
		return false
	}
	if r.say("no API server answers: %s", why); passed(&r.since.wanted) < r.limits.start {
		return true
	}
	r.mu.Lock()
	id, dir := r.journal.undoable()
	r.mu.Unlock()
	if err := r.salvage(ctx, dir, &Plan{Undoes: id, GivenUp: true}); err != nil {
		r.say("this node's old data can't be used: %s", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.offered = true
	return true
}

// anotherMayUndo reports whether a node that also waits for its API server has not yet tried its old data.
func (r *run) anotherMayUndo(plan *Plan) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(plan.Members, func(m restore.Target) bool {
		s := r.seen[m.Name]
		return m.Name != r.Member && s.Phase == Serving && !s.CantUndo && time.Since(r.heard[m.Name]) < r.limits.patience
	})
}

// inUse reports whether the API server of any node has answered.
func (r *run) inUse() bool { return r.anyReached(Answering) }

func (r *run) anyReached(phase Phase) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.seen {
		if s.Phase >= phase {
			return true
		}
	}
	return false
}
