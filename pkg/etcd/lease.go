package etcd

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// GrantLease creates a lease with a given ID. ttl is rounded up to whole seconds. If the lease exists,
// the error is rpctypes.ErrLeaseExist.
func (c *Client) GrantLease(ctx context.Context, id int64, ttl time.Duration) error {
	request := &pb.LeaseGrantRequest{ID: id, TTL: int64((ttl + time.Second - 1) / time.Second)}
	if _, err := pb.NewLeaseClient(c.raw.ActiveConnection()).LeaseGrant(ctx, request); err != nil {
		return fmt.Errorf("grant lease: %w", rpctypes.Error(err))
	}
	return nil
}

// RenewLease resets a lease to its full duration. If the lease has expired, the error is
// rpctypes.ErrLeaseNotFound. RenewLease doesn't retry, unlike clientv3's KeepAliveOnce, which retries
// without a pause if a member is down.
func (c *Client) RenewLease(ctx context.Context, id int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the stream
	stream, err := pb.NewLeaseClient(c.raw.ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		return fmt.Errorf("renew lease: %w", rpctypes.Error(err))
	}
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: id}) // if it fails, Recv returns the reason
	switch answer, err := stream.Recv(); {
	case err != nil:
		return fmt.Errorf("renew lease: %w", rpctypes.Error(err))
	case answer.TTL <= 0:
		return fmt.Errorf("renew lease: %w", rpctypes.ErrLeaseNotFound)
	}
	return nil
}

// RevokeLease ends a lease. If it has already expired, the error is rpctypes.ErrLeaseNotFound.
func (c *Client) RevokeLease(ctx context.Context, id int64) error {
	if _, err := c.raw.Revoke(ctx, clientv3.LeaseID(id)); err != nil {
		return fmt.Errorf("revoke lease: %w", err)
	}
	return nil
}
