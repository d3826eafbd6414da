package maintain

import (
	"errors"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

func TestPlanForAFullEtcd(t *testing.T) {
	history, live := &Contents{Stored: 100 * mib, HasHistory: true}, &Contents{Stored: 2000 * mib, HasHistory: true}
	for _, test := range []struct {
		name             string
		inUse            int64
		contents         *Contents
		compact          bool
		refuses, instead string
	}{
		{name: "free pages", inUse: 100 * mib},
		{name: "history", inUse: 2040 * mib, contents: history, refuses: "history fills it", instead: "--compact"},
		{name: "history, which goes", inUse: 2040 * mib, contents: history, compact: true},
		{name: "just compacted", inUse: 2040 * mib, contents: &Contents{Stored: 100 * mib, Exact: true}},
		{name: "live data", inUse: 2040 * mib, contents: live, refuses: "live data fills it", instead: "quota-backend-bytes=4GiB"},
		{name: "live data, whatever goes", inUse: 2040 * mib, contents: live, compact: true, refuses: "live data fills it", instead: "quota-backend-bytes=4GiB"},
	} {
		f := calm()
		f.alone() // needs no force while it is full
		f.Contents, f.Nodes, f.Around[1] = test.contents, []string{"--on-node"}, Around{DiskFree: new(int64(2048 * mib))}
		a := &f.Overview.Members[0]
		a.Alarms, a.Status.DBSize, a.Status.DBSizeInUse, a.Status.Revision = []string{NoSpace}, 2048*mib, test.inUse, 77
		p := PlanDefrag(f, DefragOptions{Compact: test.compact, ByRule: true, Rule: DefaultRule()})
		var reasons []string
		for _, r := range p.Refusals {
			reasons = append(reasons, r.Reason+" | "+r.Instead.String())
		}
		wantOnly(t, test.name, reasons, test.refuses, test.instead)
		if test.refuses == "" && (p.Gain != 1948*mib || p.Steps[len(p.Steps)-1].Action != ActionDisarm || (p.Steps[0].Revision == 77) != test.compact) {
			t.Errorf("%s: %+v", test.name, p)
		}
	}
}

func TestDefragCompactsAFullEtcd(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true, Quota: 4 << 20})
	m := membersOf(c)
	fillDensely(t, c, m)
	if report, err := Defrag(t.Context(), m, planOf(t, m, DefragOptions{Compact: true}), DefragRun{Timeout: patience}); err != nil || report.Members[0].After > mib {
		t.Fatalf("got %+v, %v", report, err)
	}
	etcdtest.Put(t, c.Open(0).Raw(), "/again", "x")
}

// Without a write, the alarm would stay away until the user has left.
func TestDisarmTriesAWrite(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true, Quota: 1})
	m := membersOf(c)
	c.RaiseAlarm(c.Members[0].ID(), pb.AlarmType_NOSPACE)
	if gone, err := Disarm(t.Context(), m, PlanDisarm(look(t, m), DisarmOptions{Force: true}), patience); !errors.Is(err, ErrFull) || len(gone) > 0 {
		t.Errorf("gone are %+v, %v", gone, err)
	}
}

func TestFullDiskIsNamed(t *testing.T) {
	err := explainDisk(errors.New("defragment: write m0/member/snap/db.tmp.1: no space left on device"), DefragStep{Member: "a", DBSizeInUse: mib})
	if stopped, ok := errors.AsType[*StoppedError](err); !ok || !strings.Contains(stopped.Next.String(), "db.tmp") {
		t.Errorf("got %v", err)
	}
}

// A nearly full etcd may become full while its members are defragmented.
func TestDefragDisarmsAnAlarmSinceThePlan(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	m := membersOf(c)
	plan := planOf(t, m, DefragOptions{Force: true})
	c.RaiseAlarm(c.Members[0].ID(), pb.AlarmType_NOSPACE)
	if report, err := Defrag(t.Context(), m, plan, DefragRun{Timeout: patience}); err != nil || len(report.Disarmed) != 1 {
		t.Errorf("got %+v, %v", report, err)
	}
}

// etcd 3.5 tells its quota only in its metrics.
func TestDefragDisarmsWithoutKnowingTheQuota(t *testing.T) {
	t.Parallel()
	for quota, want := range map[int64]error{1 << 30: nil, 1: ErrFull} {
		c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true, Quota: quota})
		c.RaiseAlarm(c.Members[0].ID(), pb.AlarmType_NOSPACE)
		d := &defrag{members: membersOf(c), DefragRun: DefragRun{Timeout: patience}}
		overview := look(t, d.members)
		overview.Members[0].Quota = 0
		if err := d.disarm(t.Context(), overview); !errors.Is(err, want) || (len(d.report.Disarmed) == 1) != (want == nil) {
			t.Errorf("quota %d: disarmed %v, %v", quota, d.report.Disarmed, err)
		}
	}
}

func TestPlanSaysThatAQuotaIsNotKnown(t *testing.T) {
	f := calm()
	f.Overview.Members[1].Alarms, f.Overview.Members[1].Quota = []string{NoSpace}, 0
	p := PlanDefrag(f, DefragOptions{})
	if said := strings.Join(warning.Strings(p.Warnings), "\n"); len(p.Refusals) > 0 || !strings.Contains(said,
		"the quota of b is not known, so NOSPACE is disarmed on trial") {
		t.Errorf("got %q, and the refusals %v", said, p.Refusals)
	}
}
