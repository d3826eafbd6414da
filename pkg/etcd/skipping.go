package etcd

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// WriteResult is what becomes of writes through a member that serves reads.
type WriteResult string

// The results of a write.
const (
	WriteAnswered   WriteResult = "" // or none was tried
	WriteUnanswered WriteResult = "unanswered"
	WriteSkipped    WriteResult = "skipped" // it is applied, and still gets no answer
)

// readAlarms reports whether the request has timed out, here or in etcd. It goes through the raft log, like a write.
func (r *reading) readAlarms(ctx context.Context) (late bool) {
	var err error
	r.alarms, err = r.source.Reader.Alarms(ctx)
	return errors.Is(deadlineError(ctx, err), context.DeadlineExceeded) || errors.Is(err, rpctypes.ErrTimeout)
}

// writeAgain is for a member that has not answered a write. etcd drops an entry in silence if the database says that it
// has got further (server/v3 etcdserver, applyEntryNormal). A slow disk would also hold up a read that begins after the write.
func (r *reading) writeAgain(ctx context.Context) WriteResult {
	reader, reads := r.source.Reader.(HealthReader)
	if _, viaProcess := r.source.Reader.(*Ctl); viaProcess || !reads { // a process may be slow to start
		return WriteAnswered
	}
	write, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	late := make(chan bool, 1)
	go func() { late <- r.readAlarms(write) }()
	limit := min(r.timeout*3/5, 3*time.Second) // etcd itself gives up on a write after more than 5 s
	early, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	time.Sleep(limit / 6)
	status, err := r.source.Reader.Status(early)
	applied := err == nil && status.RaftApplied > r.status.RaftIndex && status.Revision == r.status.Revision && reader.Health(early) == nil
	switch {
	case !<-late:
		return WriteAnswered
	case applied:
		return WriteSkipped
	}
	return WriteUnanswered
}

// markLateWrites marks members as unhealthy that answer no write, while another one of their cluster does.
// Their API servers can't write.
func markLateWrites(members []MemberView) {
	for i, m := range members {
		if m.Healthy && m.Write != WriteAnswered && slices.ContainsFunc(members, func(other MemberView) bool {
			return other.Read == ReadPassed && other.Write == WriteAnswered && other.Status.ClusterID == m.Status.ClusterID
		}) {
			members[i].Healthy, members[i].Error = false, "serves reads, but answers no write in time"
		}
	}
}
