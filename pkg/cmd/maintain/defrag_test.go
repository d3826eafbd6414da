package maintain

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// A question names the cluster, and how it was chosen.
func TestPlace(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	*s.Kube.Context = "prod"
	o := cli.NewTarget(s)
	for w, want := range map[connect.Transport]string{
		connect.PortForward: `etcd "main" of context "prod"`, connect.Relay: `etcd "main" of context "prod"`, connect.OnNode: `etcd "main" of this node`, connect.Direct: "etcd at main",
	} {
		if got := o.Place(&connect.Cluster{Transport: w, Cluster: discover.Cluster{Name: "main"}}); got != want {
			t.Errorf("%s: %s", w, got)
		}
	}
}

func TestRenewedAt(t *testing.T) {
	if at, ok := past.RenewedAt([]byte(clitest.LeaseOf(t, clitest.Noon))); !ok || !at.Equal(clitest.Noon) {
		t.Errorf("got %s %t", at, ok)
	}
	for _, other := range []string{"", "k8s\x00", "k8s\x00\xff", "k8s:enc:aescbc:v1:x", `{"kind":"Lease"}`, clitest.LeaseOf(t, clitest.Noon)[:30]} {
		if at, ok := past.RenewedAt([]byte(other)); ok {
			t.Errorf("%q: %s", other, at)
		}
	}
}

// upkeepPlan is a plan for three members with everything that a plan can say.
func upkeepPlan() defragmentation {
	step := func(member string, free int64) maintain.DefragStep {
		return maintain.DefragStep{
			Action: maintain.ActionDefrag, Member: member, DBSize: 4 << 30, DBSizeInUse: 4<<30 - free, Free: free, Fragmentation: float64(free) / (4 << 30),
			QuotaUsage: 0.5, Pause: 12300 * time.Millisecond, PauseFrom: "measured: its 2 before took 2.0s each",
		}
	}
	return defragmentation{Cluster: "main", Way: connect.PortForward, Takes: 73 * time.Second, Waits: 72 * time.Second, Plan: maintain.DefragPlan{
		Steps: []maintain.DefragStep{
			step("etcd-node1", 3<<30), step("etcd-node0", 2<<30),
			{Action: maintain.ActionMove, Member: "etcd-node2", To: "etcd-node1"}, step("etcd-node2", 1<<30), {Action: maintain.ActionDisarm},
		},
		Skipped:  []maintain.SkippedMember{{Member: "etcd-node3", Why: "etcd does not defragment learners"}},
		Refusals: []maintain.Refusal{{Reason: "etcd-node0 is sending a snapshot", Instead: command.Textf("wait until that is over")}},
		Warnings: []warning.Warning{warning.Advisory("the newest backup is 3h0m0s old")},
		Gain:     6 << 30,
	}}
}

func upkeepReport(finished bool) defragmentation {
	done := upkeepPlan()
	done.Report = &maintain.DefragReport{
		Members: []maintain.DefragResult{
			{Member: "etcd-node1", Before: 4 << 30, After: 1 << 30, Reclaimed: 3 << 30, Pause: 9 * time.Second, Stall: 45 * time.Millisecond, Through: "etcd-node0"},
			{Member: "etcd-node0", Before: 4 << 30, After: 2 << 30, Reclaimed: 2 << 30, Pause: 11 * time.Second, Stall: 305 * time.Millisecond, Through: "etcd-node1"},
		},
		Reclaimed: 5 << 30, LongestStall: 305 * time.Millisecond, Leader: "etcd-node2", Duration: 95 * time.Second, Done: finished,
	}
	if finished {
		done.Report.Moved, done.Report.Leader = true, "etcd-node1"
		done.Report.Disarmed = []etcd.Alarm{{MemberID: 0xabc, Type: maintain.NoSpace}}
	} else {
		done.Report.Progress = "2 of 3 members are defragmented; not done: move the leadership from etcd-node2 to etcd-node1; 2 more steps not begun"
	}
	return done
}

