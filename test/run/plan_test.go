package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func names(plan []step) string {
	var list []string
	for _, s := range plan {
		list = append(list, s.name)
	}
	return strings.Join(list, " ")
}

// source is the project's own.
var source = os.DirFS("../..")

func changes(files ...string) func() (change, error) {
	return func() (change, error) { return change{files: files}, nil }
}

func TestChoose(t *testing.T) {
	steps := []step{
		{name: "a"}, {name: "b"}, {name: "c", about: "the third", suite: all, paths: []string{"pkg/c/"}},
		{name: "d", suite: all, paths: []string{"pkg/d/"}}, {name: "e", suite: release},
	}
	for i := range steps {
		steps[i].calls = []call{{}}
	}
	for o, want := range map[options]string{
		{}:                         "a",
		{noCluster: true}:          "a",
		{ci: true}:                 "a b d",
		{all: true}:                "a b c d",
		{release: true}:            "e",
		{all: true, release: true}: "a b c d e",
		{steps: "e,b"}:             "b e",
		{steps: "b", all: true}:    "b",
		{steps: "c", ci: true}:     "c",
	} {
		plan, err := o.choose(steps, source, changes("pkg/c/c_test.go", "pkg/d/d.go", "README.md"))
		if err != nil || names(plan) != want {
			t.Errorf("%+v: %q, %v, want %s", o, names(plan), err, want)
		}
	}
	for o, want := range map[options]string{{steps: "b,x"}: `no step "x"`, {steps: "b,"}: "the third", {ci: true}: "no git"} {
		_, err := o.choose(steps, source, func() (change, error) { return change{}, errors.New("no git") })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", o, err, want)
		}
	}
}

func ciPlan(t *testing.T, c change) []step {
	t.Helper()
	plan, err := options{ci: true}.choose(steps(), source, func() (change, error) { return c, nil })
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func TestWhatCIRuns(t *testing.T) {
	const plain, raced = "unit tools drills cluster", "unit race tools drills cluster"
	for files, want := range map[string]string{
		"README.md":                                plain,
		"pkg/recover/plan.go":                      raced + " recover",
		"pkg/recover/plan_test.go":                 raced,
		"test/e2e/recover_test.go":                 plain + " recover",
		"test/cluster/k3s.go":                      plain + " k3s",
		"pkg/node/host.go":                         raced + " tune recover",
		"pkg/agent/daemon/daemon.go":               raced + " agent",
		"pkg/health/rules_down.go":                 raced + " maintain health",
		"pkg/etcd/verdict.go":                      raced + " maintain health",
		"pkg/distro/rows.go":                       plain + " k3s external health",
		"test/cluster/k3s.go pkg/health/health.go": raced + " k3s health",
		"test/older/etcd_test.go":                  plain,
	} {
		if got := names(ciPlan(t, change{files: strings.Fields(files)})); got != want {
			t.Errorf("%s: %q, want %q", files, got, want)
		}
	}
}

func TestCIRunsOneJourneyOfEachFeature(t *testing.T) {
	needs.Time(t, "it reads all journeys many times")
	plan, features := ciPlan(t, change{everything: true}), featureSteps()
	if want := "unit race tools drills cluster " + names(features); names(plan) != want {
		t.Fatalf("%q, want %q", names(plan), want)
	}
	for i, s := range plan[len(plan)-len(features):] {
		journey, _, _ := strings.Cut(flagValue(s.calls[0], "-run="), "/")
		name := strings.TrimSuffix(strings.TrimPrefix(journey, "^Test("), ")$")
		inCore := regexp.MustCompile(flagValue(features[i].calls[0], "-run=")).MatchString("Test" + name)
		if len(s.calls) != 1 || strings.Contains(name, "|") || !inCore {
			t.Errorf("step %s has %d calls, and the first runs %s; want one journey of its own", s.name, len(s.calls), name)
		}
	}
}

func TestWhatTheRaceDetectorWatches(t *testing.T) {
	tree := fstest.MapFS{"cmd/main.go": {Data: []byte("package main")}}
	for file, code := range map[string]string{
		"pkg/pure/a.go":          "// go sync chan\nfunc f() {}",
		"pkg/pure/a_test.go":     "func f() { go f() }",
		"pkg/pure/testdata/a.go": "not Go",
		"pkg/pure/starts/a.go":   "func f() { go f() }",
		"pkg/pure/starts/b.go":   "var c chan int",
		"pkg/recover/a.go":       `import "sync/atomic"`,
		"pkg/locks/a.go":         `import "sync"`,
		"pkg/group/a.go":         `import "golang.org/x/sync/errgroup"`,
		"pkg/maps/a.go":          `import "` + module + `pkg/parallel"`,
		"pkg/timer/a.go":         "var t = time.AfterFunc(0, f)",
	} {
		tree[file] = &fstest.MapFile{Data: []byte("package p\n" + code)}
	}
	for files, want := range map[string]string{
		"pkg/pure/a.go pkg/pure/a_test.go pkg/locks/README.md pkg/gone/a.go": "",
		"pkg/pure/starts/b_test.go pkg/locks/deleted.go":                     "[./pkg/locks ./pkg/pure/starts]",
		"pkg/recover/a.go": "[./pkg/recover]",
		"":                 "[./pkg/recover][./pkg/group ./pkg/locks ./pkg/maps ./pkg/pure/starts ./pkg/timer]",
	} {
		calls, err := racesOf(tree, change{files: strings.Fields(files), everything: files == ""})
		got := ""
		for _, c := range calls {
			got += "[" + strings.Join(c.packages, " ") + "]"
		}
		if err != nil || got != want {
			t.Errorf("%q: %s, %v, want %s", files, got, err, want)
		}
	}
}

// A path that is left behind by a rename would select nothing.
func TestPathsExist(t *testing.T) {
	for _, s := range steps() {
		for _, path := range s.paths {
			if found, err := filepath.Glob("../../" + path + "*"); err != nil || len(found) == 0 {
				t.Errorf("step %s: no file begins with %s: %v", s.name, path, err)
			}
		}
	}
}

// Every test with the tag e2e builds Kubernetes or starts a cluster.
func TestStepsSayWhatNeedsACluster(t *testing.T) {
	for _, s := range steps() {
		for _, c := range s.calls {
			if slices.Contains(c.flags, "-tags=e2e") && !c.cluster {
				t.Errorf("step %s, %q doesn't say that it needs a cluster", s.name, c.packages)
			}
		}
	}
}

// testsIn returns the names of the tests in the files that match a pattern.
func testsIn(t *testing.T, pattern string) (tests []string) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	declaration := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range declaration.FindAllSubmatch(content, -1) {
			tests = append(tests, string(match[1]))
		}
	}
	return tests
}

