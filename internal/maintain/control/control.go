// Package control sends the requests of maintenance to one member: over gRPC if there is a client certificate, and
// otherwise through the etcdctl in its pod. etcdctl needs no new pod, so it also works while etcd is full.
package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Member is a [GRPC] or an [Etcdctl]. Methods without a comment are those of [etcd.Client]. If etcd refuses a request, the
// error is that of package rpctypes.
type Member interface {
	etcd.HealthReader
	Page(ctx context.Context, path string) (etcd.Page, error)
	Defragment(ctx context.Context) error
	MoveLeader(ctx context.Context, to etcd.ID) error
	Compact(ctx context.Context, revision int64, physical bool) error
	ValueAt(ctx context.Context, key string, revision int64) (value []byte, written int64, err error)
	AddMember(ctx context.Context, peerURLs []string, learner bool) (etcd.ID, error)
	PromoteMember(ctx context.Context, id etcd.ID) error
	RemoveMember(ctx context.Context, id etcd.ID) error
	RenewLease(ctx context.Context, id int64) error
	RevokeLease(ctx context.Context, id int64) error

	// DisarmAll removes these alarms, and none of another type.
	DisarmAll(ctx context.Context, alarms []etcd.Alarm) error
	// NewLease grants a lease, and returns the ID that etcd has chosen.
	NewLease(ctx context.Context, ttl time.Duration) (int64, error)
	// Lease returns the state of a lease.
	Lease(ctx context.Context, id int64) (Lease, error)
	// LeasesBelow returns the leases of the first keys with a prefix. The read is serializable.
	LeasesBelow(ctx context.Context, prefix string) ([]int64, error)
}

// mostLeases limits the answer of LeasesBelow.
const mostLeases = 16

// Lease is what etcd says about a lease. Times are in seconds.
type Lease struct {
	Left    int64  `json:"ttl"` // negative if there is no such lease
	Granted int64  `json:"granted-ttl"`
	Term    uint64 `json:"raft_term"`
}

// Of returns the member of a source, or nil if it can't be reached.
func Of(source etcd.Source) Member {
	if source.Client != nil {
		return GRPC{source.Client}
	}
	if ctl, ok := source.Reader.(*etcd.Ctl); ok {
		return Etcdctl{ctl}
	}
	return nil
}

// Unanswered reports whether a request has failed without an answer, so that the member may still carry it out.
func Unanswered(err error) bool { return etcd.Unanswered(err) || errors.As(err, new(noAnswer)) }

// TryWrite returns nil if etcd takes a write. It grants a lease, which etcd checks against its quota and its alarms like a
// key, but which makes no revision.
func TryWrite(ctx context.Context, m Member) error {
	id, err := m.NewLease(ctx, 5*time.Second)
	if err == nil {
		_ = m.RevokeLease(ctx, id) // otherwise it expires
	}
	return err
}

// GRPC is a member with a client.
type GRPC struct{ *etcd.Client }

// DisarmAll implements [Member].
func (g GRPC) DisarmAll(ctx context.Context, alarms []etcd.Alarm) error {
	for _, alarm := range alarms {
		if err := g.Disarm(ctx, alarm); err != nil {
			return err
		}
	}
	return nil
}

// NewLease implements [Member].
func (g GRPC) NewLease(ctx context.Context, ttl time.Duration) (int64, error) {
	answer, err := pb.NewLeaseClient(g.Raw().ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(ttl / time.Second)})
	if err != nil {
		return 0, fmt.Errorf("grant lease: %w", rpctypes.Error(err))
	}
	return answer.ID, nil
}

// Lease implements [Member].
func (g GRPC) Lease(ctx context.Context, id int64) (Lease, error) {
	answer, err := pb.NewLeaseClient(g.Raw().ActiveConnection()).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id})
	if err != nil {
		return Lease{}, err
	}
	return Lease{answer.TTL, answer.GrantedTTL, answer.GetHeader().GetRaftTerm()}, nil
}

// LeasesBelow implements [Member].
func (g GRPC) LeasesBelow(ctx context.Context, prefix string) (leases []int64, err error) {
	request := &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)), Limit: mostLeases, Serializable: true}
	answer, err := pb.NewKVClient(g.Raw().ActiveConnection()).Range(ctx, request)
	for _, kv := range answer.GetKvs() {
		leases = append(leases, kv.Lease)
	}
	return leases, err
}
