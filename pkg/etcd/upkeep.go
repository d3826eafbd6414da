package etcd

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Defragment rewrites the member's database without its free pages. The member doesn't answer requests in the
// meantime. If ctx ends, the defragmentation continues, because etcd can't cancel this. A learner refuses it.
func (c *Client) Defragment(ctx context.Context) error {
	if _, err := c.maintenance().Defragment(ctx, &pb.DefragmentRequest{}); err != nil {
		return fmt.Errorf("defragment: %w", err)
	}
	return nil
}

// MoveLeader makes another voter the leader. Only the current leader accepts this call.
func (c *Client) MoveLeader(ctx context.Context, to ID) error {
	if _, err := c.maintenance().MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: uint64(to)}); err != nil {
		return fmt.Errorf("move leadership to %s: %w", to, err)
	}
	return nil
}

// Disarm removes an alarm on all members.
func (c *Client) Disarm(ctx context.Context, alarm Alarm) error {
	kind, known := pb.AlarmType_value[alarm.Type]
	if !known {
		return fmt.Errorf("disarm alarm: etcd has none called %q", alarm.Type)
	}
	request := &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: uint64(alarm.MemberID), Alarm: pb.AlarmType(kind)}
	if _, err := c.maintenance().Alarm(ctx, request); err != nil {
		return fmt.Errorf("disarm %s of %s: %w", alarm.Type, alarm.MemberID, err)
	}
	return nil
}

// Compact removes the history before revision on all members. If physical is set, it waits until this
// member's database has finished.
func (c *Client) Compact(ctx context.Context, revision int64, physical bool) error {
	request := &pb.CompactionRequest{Revision: revision, Physical: physical}
	if _, err := pb.NewKVClient(c.raw.ActiveConnection()).Compact(ctx, request); err != nil {
		return fmt.Errorf("compact to revision %d: %w", revision, err)
	}
	return nil
}
