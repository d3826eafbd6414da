package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Worker does a node's part in a recovery. Its funcs are what that needs from the rest of the program.
type Worker struct {
	// Connect opens the node's own member, which is the first, with the node's certificates.
	Connect func(ctx context.Context, timeout time.Duration) (members []etcd.Source, done func() error, err error)
	// GiveWay ends a restart by tune --apply, and keeps others from starting until release is called.
	GiveWay func(context.Context, *nodecheck.Node, func(command.Text)) (release func())
	// Settle does what remains of a rebuild, if the recovery was one.
	Settle func(ctx context.Context, step func(string)) error
}

// Work keeps other commands away, and follows the protocol until all nodes are done. One node then tests the control plane,
// and only that one returns a proof.
func (w Worker) Work(ctx context.Context, options Options) (*Proof, error) {
	options.Etcd = w.connectOwn
	release, err := w.lockMembers(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	allowRestarts := w.GiveWay(ctx, &options.Node.Node, options.Notice)
	defer allowRestarts()
	if err := takePart(ctx, options); err != nil {
		return nil, err
	}
	journal, err := ReadJournal(nodecheck.Kubernetes)
	if err != nil || journal == nil {
		return nil, err
	}
	if journal.State.Phase != Done || proverOf(journal.State.Plan, options.Lost) != options.Node.Member {
		return nil, nil
	}
	if err := w.Settle(ctx, func(text string) { options.tellStep(command.Textf("%s", text)) }); err != nil {
		options.Notice(command.Textf("%s", warning.AdvisoryLine(warning.Detour, "%s", err))) // --rebuild tries it again
	}
	options.tellStep(command.Textf("testing the control plane"))
	return w.Prove(ctx, journal)
}

// proverOf returns the member whose node tests the control plane after a recovery: the one that had the data, unless it
// was lost meanwhile.
func proverOf(plan *Plan, lost []string) string {
	for _, m := range plan.Members {
		if slices.Contains(lost, plan.From) && !slices.Contains(lost, m.Name) {
			return m.Name
		}
	}
	return plan.From
}

// Prove tests the control plane after the recovery in a journal.
func (w Worker) Prove(ctx context.Context, journal *Journal) (_ *Proof, err error) {
	members, done, err := w.Connect(ctx, deadline.Scale(ctx, deadline.Default))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, done()) }()
	return journal.Prove(ctx, members)
}

func (w Worker) connectOwn(ctx context.Context) (*clientv3.Client, func() error, error) {
	members, done, err := w.Connect(ctx, deadline.Scale(ctx, deadline.Default))
	if err != nil {
		return nil, nil, err
	}
	if own := members[0]; own.Err != nil {
		return nil, nil, errors.Join(own.Err, done())
	}
	return members[0].Client.Raw(), done, nil
}

// lockTimeout is how long a recovery waits for an answer of an etcd that may be broken.
const lockTimeout = 3 * time.Second

// lockMembers keeps other commands away from the old etcd.
func (w Worker) lockMembers(ctx context.Context) (release func(), err error) {
	if journal, _ := ReadJournal(nodecheck.Kubernetes); journal.UnderWay() { // the other nodes wait for this one
		return func() {}, nil
	}
	members, done, err := w.Connect(ctx, deadline.Scale(ctx, lockTimeout))
	if err != nil {
		return func() {}, nil
	}
	held, err := lockForRecovery(ctx, members)
	if err != nil {
		return nil, errors.Join(err, done())
	}
	return func() {
		held.Release(ctx)
		_ = done() // the result of the recovery counts
	}, nil
}

// lockForRecovery fails only if another command shows that it is at work. An etcd that can't grant the lock is what
// recover is for.
func lockForRecovery(ctx context.Context, members []etcd.Source) (*lock.Lock, error) {
	held := &lock.Lock{Members: members, Work: lock.Recovery, Timeout: deadline.Scale(ctx, lockTimeout), Notice: func(string) {}}
	if err := held.Hold(ctx); errors.Is(err, lock.ErrHeld) {
		return nil, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return held, nil
}
