//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

func complete(t *testing.T, c choice) choice {
	t.Helper()
	c, err := c.complete()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestSeedsReachEveryEntry(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(1000) {
		c := complete(t, choice{Seed: seed})
		if again := complete(t, c); again.String() != c.String() || complete(t, choice{Seed: seed}).String() != c.String() || len(c.Pasts) > 3 {
			t.Errorf("%s becomes %s", c, again)
		}
		for _, entry := range append(c.Pasts, c.Etcd, c.Trouble, string(c.Access), string(c.Layout), fmt.Sprint(c.Members)) {
			seen[entry] = true
		}
	}
	want := append(versions(), "1", "3", "5", string(bySSH), string(onNode), string(byEndpoints), "kubeadm", "k3s", "kubespray")
	for _, p := range pasts() {
		want = append(want, p.name)
	}
	for _, trouble := range troubles() {
		want = append(want, trouble.name)
	}
	for _, entry := range want {
		if !seen[entry] {
			t.Errorf("no seed chooses %s", entry)
		}
	}
}

func TestSeedsInARowTakeEachFailure(t *testing.T) {
	seen := map[string]bool{}
	for i, f := range failures() {
		c := complete(t, choice{Seed: uint64(i), Trouble: anyGenerated})
		g, ok := parseGenerated(c.Trouble)
		if !ok || g.failures[0].name != f.name || !g.possible() || g.String() != c.Trouble || seen[f.name] {
			t.Fatalf("got %s, want %s once", c, f.name)
		}
		seen[f.name], seen[string(g.scope)], seen[string(g.moment)], seen[fmt.Sprint(len(g.failures))] = true, true, true, true
	}
	for entry := range strings.FieldsSeq("one leader most all running restart repaired 1 2") {
		if !seen[entry] {
			t.Errorf("no seed chooses %s", entry)
		}
	}
}

func TestUnforeseenChangesNoChoice(t *testing.T) {
	for seed := range uint64(50) {
		want := complete(t, choice{Seed: seed, Trouble: anyGenerated}).String() + " -unforeseen"
		if got := complete(t, choice{Seed: seed, Unforeseen: true}); got.String() != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestUnforeseenOnTheRealCluster(t *testing.T) {
	c, areas := choice{Access: byKubeconfig, Unforeseen: true}, map[judge.Area]bool{}
	for i, f := range c.failuresInTurn() {
		c.Seed = uint64(i)
		got := complete(t, c)
		g, _ := parseGenerated(got.Trouble)
		if g.failures[0].name != f.name || !g.fitsRealCluster() || complete(t, got).String() != got.String() {
			t.Errorf("got %s, want %s", got, f.name)
		}
		areas[f.area] = true
	}
	if len(areas) < 6 {
		t.Errorf("it has only the areas %v", areas)
	}
}

func TestAFlagChangesOneChoice(t *testing.T) {
	for seed := range uint64(50) {
		want := complete(t, choice{Seed: seed})
		want.Pasts = nil
		if got := complete(t, choice{Seed: seed, Pasts: []string{}}); got.String() != want.String() {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTheLayoutChangesNoOtherChoice(t *testing.T) {
	for seed := range uint64(300) {
		got := complete(t, choice{Seed: seed})
		if !troubleNamed(got.Trouble).needs.fit(got.Layout) {
			t.Errorf("%s is impossible", got)
		}
		got.Layout = judge.Kubeadm // everything fits it
		if want := complete(t, choice{Seed: seed, Layout: judge.Kubeadm}); got.String() != want.String() {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestImpossibleChoices(t *testing.T) {
	for want, c := range map[string]choice{
		`no trouble "fire"`:          {Trouble: "fire"},
		`no trouble "gone-one"`:      {Trouble: "gone-one", Members: 1},
		`no past "joined"`:           {Pasts: []string{joined}, Members: 1},
		`no trouble "disk:hung:few"`: {Trouble: "disk:hung:few"},
		`no etcd "3.4"`:              {Etcd: "3.4"},
		`no access "telnet"`:         {Access: "telnet"},
		`no layout "talos"`:          {Layout: "talos"},
		`no trouble "gone-all"`:      {Trouble: "gone-all", Layout: judge.K3s},
		"on kubeadm":                 {Access: byKubeconfig, Layout: judge.K3s},
		"needs a generated trouble":  {Trouble: "gone-one", Unforeseen: true},
		`no trouble "generated"`:     {Trouble: anyGenerated, Access: byKubeconfig},
		"1, 3 or 5":                  {Members: 4},
		"three members":              {Access: byKubeconfig, Members: 5},
	} {
		if _, err := c.complete(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", c, err, want)
		}
	}
}

func TestSummary(t *testing.T) {
	ended := func(seed uint64, v verdict) result { return result{choice: choice{Seed: seed}, verdict: v} }
	good, notSetUp := ended(1, verdict{Passed: true}), ended(4, verdict{Cause: "no bridge"})
	text, passed := summarize([]result{
		good, notSetUp,
		ended(3, verdict{Rule: judge.Honest, Cause: "node1 and node2 lack 7 keys\nsuch as a"}),
		ended(2, verdict{Rule: judge.Honest, Cause: "node0 lack 12 keys\nsuch as b"}),
	})
	for _, want := range []string{"rule 1: … lack … keys\n    seeds: 2 3\n", "2 of 3 drills have broken a rule (67%); 1 more could not be set up"} {
		if passed || !strings.Contains(text, want) {
			t.Errorf("passed is %t, and want %q in:\n%s", passed, want, text)
		}
	}
	if _, passed := summarize([]result{good, notSetUp}); passed {
		t.Error("a drill that was not set up has passed")
	}
	if _, passed := summarize([]result{good}); !passed {
		t.Error("a good drill has not passed")
	}
}

func TestSummaryOfScores(t *testing.T) {
	marked := func(mark judge.Mark) result {
		return result{
			choice:  choice{Seed: 7, Trouble: "disk:hung:one:running", Access: onNode},
			verdict: verdict{Passed: true, Score: judge.Score{Mark: mark, Expected: "disk on node2", Shown: "nothing"}},
		}
	}
	results := append(slices.Repeat([]result{marked(judge.Right)}, 9), marked(judge.Missed), marked(judge.NoEffect))
	text, passed := summarize(results)
	for _, want := range []string{
		"missed: seed 7, disk:hung:one:running, on-node: expected disk on node2; shown nothing\n",
		"node and layer right: 9 of 10 (the goal is 90%); 1 more had no effect\n",
	} {
		if !passed || !strings.Contains(text, want) {
			t.Errorf("passed is %t, and want %q in:\n%s", passed, want, text)
		}
	}
	if _, passed := summarize(results[1:]); passed {
		t.Error("8 of 9 have passed")
	}
	results[0].Passed, results[0].Rule = false, judge.SparesData
	if _, passed := summarize(results); passed {
		t.Error("harmful advice has passed")
	}
}