// flagValue returns the value of a call's flag, such as "-run=".
func flagValue(c call, name string) string {
	for _, flag := range c.flags {
		if value, ok := strings.CutPrefix(flag, name); ok {
			return value
		}
	}
	return ""
}

func TestEveryJourneyRunsOnce(t *testing.T) {
	journeys, runs := testsIn(t, "../e2e/*_test.go"), map[string][]string{}
	for _, s := range journeySteps() {
		for _, c := range s.calls {
			run, skip := flagValue(c, "-run="), flagValue(c, "-skip=")
			for name := range strings.SplitSeq(strings.TrimSuffix(strings.TrimPrefix(run, "^Test("), ")$"), "|") {
				if name != ".*" && !slices.Contains(journeys, "Test"+name) {
					t.Errorf("step %s: test/e2e has no Test%s", s.name, name)
				}
			}
			if !slices.Contains(c.flags, "-short") || slices.Contains(c.args, "-race-plugin") || c.version != "" {
				continue // repeats journeys on purpose
			}
			for _, test := range journeys {
				if regexp.MustCompile(run).MatchString(test) && (skip == "" || !regexp.MustCompile(skip).MatchString(test)) {
					runs[test] = append(runs[test], s.name)
				}
			}
		}
	}
	for _, test := range journeys {
		if len(runs[test]) != 1 {
			t.Errorf("%s runs in the steps %q, want one", test, runs[test])
		}
	}
}

func TestEveryToolTestRuns(t *testing.T) {
	needs.Time(t, "it reads all tests of the module")
	var want []string
	for _, tree := range []string{"cmd", "pkg", "test"} {
		err := fs.WalkDir(os.DirFS("../.."), tree, func(dir string, entry fs.DirEntry, err error) error {
			isTool := func(test string) bool { return strings.HasPrefix(test, "TestTool") }
			if err == nil && entry.IsDir() && slices.ContainsFunc(testsIn(t, "../../"+dir+"/*_test.go"), isTool) {
				want = append(want, "./"+dir)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if slices.Sort(want); !slices.Equal(toolPackages(), want) {
		t.Errorf("toolPackages are %q, and tests named TestTool… are in %q", toolPackages(), want)
	}
}

func TestRecoverRunsApart(t *testing.T) {
	needs.Time(t, "it runs go list")
	calls := recoverApart(call{dir: "../..", packages: []string{"./pkg/recover", "./pkg/recover/rebuild"}})
	for i, want := range []string{module + "pkg/recover/rebuild", "./pkg/recover"} {
		if got, err := calls[i].selected(); err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("call %d runs %q, want %s: %v", i, got, want, err)
		}
	}
}