func TestUpkeepViews(t *testing.T) {
	narrow := render.Terminal{TTY: true, Width: 80, Unicode: true}
	for _, test := range []struct {
		name     string
		terminal render.Terminal
		wide     bool
		view     func(s *render.Screen)
	}{
		{"defrag-plan-80.txt", narrow, false, func(s *render.Screen) { viewDefragPlan(s, upkeepPlan()) }},
		{"defrag-plan-pipe.txt", render.Terminal{}, false, func(s *render.Screen) { viewDefragPlan(s, upkeepPlan()) }},
		{"defrag-plan-wide.txt", narrow, true, func(s *render.Screen) { viewDefragPlan(s, upkeepPlan()) }},
		{"defrag-done-80.txt", narrow, false, func(s *render.Screen) { viewDefragReport(s, upkeepReport(true)) }},
		{"defrag-stopped-pipe.txt", render.Terminal{}, false, func(s *render.Screen) { viewDefragReport(s, upkeepReport(false)) }},
		{"compact-plan-80.txt", narrow, false, func(s *render.Screen) {
			viewCompaction(s, compaction{Cluster: "main", Kubernetes: true, Plan: maintain.CompactPlan{
				Revision: 5000, Head: 9000, Compacted: 4000, Moment: &maintain.Moment{Revision: 5000, At: clitest.Noon, By: "/registry/leases/kube-system/kube-scheduler"},
				Warnings: []warning.Warning{warning.Advisory("the API servers compact every 5 minutes")},
			}})
		}},
		{"alarms-80.txt", narrow, false, func(s *render.Screen) {
			viewAlarms(s, clusterAlarms{Cluster: "main", Alarms: []alarmRow{
				newAlarmRow(etcd.Alarm{Type: maintain.Corrupt}, "the whole cluster"), newAlarmRow(etcd.Alarm{MemberID: 1, Type: maintain.NoSpace}, "etcd-node1"),
			}})
		}},
		{"disarm-refused-pipe.txt", render.Terminal{}, false, func(s *render.Screen) {
			o := etcd.Overview{Tally: etcd.Tally{HasQuorum: new(true)}, Members: []etcd.MemberView{clitest.KubeadmMember(0)}}
			o.Members[0].Alarms, o.Members[0].Status.DBSize = []string{maintain.NoSpace}, 2<<30
			viewDisarming(s, disarming{Cluster: "main", Plan: maintain.PlanDisarm(o, maintain.DisarmOptions{})})
		}},
	} {
		var out bytes.Buffer
		screen := render.NewScreen(&out, test.terminal)
		screen.Wide = test.wide
		test.view(screen)
		if err := screen.Flush(); err != nil {
			t.Fatal(err)
		}
		clitest.Golden(t, test.name, out.String())
	}
}

func TestRefusedNamesEveryReason(t *testing.T) {
	err := cli.Refused("not defragmented", []maintain.Refusal{{Reason: "a hangs", Instead: command.Textf("wait")}, {Reason: "b hangs", Instead: command.Textf("wait too")}})
	var hinted *command.HintedError
	if !errors.As(err, &hinted) || err.Error() != "not defragmented: a hangs" || len(hinted.Hints) != 2 || hinted.Hints[1].String() != "b hangs: wait too" {
		t.Errorf("got %v %+v", err, hinted)
	}
}

// Only a yes counts as consent.
func TestConfirm(t *testing.T) {
	for answer, want := range map[string]bool{"y\n": true, "YES\n": true, " yes \n": true, "n\n": false, "\n": false, "": false, "yeah\n": false} {
		s, _, errOut := clitest.NewSession(nil)
		s.In = strings.NewReader(answer)
		if ok, err := s.Confirm(t.Context(), "really?"); err != nil || ok != want || errOut.String() != "really? [y/N] " {
			t.Errorf("%q: %v, %v, asked %q", answer, ok, err, errOut)
		}
	}
}

// If another run started first, there is nothing to resume: the hint is to wait for it.
func TestNextStepAfterADefragmentation(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	for _, test := range []struct {
		err  error
		want string
	}{
		{maintain.ErrLocked, "wait until it has finished"},
		{errors.New("it doesn't answer"), "kubectl etcd defrag --auto"},
	} {
		f := s.Explain(new(defragOptions).resumeHints(fmt.Errorf("step 1 of 3: %w", test.err), true), "kubectl etcd defrag")
		if !strings.Contains(strings.Join(f.Hints, "\n"), test.want) {
			t.Errorf("%v: %q, want %q", test.err, f.Hints, test.want)
		}
	}
	if new(defragOptions).resumeHints(nil, false) != nil {
		t.Error("all is well, and an error")
	}
}

// Hints fit the cause, and say what to write for their placeholders.
func TestHintsAreComplete(t *testing.T) {
	for want, err := range map[string]error{
		"LOCATION is the folder or bucket": store.ErrNoBase,
		"agent install or keygen wrote":    store.ErrSealed,
		"wait a moment": new(defragOptions).resumeHints(&maintain.StoppedError{Err: maintain.ErrUnready,
			Next: hint.Texts("wait a moment")[0]}, false),
		"a new key can't open an existing back": store.ErrIdentity,
	} {
		s, _, _ := clitest.NewSession(nil)
		s.HintFlags.Archive = []string{"--archive", "LOCATION"}
		if hints := strings.Join(s.Explain(err, "kubectl etcd x").Hints, "\n"); !strings.Contains(hints, want) {
			t.Errorf("%v: %s\nwant %q", err, hints, want)
		}
	}
}

func TestAutoIsResumedByTheSameCommand(t *testing.T) {
	o := &defragOptions{plan: maintain.DefragOptions{ByRule: true}}
	hints := new(cli.Session).Explain(o.resumeHints(maintain.ErrUnready, true), "kubectl etcd defrag").Hints
	if !strings.Contains(strings.Join(hints, "\n"), "then run this again") {
		t.Errorf("the hints are %q", hints)
	}
}
