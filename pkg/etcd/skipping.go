package etcd

import (
	"context"
	"errors"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/internal/etcd/topic"
)

// readAlarms reports whether the request has timed out, here or in etcd. It goes through the raft log, like a write.
func (r *reading) readAlarms(ctx context.Context) (unanswered bool) {
	var err error
	r.alarms, err = r.source.Reader.Alarms(ctx)
	return errors.Is(deadlineError(ctx, err), context.DeadlineExceeded) || errors.Is(err, rpctypes.ErrTimeout)
}

// skipsWrites reports whether a second write gets no answer either, and a read after it does. That read waits for all
// that is committed, so a slow disk would hold it up too. etcd drops an entry in silence if the database says that it
// has got further (server/v3 etcdserver, applyEntryNormal).
func (r *reading) skipsWrites(ctx context.Context) bool {
	reader, reads := r.source.Reader.(HealthReader)
	if _, viaProcess := r.source.Reader.(*Ctl); viaProcess || !reads { // a process may be slow to start
		return false
	}
	write, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	if !r.readAlarms(write) {
		return false
	}
	read, cancel := context.WithTimeout(ctx, r.timeout/2)
	defer cancel()
	return reader.Health(read) == nil
}

// judgeWrites finds a cluster in which all members that serve reads skip writes.
func (j *judgement) judgeWrites(members []MemberView) {
	if j.passed && !slices.ContainsFunc(members, func(m MemberView) bool { return m.passed && !m.skips }) {
		j.add(Down, LevelCritical, seeHealth, "etcd serves reads, but answers no write")
		j.about(topic.Skipping)
	}
}
