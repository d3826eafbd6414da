package maintain

import (
	"errors"
	"fmt"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

func TestPlanCompact(t *testing.T) {
	facts := CompactFacts{Overview: calm().Overview, Head: 1000, Compacted: 400}
	kubernetes := facts
	kubernetes.Kubernetes = true
	corrupt, lost := facts, facts
	corrupt.Overview.Alarms = []etcd.Alarm{{Type: Corrupt}}
	lost.Overview.Tally.HasQuorum = nil
	timed := kubernetes
	timed.Moment = &Moment{Revision: 500}
	for _, test := range []struct {
		name     string
		facts    CompactFacts
		revision int64
		idle     bool
		refuses  string
		warns    string
	}{
		{"of some time ago", facts, 500, false, "", ""},
		{"to the newest", facts, 1000, false, "", ""},
		{"to the newest of Kubernetes", kubernetes, 1000, false, "1000 is the newest revision", "compact every 5 minutes"},
		{"of Kubernetes", kubernetes, 999, false, "", "410 Gone"},
		{"of Kubernetes by time", timed, 500, false, "", "compact every 5 minutes"},
		{"of tomorrow", facts, 1001, false, "not there yet: the newest is 1000", ""},
		{"compacted already", corrupt, 400, true, "", ""},
		{"CORRUPT", corrupt, 500, false, "alarm CORRUPT", ""},
		{"without quorum", lost, 500, false, "no quorum", ""},
	} {
		p := PlanCompact(test.facts, test.revision, false)
		var reasons []string
		for _, r := range p.Refusals {
			reasons = append(reasons, r.Reason)
		}
		wantOnly(t, test.name+": refusals", reasons, test.refuses)
		wantOnly(t, test.name+": warnings", warning.Strings(p.Warnings), test.warns)
		if p.Idle != test.idle {
			t.Errorf("%s: idle is %t", test.name, p.Idle)
		}
	}
}

func TestCompact(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	m := membersOf(c)
	client, raw := m[0].Client, m[c.Leader()].Client.Raw()
	if at, err := client.CompactRevision(t.Context()); err != nil || at != 0 {
		t.Errorf("never compacted: %d, %v", at, err)
	}
	for i := range 20 {
		etcdtest.Put(t, raw, "/key", fmt.Sprint(i))
	}
	head := awaitHead(t, client, 21)
	revision := head - 10

	facts := CompactFacts{Overview: etcd.Observe(t.Context(), m, patience), Head: head}
	plan := PlanCompact(facts, revision, true)
	if err := Compact(t.Context(), m, plan, patience); err != nil {
		t.Fatal(err)
	}
	if err := Compact(t.Context(), m, plan, patience); err != nil {
		t.Errorf("somebody else did it meanwhile: %v", err)
	}
	if at, err := client.CompactRevision(t.Context()); err != nil || at != revision {
		t.Errorf("compacted to %d, %v, not %d", at, err, revision)
	}
	if _, err := raw.Get(t.Context(), "/key", clientv3.WithRev(revision-1)); err == nil {
		t.Error("the history is still there")
	}
	facts.Head = 1 << 40
	refused := PlanCompact(facts, 1<<41, false)
	if err := Compact(t.Context(), m, refused, patience); !errors.Is(err, ErrUnready) {
		t.Errorf("refused: %v", err)
	}
}

// awaitHead waits until a member has all revisions.
func awaitHead(t *testing.T, client *etcd.Client, head int64) int64 {
	t.Helper()
	for range 500 {
		if s, err := client.Status(t.Context()); err == nil && s.Revision >= head {
			return s.Revision
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("a member does not catch up")
	return 0
}

func TestPlanDisarm(t *testing.T) {
	overview := func(change func(o *etcd.Overview)) etcd.Overview {
		f := calm()
		change(&f.Overview)
		return f.Overview
	}
	noSpace := func(size int64) func(o *etcd.Overview) {
		return func(o *etcd.Overview) {
			o.Members[1].Alarms = []string{NoSpace}
			o.Members[2].Status.DBSize = size
		}
	}
	for _, test := range []struct {
		name    string
		change  func(o *etcd.Overview)
		options DisarmOptions
		alarms  int
		kept    int
		before  int
		refuses string
		warns   string
	}{
		{name: "none", change: func(*etcd.Overview) {}},
		{name: "there is room", change: noSpace(1843 * mib), alarms: 1},
		{name: "there is none", change: noSpace(1844 * mib), alarms: 1, before: 1, refuses: "the database of c is at 90% of its quota"},
		{name: "by force", change: noSpace(2048 * mib), options: DisarmOptions{Force: true}, alarms: 1, warns: "raises NOSPACE again"},
		{name: "no quota", alarms: 1, change: func(o *etcd.Overview) {
			noSpace(1 << 40)(o)
			o.Members[2].Quota = -1
		}},
		{name: "quota not known", alarms: 1, before: 1, refuses: "the quota of c is not known", change: func(o *etcd.Overview) {
			noSpace(1)(o)
			o.Members[2].Quota = 0
		}},
		{name: "one does not answer", alarms: 1, before: 1, refuses: "c does not answer", change: func(o *etcd.Overview) {
			noSpace(1)(o)
			o.Members[2].Status = nil
		}},
		{name: "no quorum", alarms: 1, refuses: "there is no quorum", change: func(o *etcd.Overview) {
			noSpace(1)(o)
			o.Tally.HasQuorum = new(false)
		}},
		{name: "CORRUPT", kept: 1, refuses: "disarming it repairs nothing", change: func(o *etcd.Overview) { o.Alarms = []etcd.Alarm{{Type: Corrupt}} }},
		{name: "CORRUPT, by force", kept: 1, options: DisarmOptions{Force: true}, refuses: "disarming it repairs nothing", change: func(o *etcd.Overview) { o.Members[0].Alarms = []string{Corrupt} }},
		{name: "CORRUPT by its own flag", alarms: 1, options: DisarmOptions{Corrupt: true}, warns: "depend on which member", change: func(o *etcd.Overview) { o.Alarms = []etcd.Alarm{{Type: Corrupt}} }},
		{name: "both", alarms: 1, kept: 1, warns: "CORRUPT stays", change: func(o *etcd.Overview) {
			noSpace(1)(o)
			o.Alarms = []etcd.Alarm{{Type: Corrupt}}
		}},
	} {
		p := PlanDisarm(overview(test.change), test.options)
		var reasons []string
		for _, r := range p.Refusals {
			reasons = append(reasons, r.Reason)
		}
		wantOnly(t, test.name+": refusals", reasons, test.refuses)
		wantOnly(t, test.name+": warnings", warning.Strings(p.Warnings), test.warns)
		if len(p.Alarms) != test.alarms || len(p.Kept) != test.kept || len(p.Before) != test.before {
			t.Errorf("%s: %+v", test.name, p)
		}
	}
}

func TestDisarm(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	m := membersOf(c)
	observe := func() etcd.Overview { return etcd.Observe(t.Context(), m, patience) }
	c.RaiseAlarm(c.Members[1].ID(), pb.AlarmType_NOSPACE)
	c.RaiseAlarm(0, pb.AlarmType_CORRUPT)
	done, err := Disarm(t.Context(), m, PlanDisarm(observe(), DisarmOptions{}), patience)
	if err != nil || len(done) != 1 || done[0] != (etcd.Alarm{MemberID: c.Members[1].ID(), Type: NoSpace}) {
		t.Errorf("got %+v, %v", done, err)
	}
	if left := alarmsOf(observe(), Corrupt); len(left) != 1 {
		t.Errorf("CORRUPT went too: %+v", left)
	}
	if _, err := Disarm(t.Context(), m, PlanDisarm(observe(), DisarmOptions{}), patience); !errors.Is(err, ErrUnready) {
		t.Errorf("CORRUPT without its flag: %v", err)
	}
	if done, err = Disarm(t.Context(), m, PlanDisarm(observe(), DisarmOptions{Corrupt: true}), patience); err != nil || len(done) != 1 {
		t.Errorf("CORRUPT: %+v, %v", done, err)
	}
	if left, err := m[0].Client.Alarms(t.Context()); err != nil || len(left) > 0 {
		t.Errorf("left: %+v, %v", left, err)
	}
}

// An alarm that was raised again at once does not count as gone.
func TestDisarmedAndRaisedAgain(t *testing.T) {
	one, two := etcd.Alarm{MemberID: 1, Type: NoSpace}, etcd.Alarm{MemberID: 2, Type: NoSpace}
	gone, err := checkGone([]etcd.Alarm{one, two}, []etcd.Alarm{two})
	if len(gone) != 1 || gone[0] != one || err == nil || err.Error() != "NOSPACE of 2 was raised again at once" {
		t.Errorf("gone are %+v, %v", gone, err)
	}
}

// The sizes are checked again after the question, which may have been open for a long time.
func TestDisarmLooksAgain(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	m := membersOf(c)
	c.RaiseAlarm(c.Members[1].ID(), pb.AlarmType_NOSPACE)
	plan, forced := PlanDisarm(look(t, m), DisarmOptions{}), PlanDisarm(look(t, m), DisarmOptions{Force: true})
	m = m[:2] // the size of the third is unknown now
	if done, err := Disarm(t.Context(), m, plan, patience); len(plan.Refusals) > 0 || !errors.Is(err, ErrUnready) {
		t.Fatalf("plan %+v: disarmed %+v, %v", plan, done, err)
	}
	if done, err := Disarm(t.Context(), m, forced, patience); err != nil || len(done) != 1 {
		t.Errorf("by force: %+v, %v", done, err)
	}
}
