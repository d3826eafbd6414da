package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// This part of the package sends the requests of maintenance to one member: over gRPC if there is a client certificate, and
// otherwise through the etcdctl in its pod. etcdctl needs no new pod, so it also works while etcd is full.

// Control is a [GRPCControl] or an [EtcdctlControl]. Methods without a comment are those of [Client]. If etcd refuses a request, the
// error is that of package rpctypes.
type Control interface {
	HealthReader
	Page(ctx context.Context, path string) (Page, error)
	Defragment(ctx context.Context) error
	MoveLeader(ctx context.Context, to ID) error
	Compact(ctx context.Context, revision int64, physical bool) error
	Get(ctx context.Context, r Range) (Batch, error)
	AddMember(ctx context.Context, peerURLs []string, learner bool) (ID, error)
	PromoteMember(ctx context.Context, id ID) error
	RemoveMember(ctx context.Context, id ID) error
	RenewLease(ctx context.Context, id int64) error
	RevokeLease(ctx context.Context, id int64) error

	// DisarmAll removes these alarms, and none of another type.
	DisarmAll(ctx context.Context, alarms []Alarm) error
	// NewLease grants a lease, and returns the ID that etcd has chosen.
	NewLease(ctx context.Context, ttl time.Duration) (int64, error)
	// Lease returns the state of a lease.
	Lease(ctx context.Context, id int64) (ControlLease, error)
}

// ControlLease is what etcd says about a lease. Times are in seconds.
type ControlLease struct {
	Left    int64  `json:"ttl"` // negative if there is no such lease
	Granted int64  `json:"granted-ttl"`
	Term    uint64 `json:"raft_term"`
}

// ControlOf returns the member of a source, or nil if it can't be reached.
func ControlOf(source Source) Control {
	if source.Client != nil {
		return GRPCControl{source.Client}
	}
	if ctl, ok := source.Reader.(*Ctl); ok {
		return EtcdctlControl{ctl}
	}
	return nil
}

// MayHaveHappened reports whether a request has failed without an answer, so that the member may still carry it out.
func MayHaveHappened(err error) bool { return Unanswered(err) || errors.As(err, new(noAnswer)) }

// TryWrite returns nil if etcd takes a write. It grants a lease, which etcd checks against its quota and its alarms like a
// key, but which makes no revision.
func TryWrite(ctx context.Context, m Control) error {
	id, err := m.NewLease(ctx, 5*time.Second)
	if err == nil {
		_ = m.RevokeLease(ctx, id) // otherwise it expires
	}
	return err
}

// GRPCControl is a member with a client.
type GRPCControl struct{ *Client }

// DisarmAll implements [Control].
func (g GRPCControl) DisarmAll(ctx context.Context, alarms []Alarm) error {
	for _, alarm := range alarms {
		if err := g.Disarm(ctx, alarm); err != nil {
			return err
		}
	}
	return nil
}

// NewLease implements [Control].
func (g GRPCControl) NewLease(ctx context.Context, ttl time.Duration) (int64, error) {
	answer, err := pb.NewLeaseClient(g.Raw().ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(ttl / time.Second)})
	if err != nil {
		return 0, fmt.Errorf("grant lease: %w", rpctypes.Error(err))
	}
	return answer.ID, nil
}

// Lease implements [Control].
func (g GRPCControl) Lease(ctx context.Context, id int64) (ControlLease, error) {
	answer, err := pb.NewLeaseClient(g.Raw().ActiveConnection()).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id})
	if err != nil {
		return ControlLease{}, err
	}
	return ControlLease{answer.TTL, answer.GrantedTTL, answer.GetHeader().GetRaftTerm()}, nil
}
