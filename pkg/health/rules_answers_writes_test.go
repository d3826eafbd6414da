package health

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// skipper is a member whose first writes get no answer.
type skipper struct {
	id      etcd.ID
	list    []etcd.Member
	began   time.Time
	ignored int
	sync    time.Duration // later reads wait for the end of one that takes so long
	stores  bool          // the writes of others arrive
	stuck   bool          // nothing is committed
}

func (s *skipper) Status(context.Context) (etcd.Status, error) {
	index := uint64(time.Since(s.began) / time.Second)
	if s.stuck {
		index = 0
	}
	revision := int64(50)
	if s.stores {
		revision += int64(index)
	}
	return etcd.Status{ClusterID: 9, MemberID: s.id, Leader: 1, Revision: revision, RaftIndex: index, RaftApplied: index}, nil
}

func (s *skipper) Members(context.Context) ([]etcd.Member, error) { return s.list, nil }

func (s *skipper) Alarms(ctx context.Context) ([]etcd.Alarm, error) {
	s.ignored--
	if s.ignored < 0 {
		return nil, nil
	}
	<-ctx.Done()
	if s.id == 3 { // its own limit comes just before ours
		return nil, rpctypes.ErrTimeout
	}
	return nil, ctx.Err()
}

func (s *skipper) Health(ctx context.Context) error {
	if s.sync == 0 || time.Since(s.began) == 0 {
		return nil
	}
	select { // the second write has the second sync
	case <-ctx.Done():
	case <-time.After(2*s.sync - time.Since(s.began)):
	}
	return ctx.Err()
}

func TestEtcdThatSkipsWritesIsNotHealthy(t *testing.T) {
	list := []etcd.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 3, Name: "c"}}
	all := []int{9, 9, 9}
	for name, test := range map[string]struct {
		ignored []int // by each member that answers
		like    skipper
		want    etcd.State
	}{
		"all skip":            {all, skipper{}, etcd.Down},
		"most skip":           {all[:2], skipper{}, etcd.Down},
		"the others may work": {all[:1], skipper{}, etcd.AtRisk},
		"one write is lost":   {[]int{1, 1, 1}, skipper{}, etcd.Healthy},
		"one answers":         {[]int{9, 0, 9}, skipper{}, etcd.Degraded},
		"one answers none":    {[]int{0, 9, 1}, skipper{}, etcd.Degraded},
		"disks are slow":      {all, skipper{sync: 5100 * time.Millisecond}, etcd.AtRisk},
		"others are stored":   {all, skipper{stores: true}, etcd.AtRisk},
		"entries are lost":    {all, skipper{stuck: true}, etcd.AtRisk},
	} {
		synctest.Test(t, func(t *testing.T) {
			var sources []etcd.Source
			for i, ignored := range test.ignored {
				member := test.like
				member.id, member.list, member.began, member.ignored = list[i].ID, list, time.Now(), ignored
				sources = append(sources, etcd.Source{Name: list[i].Name, Reader: &member})
			}
			overview := etcd.Observe(t.Context(), sources, 5*time.Second)
			wantSameFromVersion1(t, overview)
			if v := VerdictOf(overview); v.State != test.want {
				t.Errorf("%s: got %s: %s", name, v.State, v.Summary)
			}
		})
	}
}
