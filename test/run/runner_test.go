package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// sample has the tests that the runner runs here. Those that call first fail only the first time.
const sample = `package m

import (
	"fmt"
	"os"
	"testing"
)

func first(t *testing.T) bool { return os.Mkdir(t.Name()+".ran", 0o700) == nil }

func TestSound(t *testing.T)   { first(t); t.Log("chatter") }
func TestJourney(t *testing.T) { first(t) }
func TestBroken(t *testing.T)  { t.Run("part", func(t *testing.T) { t.Error("each time") }) }
func TestSkips(t *testing.T)   { t.Log("chatter"); t.Skip("only root can") }

func TestUnsteady(t *testing.T) {
	if first(t) {
		t.Error("the first time")
	}
}

func TestVersion(t *testing.T) { t.Error("runs on", os.Getenv("KUBECTL_ETCD_KUBERNETES")) }

func TestBesideARace(*testing.T) { fmt.Fprintln(os.Stderr, "WARNING: DATA RACE") }

func TestPanics(t *testing.T) {
	if first(t) {
		panic("the first time")
	}
}
`

// lab is a runner with a module of its own, and with nothing to build.
type lab struct {
	runner
	dir   string
	out   strings.Builder
	built bool // Kubernetes
}

func newLab(t *testing.T) *lab {
	t.Helper()
	needs.Time(t, "it runs go test")
	l := &lab{dir: t.TempDir()}
	l.write(t, "go.mod", "module example.com/m\n")
	l.write(t, "m_test.go", sample)
	l.results.out = &l.out
	l.buildCluster = func(string) error { l.built = true; return nil }
	return l
}

