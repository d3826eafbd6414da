package health

import (
	"context"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// measureAgain reads the metrics again, Sample after the first time. In that case, or if the members'
// answers were unsteady, it also repeats the status requests.
func (s Sources) measureAgain(ctx context.Context, began time.Time, members []Member, facts *Facts) {
	var asked sync.WaitGroup
	for i := range members {
		members[i].Before = Unknown[*etcd.Metrics](lookedOnce)
	}
	if facts.Kubernetes != nil {
		facts.Kubernetes.Before = Unknown[*etcd.Metrics](lookedOnce)
	}
	if s.Sample > 0 {
		for i := range members {
			asked.Go(func() { s.sample(ctx, began, s.Members[i], &members[i]) })
		}
		if s.Kubernetes != nil && facts.Kubernetes != nil {
			asked.Go(func() { s.sampleKubernetes(ctx, facts.Kubernetes) })
		}
	}
	if s.Sample > 0 || unsteady(members) {
		for i := range members {
			asked.Go(func() { s.settle(ctx, s.Members[i], &members[i]) })
		}
	}
	asked.Wait()
}

// sample keeps the first metrics in m.Before, and reads new ones when Sample has passed. It counts from when the first
// request began, because the second takes as long to reach a distant member.
func (s Sources) sample(ctx context.Context, began time.Time, source Source, m *Member) {
	m.Before = m.Now
	if !m.Now.Known() || deadline.Sleep(ctx, max(time.Until(began.Add(s.Sample)), time.Until(m.Now.Value.At.Add(s.Sample/2)))) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	m.Now = source.metrics(ctx)
}

func (s Sources) sampleKubernetes(ctx context.Context, k *Kubernetes) {
	k.Before = k.Metrics
	if k.Again == nil || !k.Metrics.Known() || deadline.Sleep(ctx, time.Until(k.Metrics.Value.At.Add(s.Sample))) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	k.Metrics = k.Again(ctx)
}

// settle requests the status two more times, unless the member didn't answer before.
func (s Sources) settle(ctx context.Context, source Source, m *Member) {
	for range 2 {
		if len(m.Statuses) == 0 || deadline.Sleep(ctx, settleEvery) != nil {
			return
		}
		bounded, cancel := context.WithTimeout(ctx, s.Timeout)
		m.Statuses = append(m.Statuses, source.status(bounded)...)
		cancel()
	}
}

// unsteady reports whether the answers may only show a short disturbance, for example an election or a
// burst of writes.
func unsteady(members []Member) bool {
	var terms, leaders = map[uint64]bool{}, map[etcd.ID]bool{}
	for _, m := range members {
		for _, status := range m.Statuses {
			terms[status.RaftTerm], leaders[status.Leader] = true, true
			if status.Leader == 0 || status.RaftIndex-min(status.RaftApplied, status.RaftIndex) > unsteadyGap {
				return true
			}
		}
	}
	return len(terms) > 1 || len(leaders) > 1
}

// unsteadyGap is the gap between committed and applied entries above which the status is requested again.
const unsteadyGap = 100
