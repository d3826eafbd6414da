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
)

func names(plan []step) string {
	var list []string
	for _, s := range plan {
		list = append(list, s.name)
	}
	return strings.Join(list, " ")
}

func changes(files ...string) func() ([]string, error) {
	return func() ([]string, error) { return files, nil }
}

func TestChoose(t *testing.T) {
	steps := []step{
		{name: "a"}, {name: "b"}, {name: "c", about: "the third", suite: all, paths: []string{"pkg/c/"}},
		{name: "d", suite: all, paths: []string{"pkg/d/"}}, {name: "e", suite: release},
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
	} {
		plan, err := o.choose(steps, changes("pkg/c/c_test.go", "pkg/d/d.go", "README.md"))
		if err != nil || names(plan) != want {
			t.Errorf("%+v: %q, %v, want %s", o, names(plan), err, want)
		}
	}
	for o, want := range map[options]string{{steps: "b,x"}: `no step "x"`, {steps: "b,"}: "the third", {ci: true}: "no git"} {
		_, err := o.choose(steps, func() ([]string, error) { return nil, errors.New("no git") })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", o, err, want)
		}
	}
}

func TestWhatCIRuns(t *testing.T) {
	const everyChange = "unit race tools drills cluster"
	for file, more := range map[string]string{
		"README.md":                       "",
		"pkg/recover/plan.go":             " recover",
		"pkg/recover/plan_test.go":        "",
		"test/e2e/recover_test.go":        " recover",
		"test/cluster/k3s.go":             " k3s",
		"internal/node/host.go":           " recover tune",
		"internal/agent/daemon/daemon.go": " agent",
	} {
		if plan, err := (options{ci: true}).choose(steps(), changes(file)); err != nil || names(plan) != everyChange+more {
			t.Errorf("%s: %q, %v, want %s", file, names(plan), err, everyChange+more)
		}
	}
}

func TestOtherDistributionsRunWhereTheyFit(t *testing.T) {
	const (
		few  = "test/cluster/k3s.go test/cluster/external.go"
		many = few + " pkg/health/health.go"
	)
	for files, want := range map[string]string{
		few:  "unit race tools drills cluster k3s external",
		many: "unit race tools drills cluster health",
	} {
		if plan, err := (options{ci: true}).choose(steps(), changes(strings.Fields(files)...)); err != nil || names(plan) != want {
			t.Errorf("%s: %q, %v, want %s", files, names(plan), err, want)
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
			if !slices.Contains(c.flags, "-short") || slices.Contains(c.args, "-race-plugin") {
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
	for test, why := range unsteady() {
		if why == "" || !slices.Contains(journeys, test) {
			t.Errorf("the unsteady %s is not in test/e2e, or has no reason: %q", test, why)
		}
	}
}

func TestEveryToolTestRuns(t *testing.T) {
	var want []string
	for _, tree := range []string{"cmd", "internal", "pkg", "test"} {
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
	calls := recoverApart(call{dir: "../..", packages: []string{"./pkg/recover/..."}})
	for i, want := range []string{module + "pkg/recover/remote", "./pkg/recover"} {
		if got, err := calls[i].selected(); err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("call %d runs %q, want %s: %v", i, got, want, err)
		}
	}
}
