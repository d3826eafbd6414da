package maintain

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// screen compares a view of the main etcd with its golden screen.
func screen[T any](t *testing.T, name string, view func(*render.Screen, T), done T) {
	t.Helper()
	clitest.Screen(t, name, headed(&connect.Cluster{Cluster: discover.Cluster{Name: "main"}}, view, &done))
}

// piped returns what a pipe gets from a view.
func piped[T any](t *testing.T, wide bool, view func(*render.Screen, T), done T) string {
	t.Helper()
	var out bytes.Buffer
	s := render.NewScreen(&out, render.Terminal{})
	s.Wide = wide
	view(s, done)
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestHeaderNamesAnUnusualEtcd(t *testing.T) {
	for _, test := range []struct {
		name string
		way  connect.Transport
		want string
	}{
		{"main", connect.PortForward, "prod\n"},
		{"events", connect.OnNode, "prod, etcd events\n"},
		{"https://a:2379", connect.Direct, "prod\n"},
	} {
		got := piped(t, false, func(s *render.Screen, name string) {
			s.Subject.Name = "prod"
			cli.ViewEtcd(s, name, test.way)
		}, test.name)
		if got != test.want {
			t.Errorf("%+v: %q", test, got)
		}
	}
}

// threeMembers returns a healthy control plane whose databases are mostly free space. node0 leads.
func threeMembers() etcd.Overview {
	o := etcd.Overview{Tally: etcd.Tally{Voters: 3, Healthy: 3, Quorum: 2, HasQuorum: new(true)}}
	for i := range 3 {
		m := clitest.KubeadmMember(i)
		m.Healthy, m.Source, m.Status.DBSize, m.Status.DBSizeInUse = true, m.Name, 412<<20, int64(96+i)<<20
		o.Members = append(o.Members, m)
	}
	return o
}

// oneDown is threeMembers without an answer from node2.
func oneDown() etcd.Overview {
	o := threeMembers()
	dead := &o.Members[2]
	dead.Status, dead.Healthy, dead.Lag, dead.Error = nil, false, nil, "no answer in 5s"
	o.Tally.Healthy = 2
	return o
}

func planDefrag(o etcd.Overview, options maintain.DefragOptions) defragmentation {
	facts := maintain.DefragFacts{At: clitest.Noon, Overview: o, Around: map[etcd.ID]maintain.Around{}}
	facts.Backup.Newest = clitest.Noon.Add(-3 * time.Hour)
	for i, m := range o.Members {
		facts.Around[m.ID()] = maintain.Around{APIServers: []string{"kube-apiserver-" + m.Node}, Ours: i == 0}
	}
	done := defragmentation{Plan: maintain.PlanDefrag(facts, options)}
	done.Takes, done.Waits = done.Plan.Estimate(36 * time.Second)
	return done
}

func TestDefragScreens(t *testing.T) {
	done := planDefrag(threeMembers(), maintain.DefragOptions{})
	screen(t, "defrag-plan", viewDefragPlan, done)
	clitest.Golden(t, "defrag-plan-wide.txt", piped(t, true, viewDefragPlan, done))
	screen(t, "defrag-refused", viewDefragPlan, planDefrag(oneDown(), maintain.DefragOptions{}))
	little := maintain.DefragOptions{ByRule: true, Rule: maintain.DefaultRule()}
	little.Rule.MinFree = 1 << 30
	screen(t, "defrag-idle", viewDefragPlan, planDefrag(threeMembers(), little))

	done.Report = &maintain.DefragReport{Reclaimed: 945 << 20, LongestStall: 45 * time.Millisecond, Duration: 87 * time.Second}
	order := done.Plan.Defragmented()
	for i, name := range order {
		after := int64(96+(i+1)%3) << 20
		done.Report.Members = append(done.Report.Members, maintain.DefragResult{
			Member: name, Before: 412 << 20, After: after, Reclaimed: 412<<20 - after, Pause: 4 * time.Second, Stall: 45 * time.Millisecond, Through: order[(i+1)%3],
		})
	}
	done.Report.Done, done.Report.Moved, done.Report.Leader = true, true, "node1"
	screen(t, "defrag", viewDefragReport, done)
	done.Report.Disarmed = []etcd.Alarm{{MemberID: 0xabc, Type: maintain.NoSpace}}
	clitest.Golden(t, "defrag-done-wide.txt", piped(t, true, viewDefragReport, done))

	done.Report = &maintain.DefragReport{
		Members: done.Report.Members[:1], Reclaimed: 315 << 20, Duration: 41 * time.Second,
		Progress: "1 of 3 members are defragmented; not done: defragment node2; 2 more steps not begun",
	}
	screen(t, "defrag-stopped", viewDefragReport, done)
}

func TestCompactScreens(t *testing.T) {
	facts := maintain.CompactFacts{
		Overview: threeMembers(), Head: 184467, Compacted: 120000, Kubernetes: true,
		Moment: &maintain.Moment{Revision: 182000, At: clitest.Noon.Add(-5 * time.Minute), By: "/registry/leases/kube-system/kube-scheduler"},
	}
	done := compaction{Plan: maintain.PlanCompact(facts, 182000, false)}
	screen(t, "compact-plan", viewCompaction, done)
	clitest.Golden(t, "compact-plan-wide.txt", piped(t, true, viewCompaction, done))
	done.Done, done.Next = true, "kubectl etcd defrag"
	screen(t, "compact", viewCompaction, done)
	facts.Moment = nil
	screen(t, "compact-refused", viewCompaction, compaction{Plan: maintain.PlanCompact(facts, facts.Head, false)})
}

func TestAlarmScreens(t *testing.T) {
	o := threeMembers()
	screen(t, "alarm-list", viewAlarms, listAlarms(o))
	o.Members[0].Alarms, o.Members[1].Alarms = []string{maintain.NoSpace}, []string{maintain.NoSpace}
	screen(t, "alarm-list-full", viewAlarms, listAlarms(o))
	done := disarming{Plan: maintain.PlanDisarm(o, maintain.DisarmOptions{})}
	screen(t, "alarm-disarm-plan", viewDisarming, done)
	done.Disarmed = done.Plan.Alarms
	screen(t, "alarm-disarm", viewDisarming, done)
	o.Members[0].Status.DBSize = 2 << 30
	screen(t, "alarm-disarm-refused", viewDisarming, disarming{Plan: maintain.PlanDisarm(o, maintain.DisarmOptions{})})

	o.Alarms = []etcd.Alarm{{Type: maintain.Corrupt}}
	if got := piped(t, false, viewAlarms, listAlarms(o)); !strings.HasSuffix(got, " health --check H40 --deep\n") || !strings.Contains(got, "NOSPACE: ") {
		t.Errorf("want both meanings, and the step for CORRUPT:\n%s", got)
	}
}

func TestIdleCompactionEndsWithItsResult(t *testing.T) {
	plan := maintain.CompactPlan{Revision: 5, Compacted: 7, Head: 9, Idle: true, Warnings: []warning.Warning{warning.Advisory(warning.State,
		"etcd stays read-only")}}
	want := "warning: etcd stays read-only\nok: nothing to compact: the history before revision 5 is deleted already\n"
	if got := piped(t, false, viewCompaction, compaction{Plan: plan}); got != want {
		t.Errorf("got\n%s", got)
	}
}
