package etcd_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// skipper is a member whose first writes get no answer. A slow one then holds its reads up too.
type skipper struct {
	id      etcd.ID
	list    []etcd.Member
	ignored int
	slow    bool

	reads int
}

func (s *skipper) Status(context.Context) (etcd.Status, error) {
	return etcd.Status{ClusterID: 9, MemberID: s.id, Leader: 1, Revision: 50}, nil
}

func (s *skipper) Members(context.Context) ([]etcd.Member, error) { return s.list, nil }

func (s *skipper) Alarms(ctx context.Context) ([]etcd.Alarm, error) {
	if s.ignored--; s.ignored >= 0 && s.id == 3 { // its own limit comes before ours
		return nil, rpctypes.ErrTimeout
	} else if s.ignored >= 0 {
		<-ctx.Done()
	}
	return nil, ctx.Err()
}

func (s *skipper) Health(ctx context.Context) error {
	if s.reads++; s.slow && s.reads > 1 {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestEtcdThatSkipsWritesIsNotHealthy(t *testing.T) {
	list := []etcd.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 3, Name: "c"}}
	for name, test := range map[string]struct {
		ignored [3]int
		slow    bool
		down    bool
	}{
		"all skip":          {[3]int{9, 9, 9}, false, true},
		"one write is lost": {[3]int{1, 1, 1}, false, false},
		"one answers":       {[3]int{9, 0, 9}, false, false},
		"a disk is slow":    {[3]int{9, 9, 9}, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var sources []etcd.Source
			for i, m := range list {
				sources = append(sources, etcd.Source{Name: m.Name, Reader: &skipper{id: m.ID, list: list, ignored: test.ignored[i], slow: test.slow}})
			}
			if v := etcd.Observe(t.Context(), sources, 5*time.Second).Verdict; v.State == etcd.Down != test.down {
				t.Errorf("%s: got %s: %s", name, v.State, v.Summary)
			}
		})
	}
}
