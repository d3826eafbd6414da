package etcd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// writeFate is what becomes of writes through a member that serves reads.
type writeFate int

const (
	answered writeFate = iota // or none was tried
	unanswered
	skipped // it is applied, and still gets no answer
)

// readAlarms reports whether the request has timed out, here or in etcd. It goes through the raft log, like a write.
func (r *reading) readAlarms(ctx context.Context) (late bool) {
	var err error
	r.alarms, err = r.source.Reader.Alarms(ctx)
	return errors.Is(deadlineError(ctx, err), context.DeadlineExceeded) || errors.Is(err, rpctypes.ErrTimeout)
}

// writeAgain is for a member that has not answered a write. etcd drops an entry in silence if the database says that it
// has got further (server/v3 etcdserver, applyEntryNormal). A slow disk would also hold up a read that begins after the write.
func (r *reading) writeAgain(ctx context.Context) writeFate {
	reader, reads := r.source.Reader.(HealthReader)
	if _, viaProcess := r.source.Reader.(*Ctl); viaProcess || !reads { // a process may be slow to start
		return answered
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
		return answered
	case applied:
		return skipped
	}
	return unanswered
}

// markLateWrites marks members as unhealthy that answer no write, while another one of their cluster does.
// Their API servers can't write.
func markLateWrites(members []MemberView) {
	for i, m := range members {
		if m.Healthy && m.write != answered && slices.ContainsFunc(members, func(other MemberView) bool {
			return other.passed && other.write == answered && other.Status.ClusterID == m.Status.ClusterID
		}) {
			members[i].Healthy, members[i].Error = false, "serves reads, but answers no write in time"
		}
	}
}

// judgeWrites finds that no member which serves reads answers a write. If they are too few, the others may work.
func (j *judgement) judgeWrites(members []MemberView) {
	var names []string
	skipping := 0
	for _, m := range members {
		switch {
		case !m.passed:
			continue
		case m.write == answered:
			return
		case m.write == skipped:
			skipping++
		}
		names = append(names, m.Name)
	}
	const text = "etcd serves reads, but answers no write"
	switch {
	case len(names) == 0:
		return
	case slices.ContainsFunc(members, func(m MemberView) bool { return m.NotAsked }):
		j.add(AtRisk, LevelCritical, askAll(members), text+" through %s", strings.Join(names, " and "))
	case skipping < j.Quorum:
		j.add(AtRisk, LevelCritical, seeHealth, text+" in time through %s", strings.Join(names, " and "))
	default:
		j.add(Down, LevelCritical, seeHealth, text)
	}
	j.about(TopicSkipping)
}
