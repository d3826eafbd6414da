package inspect

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
)

// steadyReport is the report for three members on kubeadm that compare their data. node2 is that far from the others.
func steadyReport(far time.Duration) tuneReport {
	f := simulation{RTT: time.Millisecond, Fsync: tune.Known(6 * time.Millisecond), Members: 3, Version: "3.7.3"}.facts()
	names := map[string]string{"m1": "node0", "m2": "node1", "m3": "node2"}
	for i, m := range f.Members {
		f.Members[i].Name = names[m.Name]
		m.Settings["feature-gates"] = tune.Setting{Value: "CompactHashCheck=true,InitialCorruptCheck=true", From: tune.FromFlag}
	}
	for i, rtt := range f.RTTs {
		f.RTTs[i].From, f.RTTs[i].To = names[rtt.From], names[rtt.To]
		if rtt.To == "m3" {
			f.RTTs[i].P50 = tune.Known(far)
		}
	}
	r := newTuneReport(f)
	r.Cluster, r.Facts, r.canApply = "main", &f, true
	return r
}

func TestTuneScreens(t *testing.T) {
	for _, test := range []struct {
		name    string
		report  tuneReport
		suggest bool
	}{
		{"tune", steadyReport(2 * time.Millisecond), false},
		{"tune-distant", steadyReport(130 * time.Millisecond), false},
		{"tune-down", measuredReport(), false},
		{"tune-suggest", steadyReport(130 * time.Millisecond), true},
	} {
		clitest.Screen(t, test.name, func(s *render.Screen) { viewTune(s, test.report, test.suggest, command.Flags{}) })
	}
	var out bytes.Buffer
	s := render.NewScreen(&out, render.Terminal{TTY: true, Width: 80, Unicode: true})
	viewTune(s, reportOf(t, "rtt=130ms,fsync=8ms,members=5"), true, command.Flags{})
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	clitest.GoldenScreen(t, "tune-simulate", out.String())
}

// timeoutsPlan returns the plan that raises both timeouts on three members.
func timeoutsPlan() rollout.Plan {
	values := rollout.Flags{"heartbeat-interval": "130", "election-timeout": "1430"}
	plan := rollout.Plan{Flags: values, Saved: values, Kubeadm: true, Members: 3}
	for _, name := range []string{"node1", "node2", "node0"} {
		plan.Steps = append(plan.Steps, rollout.Step{
			Pass: 1, Member: name, Leader: name == "node0", File: "/etc/kubernetes/manifests/etcd.yaml",
			Edit: rollout.Edit{Removed: []string{"--election-timeout=1000"}, Added: values.Args()},
		})
	}
	return plan
}

func TestTuneApplyScreens(t *testing.T) {
	plan := timeoutsPlan()
	clitest.Screen(t, "tune-apply-plan", func(s *render.Screen) { viewApplyPlan(s, plan, command.Flags{}) })
	clitest.Screen(t, "tune-apply", func(s *render.Screen) { viewApplied(s, plan, command.Flags{}) })
	plan.NotKept = "the API server doesn't answer"
	clitest.Screen(t, "tune-apply-not-kept", func(s *render.Screen) { viewApplied(s, plan, command.Flags{}) })
}

func TestPlanShowsEachDifferentEdit(t *testing.T) {
	for name, change := range map[string]func(*rollout.Step){
		"removed":   func(step *rollout.Step) { step.Removed = nil },
		"added":     func(step *rollout.Step) { step.Added = nil },
		"pass":      func(step *rollout.Step) { step.Pass = 2 },
		"rewritten": func(step *rollout.Step) { step.Rewritten = true },
	} {
		plan := timeoutsPlan()
		change(&plan.Steps[2])
		var out bytes.Buffer
		s := render.NewScreen(&out, render.Terminal{})
		viewApplyPlan(s, plan, command.Flags{})
		if err := s.Flush(); err != nil || !strings.Contains(out.String(), "\nthen restart node0 (leader), with") {
			t.Errorf("%s: %v\n%s", name, err, &out)
		}
	}
}

func TestTheRoundTripCountsOnlyWhatTheAdviceUses(t *testing.T) {
	const ofTwo = ", the longest of 2 measured pairs"
	for name, test := range map[string]struct {
		spoil func(*tune.Facts)
		want  string
	}{
		"few samples":      {func(f *tune.Facts) { f.RTTs[1].Method, f.RTTs[1].Samples = tune.MethodConnect, 3 }, "130ms between node1 and node2" + ofTwo},
		"varying samples":  {func(f *tune.Facts) { f.RTTs[1].Unreliable = true }, "130ms between node1 and node2" + ofTwo},
		"etcd's average":   {func(f *tune.Facts) { f.RTTs[0].Method = tune.MethodMetric }, "130ms between node0 and node2" + ofTwo},
		"a remote learner": {func(f *tune.Facts) { f.Members[2].Learner = true }, "1ms between node0 and node1"},
	} {
		f := steadyReport(130 * time.Millisecond).Facts
		test.spoil(f)
		r := newTuneReport(*f)
		r.Facts = f
		if got := roundTripText(r); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
