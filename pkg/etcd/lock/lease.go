package lock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// ID is the ID of the lease, "kubectle". Every release must use the same.
const ID = 0x6b75626563746c65

// keyPrefix begins the key of a lock that was taken through etcdctl. It is outside every prefix of Kubernetes.
const keyPrefix = "kubectl-etcd-lock/"

// Work is what a command does to the members. Its value is the TTL of its lease, which is how long the lock outlives a
// command that was killed. A lease has no other room for a note, so the TTL also tells others who holds it.
type Work time.Duration

// The kinds of work. A lease may last a second longer than its kind says, and that of a Restart much longer.
const (
	Recovery = Work(20 * time.Second)
	Change   = Work(30 * time.Second)
	Defrag   = Work(2 * time.Minute) // survives the pause of the leader; the first release grants this TTL too
	Restart  = Work(3 * time.Minute)
)

// String says what is going on, for a refusal.
func (w Work) String() string {
	return map[Work]string{
		Recovery: "recover is restoring the cluster", Change: "a member command is changing the members",
		Defrag: "a defragmentation is running", Restart: "tune --apply is restarting members",
	}[w]
}

// Holder is what the lease shows of the command that holds the lock. Its Work is 0 if none does.
type Holder struct {
	Work Work
	Left time.Duration // until the lease expires, unless it is renewed

	id   int64
	ttl  time.Duration
	term uint64 // a new leader resets all leases, which looks like a renewal

	keysDenied bool // a lock that was taken through etcdctl would not be seen
}

// Look returns the holder of the lock. It fails if etcd has no leader.
func Look(ctx context.Context, members []etcd.Source, timeout time.Duration) (Holder, error) {
	h, _, err := look(ctx, members, timeout, 0)
	return h, err
}

// look returns the holder of the lease id, or of any lock if that is 0, and the member that answered first. It asks all at
// once, because one may be paused or hang.
func look(ctx context.Context, members []etcd.Source, timeout time.Duration, id int64) (Holder, etcd.Control, error) {
	type answer struct {
		holder Holder
		from   etcd.Control
		err    error
	}
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), timeout)
	var asked sync.WaitGroup
	defer asked.Wait()
	defer cancel()
	answers, waiting := make(chan answer, len(members)), 0
	for _, source := range members {
		if m := etcd.ControlOf(source); m != nil {
			waiting++
			asked.Go(func() {
				a := answer{from: m}
				if id == 0 {
					a.holder, a.err = anyHolder(ctx, m, 0)
				} else {
					a.holder, a.err = holderOf(ctx, m, id)
				}
				answers <- a
			})
		}
	}
	err := errors.New("no member can be reached")
	for range waiting {
		a := <-answers
		if err = a.err; err == nil {
			return a.holder, a.from, nil
		}
	}
	return Holder{}, nil, fmt.Errorf("look at the lock: %w", err)
}

// mostKeys limits how many keys of the lock are read.
const mostKeys = 16

// anyHolder returns a holder of either form of the lock. It ignores the lease own.
func anyHolder(ctx context.Context, m etcd.Control, own int64) (Holder, error) {
	if own != ID {
		if h, err := holderOf(ctx, m, ID); err != nil || h.Work != 0 {
			return h, err
		}
	}
	first := etcd.Prefix(keyPrefix)
	first.Limit, first.Serializable = mostKeys, true
	keys, err := m.Get(ctx, first)
	switch {
	case errors.Is(err, rpctypes.ErrCorrupt): // etcd then grants no lock either
	case errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, etcd.ErrLogin): // its roles must not block a repair
		return Holder{keysDenied: true}, nil
	case err != nil:
		return Holder{}, err
	}
	for _, key := range keys.Records {
		id := key.Lease
		if id == own {
			continue
		}
		if h, err := holderOf(ctx, m, id); err != nil || h.Work != 0 {
			return h, err
		}
	}
	return Holder{}, nil
}

func holderOf(ctx context.Context, m etcd.Control, id int64) (Holder, error) {
	lease, err := m.Lease(ctx, id)
	if err != nil || lease.Left < 0 {
		return Holder{}, err
	}
	h := Holder{Work: Recovery, id: id, ttl: time.Duration(lease.Granted) * time.Second, term: lease.Term}
	h.Left = time.Duration(max(1, min(lease.Left, lease.Granted))) * time.Second
	for _, w := range []Work{Change, Defrag, Restart} {
		if h.ttl >= time.Duration(w) {
			h.Work = w
		}
	}
	return h, nil
}

// newLease grants a lease that counts as the lock, and returns its ID. If another command has been as fast, the error is
// rpctypes.ErrLeaseExist. Each looks for the other after it has written, so at least one of them gives way.
func newLease(ctx context.Context, m etcd.Control, ttl time.Duration) (id int64, err error) {
	switch m := m.(type) {
	case etcd.GRPCControl:
		if err := m.GrantLease(ctx, ID, ttl); err != nil {
			return 0, err
		}
		id = ID
	case etcd.EtcdctlControl:
		if id, err = m.NewLease(ctx, ttl); err != nil {
			return 0, err
		}
		err = m.Attach(ctx, fmt.Sprintf("%s%x", keyPrefix, id), id)
	}
	var other Holder
	if err == nil {
		other, err = anyHolder(ctx, m, id)
	}
	if other.Work != 0 {
		err = rpctypes.ErrLeaseExist
	}
	if err != nil {
		_ = m.RevokeLease(ctx, id) // otherwise it expires
	}
	return id, err
}
