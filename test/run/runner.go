package main

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// runner runs steps, and decides what is skipped and what is repeated.
type runner struct {
	began       time.Time
	within      time.Duration     // 0 means no limit
	noCluster   error             // why no cluster is started; nil if one is
	needCluster bool              // a skipped cluster is a failure
	unsteady    map[string]string // the tests that may be repeated, and why

	buildCluster, buildServers func() error

	results results
}

// errTests means that go test has failed, and has said why.
var errTests = errors.New("tests have failed")

// run runs the steps one after the other, even after a failure, and reports whether all have
// passed.
func (r *runner) run(plan []step) bool {
	passed, ran := true, false
	for _, s := range plan {
		calls := s.calls
		if r.noCluster != nil && slices.ContainsFunc(calls, needsCluster) {
			calls = slices.DeleteFunc(slices.Clone(calls), needsCluster)
			r.results.skip(r.noCluster.Error(), fmt.Sprintf("the tests on a cluster (step %s)", s.name))
			if r.needCluster {
				r.results.fail(s.name, errors.New("CI=true, but the cluster was skipped; run as root on Linux, or pass -no-cluster"))
				passed = false
			}
		}
		if len(calls) == 0 {
			continue
		}
		if s.price > 0 && r.within > 0 && time.Since(r.began)+s.price > r.within {
			r.results.skip("no time was left", fmt.Sprintf("%s (step %s, about %s)", s.about, s.name, s.price))
			continue
		}
		passed, ran = r.step(s.name, calls) && passed, true
	}
	if !ran {
		r.results.fail("run", errors.New("every step was skipped"))
	}
	return passed && ran
}

func needsCluster(c call) bool { return c.cluster }

// step runs the calls of a step, even after a failure, and reports whether all have passed. They take turns, because a
// cluster that shares few cores with the compiler misses its time limits.
func (r *runner) step(name string, calls []call) bool {
	if slices.ContainsFunc(calls, needsCluster) {
		if err := r.buildCluster(); err != nil {
			r.results.fail(name, err)
			return false
		}
	}
	passed := true
	for _, c := range calls {
		err := r.call(c)
		if err != nil && !errors.Is(err, errTests) {
			r.results.fail(name, err)
		}
		passed = passed && err == nil
	}
	return passed
}

// call runs go test, and repeats the tests that may be repeated.
func (r *runner) call(c call) error {
	if c.servers {
		if err := r.buildServers(); err != nil {
			return err
		}
	}
	first, err := r.goTest(c)
	if err == nil || !r.mayRepeat(c, first) {
		return err
	}
	c.flags = append(slices.Clone(c.flags), "-run=^("+strings.Join(first.failed, "|")+")$") // the last -run counts
	if _, err = r.goTest(c); err == nil {
		first.passedAgain(r.unsteady)
	}
	return err
}

// mayRepeat reports whether the failed tests of a call get a second try. A data race never gets one, because it rarely
// shows twice. Neither does a package that ended early, because the rest of its tests has not run.
func (r *runner) mayRepeat(c call, first *output) bool {
	if !c.cluster || c.raceDetector() || first.raced || first.aborted || len(first.failed) == 0 {
		return false
	}
	return !slices.ContainsFunc(first.failed, func(test string) bool { return r.unsteady[test] == "" })
}

// goTest runs go test, and returns its output.
func (r *runner) goTest(c call) (*output, error) {
	args := []string{"go", "test", "-json", "-timeout=75m"}
	if !c.cached {
		args = append(args, "-count=1")
	}
	args = slices.Concat(args, c.flags, c.packages)
	out := r.results.output()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.dir, out, out
	if c.cgo() {
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1")
	}
	err := cmd.Run()
	out.end()
	switch {
	case err == nil:
		return out, nil
	case slices.ContainsFunc(out.lines, func(l *line) bool { return l.failed }):
		return out, errTests
	}
	return out, fmt.Errorf("%s: %w", strings.Join(args, " "), err)
}
