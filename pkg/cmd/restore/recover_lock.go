package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// lockTimeout is how long a recovery waits for an answer of an etcd that may be broken.
const lockTimeout = 3 * time.Second

// lockMembers keeps other commands away from the old etcd, for this node's part of a recovery.
func (o *recoverOptions) lockMembers(ctx context.Context) (release func(), err error) {
	if journal, _ := recover.ReadJournal(nodecheck.Kubernetes); journal.UnderWay() { // the other nodes wait for this one
		return func() {}, nil
	}
	c, err := connect.OpenOne(ctx, connect.Options{NodeRoot: "/", Name: "main", Timeout: deadline.Scale(ctx, lockTimeout), Logger: o.Log})
	if err != nil {
		return func() {}, nil
	}
	held, err := lockForRecovery(ctx, c.Sources())
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return func() {
		held.Release(ctx)
		_ = c.Close() // the result of the recovery counts
	}, nil
}

// lockForRecovery fails only if another command shows that it is at work. An etcd that can't grant the lock is what
// recover is for.
func lockForRecovery(ctx context.Context, members []etcd.Source) (*lock.Lock, error) {
	held := &lock.Lock{Members: members, Work: lock.Recovery, Timeout: deadline.Scale(ctx, lockTimeout), Notice: func(string) {}}
	if err := held.Hold(ctx); errors.Is(err, lock.ErrHeld) {
		return nil, fmt.Errorf("%w: %w", recover.ErrRefused, err)
	}
	return held, nil
}
