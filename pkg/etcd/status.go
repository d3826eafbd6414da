package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/connectivity"
)

// Status returns the member's status. If it has to connect first, it asks twice and returns the second
// answer, so that Latency doesn't include the time to connect.
func (c *Client) Status(ctx context.Context) (Status, error) {
	warm := c.raw.ActiveConnection().GetState() == connectivity.Ready
	status, err := c.status(ctx)
	if err != nil {
		return Status{}, fmt.Errorf("read status: %w", err)
	}
	if warm {
		return status, nil
	}
	if again, err := c.status(ctx); err == nil {
		return again, nil
	}
	status.Latency = 0
	return status, nil
}

func (c *Client) status(ctx context.Context) (Status, error) {
	began := time.Now()
	r, err := c.maintenance().Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return Status{}, err
	}
	now := time.Now()
	status := Status{
		ClusterID:      ID(r.GetHeader().GetClusterId()),
		MemberID:       ID(r.GetHeader().GetMemberId()),
		Leader:         ID(r.Leader),
		Learner:        r.IsLearner,
		Version:        r.Version,
		StorageVersion: r.StorageVersion,
		Revision:       r.GetHeader().GetRevision(),
		RaftTerm:       r.RaftTerm,
		RaftIndex:      r.RaftIndex,
		RaftApplied:    r.RaftAppliedIndex,
		DBSize:         r.DbSize,
		DBSizeInUse:    r.DbSizeInUse,
		DBSizeQuota:    r.DbSizeQuota,
		Errors:         r.Errors,
		Latency:        now.Sub(began),
		At:             now,
	}
	c.lastStatus.Store(new(status))
	return status, nil
}

// Quota returns the member's quota in bytes: that in its status, or before etcd 3.6 that in its metrics. It returns 0 if
// the quota is not known, and a negative number if there is none.
func (c *Client) Quota(ctx context.Context, status Status) int64 {
	if status.DBSizeQuota != 0 {
		return status.DBSizeQuota
	}
	page, err := c.Page(ctx, "/metrics")
	if err != nil {
		return 0
	}
	metrics, err := page.Metrics()
	if err != nil {
		return 0
	}
	quota, _ := metrics.Value("etcd_server_quota_backend_bytes")
	return int64(quota)
}

// Members returns this member's list of the cluster's members. The read is serializable, so it works without
// quorum. A learner refuses it.
func (c *Client) Members(ctx context.Context) ([]Member, error) {
	r, err := pb.NewClusterClient(c.raw.ActiveConnection()).MemberList(ctx, &pb.MemberListRequest{Linearizable: false})
	if err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	members := make([]Member, len(r.Members))
	for i, m := range r.Members {
		if m.ID == 0 { // a proxy lists itself (server/v3 proxy/grpcproxy, MemberList)
			return nil, fmt.Errorf("list members: %w", ErrProxy)
		}
		members[i] = Member{ID: ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner}
	}
	return members, nil
}

// Alarms returns the cluster's active alarms. This needs quorum. A learner refuses it.
func (c *Client) Alarms(ctx context.Context) ([]Alarm, error) {
	r, err := c.maintenance().Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_GET})
	if err != nil {
		return nil, fmt.Errorf("list alarms: %w", err)
	}
	alarms := make([]Alarm, len(r.Alarms))
	for i, a := range r.Alarms {
		alarms[i] = Alarm{MemberID: ID(a.MemberID), Type: a.Alarm.String()}
	}
	return alarms, nil
}

// HashKV returns the member's hash of all keys at revision, or at the current revision if that is 0.
// The member reads its whole database for that, so don't call it often.
func (c *Client) HashKV(ctx context.Context, revision int64) (Hash, error) {
	r, err := c.maintenance().HashKV(ctx, &pb.HashKVRequest{Revision: revision})
	if err != nil {
		return Hash{}, fmt.Errorf("hash at revision %d: %w", revision, rpctypes.Error(err))
	}
	return Hash{
		MemberID:        ID(r.GetHeader().GetMemberId()),
		Hash:            r.Hash,
		HashRevision:    r.HashRevision,
		CompactRevision: r.CompactRevision,
		Revision:        r.GetHeader().GetRevision(),
	}, nil
}

// Health does a linearizable read, like `etcdctl endpoint health`. A learner refuses it. The member
// checks the user only after consensus, so the read counts as successful even if the user lacks
// permission (server/v3 etcdserver, Range).
func (c *Client) Health(ctx context.Context) error {
	request := &pb.RangeRequest{Key: []byte("health"), CountOnly: true}
	_, err := pb.NewKVClient(c.raw.ActiveConnection()).Range(ctx, request)
	if err == nil || errors.Is(err, rpctypes.ErrPermissionDenied) || errors.Is(err, rpctypes.ErrUserEmpty) {
		return nil
	}
	return fmt.Errorf("linearizable read: %w", err)
}
