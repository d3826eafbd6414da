package replace

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// A whole run shows where one can be interrupted. Each of those points then gets a run of its own.
func TestEveryInterruption(t *testing.T) {
	t.Parallel()
	var points []string
	w := newWorld(t, 3)
	w.point = func(what string) error { points = append(points, what); return nil }
	lost := w.lose()
	must(t, w.replace(t.Context(), false, lost.Name))
	w.wantWhole()
	if _, again := w.plan(false, lost.Name); len(again.Steps)+len(again.Refusals) > 0 {
		t.Errorf("after the end: %+v", again)
	}
	for _, point := range points {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, 3)
			lost := w.lose()
			w.interrupt(point, 1, lost.Name)
			must(t, w.replace(t.Context(), false, lost.Name))
			w.wantWhole()
		})
	}
}

// interrupt ends a run when it comes to a point for the nth time.
func (w *world) interrupt(point string, nth int, names ...string) {
	w.t.Helper()
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	w.point = func(what string) error {
		if what == point {
			nth--
			if nth == 0 {
				cancel()
				return ctx.Err()
			}
		}
		return nil
	}
	if err := w.replace(ctx, false, names...); !errors.Is(err, context.Canceled) {
		w.t.Fatalf("not interrupted at %s: %v", point, err)
	}
}

func TestTwoOfFive(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 5)
	a, b := w.lose(), w.lose()
	b.losses = nil
	must(t, os.RemoveAll(b.Dir))
	w.interrupt("the step remove", 2, a.Name, b.Name)
	w.interrupt("the step promote", 1, a.Name, b.Name)
	w.interrupt("the step promote", 2, b.Name, a.Name) // the learner comes first
	first := a.ID()
	b.Stop() // a learner that has died
	must(t, w.replace(t.Context(), false, a.Name, b.Name))
	if w.wantWhole(); a.ID() != first {
		t.Error("a member that was finished was replaced again")
	}
}

func TestLeaderOnlyByForce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	leader := w.boxes[w.etcd.Leader()]
	old := leader.ID()
	if _, plan := w.plan(false, leader.Name); len(plan.Steps) > 0 || !strings.Contains(fmt.Sprint(plan.Refusals), "it is not lost") {
		t.Fatalf("%+v", plan)
	}
	must(t, w.replace(t.Context(), true, leader.Name))
	if w.wantWhole(); leader.ID() == old {
		t.Error("it is the same member")
	}
}

func TestWrongMachine(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3)
	lost, healthy := w.lose(), w.boxes[w.etcd.Leader()]
	c, plan := w.plan(false, lost.Name)
	namesake := &Machine{Survey: Survey{Member: lost.Name, Node: lost.Name, PeerURLs: []string{"http://127.0.0.1:1"}}}
	for _, machines := range [][]*Machine{{w.machine(healthy)}, {namesake}, {w.machine(lost), w.machine(lost)}} {
		if _, err := Match(etcd.Observe(t.Context(), c.Sources, patience), machines, []string{lost.Name}); err == nil {
			t.Errorf("%+v passes for %s", machines[0].Survey, lost.Name)
		}
	}
	namesake.Member, namesake.Listens = "other", true
	if plan := newPlan(etcd.Observe(t.Context(), c.Sources, patience), []*Machine{namesake}, false); !strings.Contains(fmt.Sprint(plan.Refusals), "no member") {
		t.Errorf("an etcd of another cluster: %+v", plan)
	}
	otherID, otherMembers := plan.roster, plan.roster
	otherID.Cluster++
	otherMembers.Members = otherMembers.Members[1:]
	for want, r := range map[string]request{
		"another cluster": {Op: opCheck, Roster: otherID},
		"other members":   {Op: opCheck, Roster: otherMembers},
		"free space":      {Op: opCheck, Roster: plan.roster, Size: 1 << 60},
		"it is a member":  {Op: opStop, Roster: plan.roster},
		"is no learner":   {Op: opStart, Roster: plan.roster, Learner: healthy.ID()},
	} {
		if a, err := w.serve(t.Context(), healthy, r); !strings.Contains(fmt.Sprint(a, err), want) || a.Survey.Kept != nil || !exists(healthy.manifest()) {
			t.Errorf("want %q, and no change: %+v, %v", want, a, err)
		}
	}
	write(t, lost.manifest()+".bak", manifest(lost.Name, lost.PeerURL, lost.ClientURL, lost.Dir))
	if _, plan := w.plan(false, lost.Name); len(plan.Steps) > 0 || !strings.Contains(fmt.Sprint(plan.Refusals), "several manifests") {
		t.Errorf("%+v", plan)
	}
}
