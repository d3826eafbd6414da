package lock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// ID is the ID of the lease, "kubectle". Every release must use the same.
const ID = 0x6b75626563746c65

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

// Holder is what the lease shows of the command that holds the lock. It is zero if none does.
type Holder struct {
	Work Work
	Left time.Duration // until the lease expires, unless it is renewed

	ttl  time.Duration
	term uint64 // a new leader resets all leases, which looks like a renewal
}

// Look returns the holder of the lock. It fails if etcd has no leader.
func Look(ctx context.Context, members []etcd.Source, timeout time.Duration) (Holder, error) {
	h, _, err := look(ctx, members, timeout)
	return h, err
}

// look also returns the member that answered first. It asks all at once, because one may be paused or hang.
func look(ctx context.Context, members []etcd.Source, timeout time.Duration) (Holder, *etcd.Client, error) {
	type answer struct {
		lease *pb.LeaseTimeToLiveResponse
		from  *etcd.Client
		err   error
	}
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), timeout)
	var asked sync.WaitGroup
	defer asked.Wait()
	defer cancel()
	answers, waiting := make(chan answer, len(members)), 0
	for _, m := range members {
		if m.Client != nil {
			waiting++
			asked.Go(func() {
				lease, err := pb.NewLeaseClient(m.Client.Raw().ActiveConnection()).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: ID})
				answers <- answer{lease, m.Client, err}
			})
		}
	}
	err := errors.New("no member can be reached")
	for range waiting {
		a := <-answers
		if err = a.err; err == nil {
			return holderOf(a.lease), a.from, nil
		}
	}
	return Holder{}, nil, fmt.Errorf("look at the lock: %w", err)
}

func holderOf(lease *pb.LeaseTimeToLiveResponse) Holder {
	if lease.TTL < 0 {
		return Holder{}
	}
	h := Holder{Work: Recovery, ttl: time.Duration(lease.GrantedTTL) * time.Second, term: lease.GetHeader().GetRaftTerm()}
	h.Left = time.Duration(max(1, min(lease.TTL, lease.GrantedTTL))) * time.Second
	for _, w := range []Work{Change, Defrag, Restart} {
		if h.ttl >= time.Duration(w) {
			h.Work = w
		}
	}
	return h
}
