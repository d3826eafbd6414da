package maintain

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// ErrLocked means that another run is defragmenting this cluster.
var ErrLocked = errors.New("another defragmentation is running")

const (
	// lockID is "kubectle". The lock is a lease with this ID: etcd grants an ID only once, whatever
	// client asks. It has no key, so nothing is written to the key space.
	lockID = 0x6b75626563746c65
	// lockTTL is how long the lock outlives a run that was killed. lockRenewal is how often a run
	// renews it: often enough to survive the pause of the leader. Our choice.
	lockTTL     = 2 * time.Minute
	lockRenewal = 20 * time.Second
)

// LockedFor returns when the lock of another run expires if it is not renewed; 0 if there is no
// lock or no voter answers.
func LockedFor(ctx context.Context, members Members, overview etcd.Overview, timeout time.Duration) time.Duration {
	client, _ := members.voter(overview, 0)
	if client == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	left, err := client.LeaseLeft(ctx, lockID)
	if err != nil {
		return 0
	}
	return max(left, time.Second)
}

// lock keeps other runs from working on a cluster.
type lock struct {
	members Members
	timeout time.Duration
	every   time.Duration // between two renewals
	now     func() time.Time
	stop    context.CancelFunc
	renewed sync.WaitGroup

	mu   sync.Mutex
	last time.Time // when the last successful renewal was requested
	lost bool
}

// takeLock takes the lock and renews it until release is called. A cluster without space grants no
// lease: then there is no lock, and the result named without says why.
func takeLock(ctx context.Context, members Members, overview etcd.Overview, run DefragRun) (taken *lock, without string, err error) {
	client, _ := members.voter(overview, 0)
	if client == nil {
		return nil, "", withNext(fmt.Errorf("%w: no member could take the lock that prevents a second run", ErrUnready), seeDown)
	}
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), run.Timeout) // if this were interrupted, it would be unknown whether the lock is taken
	defer cancel()
	l := &lock{members: members, timeout: run.Timeout, every: run.renewal, now: time.Now, last: time.Now()}
	switch err := client.GrantLease(bounded, lockID, lockTTL); {
	case errors.Is(err, rpctypes.ErrLeaseExist):
		return nil, "", ErrLocked
	case errors.Is(err, rpctypes.ErrNoSpace):
		if LockedFor(ctx, members, overview, run.Timeout) > 0 { // it was taken before etcd ran out of space
			return nil, "", ErrLocked
		}
		return nil, "make sure that no second defragmentation is started: etcd has no space for the lock", nil
	case err != nil:
		return nil, "", fmt.Errorf("take the lock: %w", err)
	}
	renewing, stop := context.WithCancel(context.WithoutCancel(ctx))
	l.stop = stop
	l.renewed.Go(func() {
		for etcd.Sleep(renewing, l.every) && !l.expired() {
			l.renew(renewing)
		}
	})
	if err := ctx.Err(); err != nil {
		l.release(ctx)
		return nil, "", err
	}
	return l, "", nil
}

// renew extends the lock to its full TTL. If it may already have expired, it is lost even if etcd
// renewed it: another run's lock has the same ID.
func (l *lock) renew(ctx context.Context) {
	asked := l.now()
	err := l.renewThroughAny(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case errors.Is(err, rpctypes.ErrLeaseNotFound), elapsed(l.last, l.now()) >= lockTTL:
		l.lost = true
	case err == nil && asked.After(l.last):
		l.last = asked
	}
}

// expired reports whether the lock has expired or may have.
func (l *lock) expired() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost || elapsed(l.last, l.now()) >= lockTTL
}

// elapsed includes the time that the machine slept, which Go's monotonic clock doesn't count.
func elapsed(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
}

// renewThroughAny asks all members at once, because one may be paused or hang. The first definite
// answer counts.
func (l *lock) renewThroughAny(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, l.timeout)
	var asked sync.WaitGroup
	defer asked.Wait()
	defer cancel()
	answers, waiting := make(chan error, len(l.members)), 0
	for _, member := range l.members {
		if member.Client != nil {
			waiting++
			asked.Go(func() { answers <- member.Client.RenewLease(ctx, lockID) })
		}
	}
	err := errors.New("no member can be reached")
	for ; waiting > 0; waiting-- {
		if err = <-answers; err == nil || errors.Is(err, rpctypes.ErrLeaseNotFound) {
			break
		}
	}
	return err
}

// check renews the lock, and returns an error if it has expired. It returns nil if there is no
// lock.
func (l *lock) check(ctx context.Context) error {
	if l == nil {
		return nil
	}
	if l.renew(ctx); l.expired() {
		return withNext(fmt.Errorf("%w: the lock that prevents a second run has expired", ErrUnready), planAgain)
	}
	return nil
}

// release lets other runs start. A lock that can't be released expires; an expired one may belong
// to another run by now, and is left alone.
func (l *lock) release(ctx context.Context) {
	if l == nil {
		return
	}
	l.stop()
	l.renewed.Wait()
	for _, member := range l.members { // one after the other: a second, late request could release the next run's lock
		if member.Client == nil {
			continue
		}
		if l.expired() {
			return
		}
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.timeout)
		err := member.Client.RevokeLease(bounded, lockID)
		cancel()
		if err == nil || errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return
		}
	}
}