func (l *lab) write(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(l.dir, name), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (l *lab) tests(names string, cluster bool) call {
	return call{dir: l.dir, flags: []string{"-run=^Test(" + names + ")$"}, packages: []string{"."}, cluster: cluster}
}

func (l *lab) ran(test string) bool {
	_, err := os.Stat(filepath.Join(l.dir, test+".ran"))
	return err == nil
}

// expect runs the steps, and checks the verdict and what is printed. It returns the summary.
func (l *lab) expect(t *testing.T, passes bool, says string, plan ...step) string {
	t.Helper()
	passed := l.run(plan)
	before := l.out.Len()
	l.results.write()
	all := l.out.String()
	if summary := all[before:]; passed != passes || strings.Contains(summary, "FAIL") == passes || !strings.Contains(all, says) || strings.Contains(all, "chatter") {
		t.Errorf("passed: %t, want %t and %q, and nothing of the tests that pass:\n%s", passed, passes, says, all)
	}
	return all[before:]
}

func TestNoSecondTry(t *testing.T) {
	t.Parallel()
	for tests, says := range map[string]string{
		"Sound|Unsteady":       "the first time",
		"Unsteady|BesideARace": "DATA RACE",
		"Panics":               "panic: the first time",
	} {
		t.Run(tests, func(t *testing.T) {
			t.Parallel()
			l := newLab(t)
			l.expect(t, false, says, step{calls: []call{l.tests(tests, true)}})
		})
	}
}

func TestACallGetsItsVersion(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	var built []string
	l.buildCluster = func(version string) error { built = append(built, version); return nil }
	l.expect(t, false, "runs on 1.30", step{calls: []call{oldest(l.tests("Version", true))}})
	if !slices.Equal(built, []string{"1.30"}) {
		t.Errorf("built the versions %q, want 1.30", built)
	}
}

func TestWithoutACluster(t *testing.T) {
	t.Parallel()
	const skips = "skipped: only root can\n\texample.com/m TestSkips\nskipped: this is user 1000\n\tthe tests on a cluster (step test)\n"
	for ci, end := range map[bool]string{false: skips, true: skips + "\nFAIL\ttest: CI=true, but the cluster was skipped; run as root on Linux, or pass -no-cluster\n"} {
		l := newLab(t)
		l.noCluster, l.needCluster = errors.New("this is user 1000"), ci
		summary := l.expect(t, !ci, "ok  \texample.com/m", step{name: "test", calls: []call{l.tests("Journey", true), l.tests("Sound|Skips", false)}})
		if !strings.HasSuffix(summary, end) || l.built || l.ran("TestJourney") || !l.ran("TestSound") {
			t.Errorf("CI=%t: built Kubernetes: %t, ran the journey: %t, and the rest: %t:\n%s", ci, l.built, l.ran("TestJourney"), l.ran("TestSound"), summary)
		}
	}
}

func TestRacesComeLastAndAreNamedIfLate(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.isLate = func() bool { return l.ran("TestJourney") }
	l.expect(t, true, "run make test-all STEPS=race\n\t./a ./b\n",
		step{name: "race", calls: []call{raceCall("./a", "./b")}}, step{calls: []call{l.tests("Journey", true)}})
}

func TestJobsRunUntilLate(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.isLate = func() bool { return l.ran("TestUnsteady") }
	l.runUntilLate([]job{{call: l.tests("Unsteady", false)}, {call: l.tests("Sound", false)}})
	if l.results.passed() || l.ran("TestSound") {
		t.Errorf("want the first job to fail the run, and the second not to start:\n%s", &l.out)
	}
}

func TestSkippingEverythingFails(t *testing.T) {
	l := newLab(t)
	l.noCluster = errors.New("this is user 1000")
	l.expect(t, false, "every step was skipped", step{calls: []call{l.tests("Journey", true)}})
}

// Each of the two tests waits for the other one, so they pass only side by side.
func TestLanes(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.write(t, "lanes_test.go", `package m

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestMeets(t *testing.T) {
	if err := os.Mkdir(os.Getenv("E2E_CLUSTER")+".cluster", 0o700); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if found, _ := filepath.Glob("*.cluster"); len(found) == 2 {
			return
		}
	}
	t.Error("no other call runs")
}
`)
	meets := l.tests("Meets", true)
	meets.beside, l.lanes = true, 2
	summary := l.expect(t, true, "both: pass TestMeets", step{name: "both", calls: []call{meets, meets}})
	if strings.Count(summary, "step both took ") != 1 {
		t.Errorf("want the time of the step once:\n%s", summary)
	}
}

func TestLongJourneysStartFirst(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	beside := l.tests("Journey", true)
	beside.beside = true
	l.expect(t, true, "pass TestJourney",
		step{name: "short", suite: always, calls: []call{beside}},
		step{name: "long", suite: all, calls: []call{beside}},
		step{name: "alone", suite: all, calls: []call{alone(beside)}},
	)
	var order []string
	for line := range strings.Lines(l.out.String()) {
		if name, _, passed := strings.Cut(line, ": pass TestJourney"); passed {
			order = append(order, strings.TrimSpace(name))
		}
	}
	if want := []string{"alone", "long", "short"}; !slices.Equal(order, want) {
		t.Errorf("the steps ran in the order %q, want %q", order, want)
	}
}

func TestStepsGoOnAfterAFailure(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	summary := l.expect(t, false, "=== TestBroken/part\n", step{calls: []call{l.tests("Broken", false)}}, step{calls: []call{l.tests("Sound", false)}})
	if !strings.HasPrefix(summary, "\nok  \texample.com/m") || !strings.Contains(summary, "\n\nFAIL\texample.com/m") {
		t.Errorf("want the failure last:\n%s", summary)
	}
}

func TestCIEndsAfterItsFirstStepFails(t *testing.T) {
	t.Parallel()
	for first, passes := range map[string]bool{"Sound": true, "Broken": false} {
		l := newLab(t)
		passed := l.runIfFirstPasses([]step{
			{name: "unit", calls: []call{l.tests(first, false)}}, {name: "cluster", calls: []call{l.tests("Journey", true)}},
		})
		l.results.write()
		if passed != passes || l.ran("TestJourney") != passes || strings.Contains(l.out.String(), "step unit has failed") == passes {
			t.Errorf("after Test%s: passed %t, and the journey ran: %t\n%s", first, passed, l.ran("TestJourney"), l.out.String())
		}
	}
}

func TestWhatCannotBeBuiltFails(t *testing.T) {
	t.Parallel()
	broken := func() error { return errors.New("no network") }
	l := newLab(t)
	l.buildCluster, l.buildServers = func(string) error { return broken() }, broken
	l.expect(t, false, "FAIL\ta: no network\nFAIL\tb: no network\n", step{name: "a", calls: []call{l.tests("Journey", true)}}, step{name: "b", calls: []call{{servers: true}}})

	l = newLab(t)
	l.write(t, "bad_test.go", "package m\n\nvar _ = nothing\n")
	l.expect(t, false, "undefined: nothing", step{calls: []call{l.tests("Sound", true)}})

	l = newLab(t)
	l.write(t, "go.mod", "nonsense\n")
	l.expect(t, false, "nonsense", step{calls: []call{l.tests("Sound", false)}})
}

func TestK3sIsSkippedUnlessItMayBeBuilt(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.needCluster, l.noK3s = true, errors.New("not in the cache")
	l.buildK3s = func() error { return errors.New("no compiler") }
	k3s := step{name: "k3s", calls: []call{withK3s(l.tests("Journey", true))}}
	l.expect(t, true, "not in the cache", step{name: "unit", calls: []call{l.tests("Sound", false)}}, k3s)
	if l.ran("TestJourney") {
		t.Error("the journey has run")
	}
	l.noK3s = nil
	l.expect(t, false, "no compiler", k3s)
}
