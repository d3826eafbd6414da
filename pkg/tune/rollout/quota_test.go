package rollout

import (
	"errors"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestReopen(t *testing.T) {
	t.Parallel()
	roomy := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	roomy.RaiseAlarm(roomy.Members[0].ID(), pb.AlarmType_NOSPACE)
	roomy.RaiseAlarm(7, pb.AlarmType_NOSPACE) // of a member that was removed
	if !Full(etcd.Observe(t.Context(), roomy.Sources(), time.Minute)) {
		t.Error("the alarm is not seen")
	}
	if err := Reopen(t.Context(), roomy.Sources(), time.Minute); err != nil {
		t.Fatal(err)
	}
	etcdtest.Put(t, roomy.Open(0).Raw(), "a", "b")

	small := etcdtest.Start(t, 1, etcdtest.Options{Plain: true, Quota: 1})
	if err := Reopen(t.Context(), small.Sources(), 0); !errors.Is(err, ErrNoWrite) {
		t.Errorf("with a database over its quota: %v", err)
	}
}

func TestCheckRoomNamesAQuotaThatItAccepts(t *testing.T) {
	for _, size := range []int64{2 << 20, 2<<30 + 1, 3 << 30, 8 << 30} {
		o := etcd.Overview{Members: []etcd.MemberView{{Status: &etcd.Status{DBSize: size}}}}
		refusal, ok := errors.AsType[*quotaError](CheckRoom(Flags{quotaFlag: "1048576"}, o))
		if !ok {
			t.Fatalf("a database of %d bytes fits into 1 MiB", size)
		}
		goal := Flags{}
		if err := errors.Join(goal.Set(refusal.Enough), CheckRoom(goal, o)); err != nil {
			t.Errorf("%s: %v", refusal.Enough, err)
		}
	}
}

func TestLackingCountsAnUnknownQuota(t *testing.T) {
	members := []etcd.MemberView{{Name: "new", Quota: 8}, {Name: "old", Quota: 4}, {Name: "unknown"}}
	for i := range members {
		members[i].Member = &etcd.Member{}
	}
	if got := lacking(8, members); !slices.Equal(got, []string{"old", "unknown"}) {
		t.Errorf("got %q", got)
	}
}
