package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// runner runs steps. No test gets a second try.
type runner struct {
	lanes       int   // how many calls may run side by side, each with a cluster of its own
	noCluster   error // why no cluster is started; nil if one is
	needCluster bool  // a skipped cluster is a failure
	noK3s       error // why k3s is not built; nil if it is
	// isLate reports whether the run has no time left for the race detector. If it is nil, there is no limit.
	isLate func() bool

	buildCluster           func(version string) error
	buildServers, buildK3s func() error

	results results
}

// job is a call of a step.
type job struct {
	step string
	call
}

// errTests means that go test has failed, and has said why.
var errTests = errors.New("tests have failed")

// run runs all calls of the steps, even after a failure, and reports whether all have passed. Those that can't run beside
// others come first and take turns, because a cluster that shares few cores with the compiler misses its time limits.
func (r *runner) run(plan []step) bool {
	var alone, beside, short, races []job
	for _, s := range plan {
		for _, c := range s.calls {
			switch {
			case c.cluster && r.noCluster != nil:
				r.results.skip(r.noCluster.Error(), fmt.Sprintf("the tests on a cluster (step %s)", s.name))
				if r.needCluster {
					r.results.fail(s.name, errors.New("CI=true, but the cluster was skipped; run as root on Linux, or pass -no-cluster"))
				}
			case c.k3s && r.noK3s != nil:
				r.results.skip(r.noK3s.Error(), "step "+s.name)
			case c.raceDetector() && r.isLate != nil:
				races = append(races, job{s.name, c})
			case c.beside && s.suite == always:
				short = append(short, job{s.name, c})
			case c.beside:
				beside = append(beside, job{s.name, c})
			default:
				alone = append(alone, job{s.name, c})
			}
		}
	}
	beside = append(beside, short...) // a long step that starts last would leave the other lanes empty
	if len(alone)+len(beside)+len(races) == 0 {
		r.results.fail("run", errors.New("every step was skipped"))
	}
	r.inLanes(1, alone)
	r.inLanes(max(r.lanes, 1), beside)
	r.runUntilLate(races)
	return r.results.passed()
}

// runUntilLate runs one job after the other, and names the packages for which no time was left.
func (r *runner) runUntilLate(jobs []job) {
	for _, j := range jobs {
		if r.isLate() {
			r.results.skip("CI has no time left for the race detector; run make test-all STEPS="+j.step, strings.Join(j.packages, " "))
			continue
		}
		r.inLanes(1, []job{j})
	}
}

// runIfFirstPasses runs the first step, and the others only if it has passed: what minutes can tell doesn't take an hour.
func (r *runner) runIfFirstPasses(plan []step) bool {
	if r.run(plan[:1]) {
		return len(plan) == 1 || r.run(plan[1:])
	}
	for _, s := range plan[1:] {
		r.results.skip("step "+plan[0].name+" has failed", "step "+s.name)
	}
	return false
}

// inLanes starts the jobs in their order, each as soon as a lane is free.
func (r *runner) inLanes(lanes int, jobs []job) {
	queue := make(chan job, len(jobs))
	for _, j := range jobs {
		if err := r.build(j.call); err != nil {
			r.results.fail(j.step, err)
			continue
		}
		queue <- j
	}
	close(queue)
	var running sync.WaitGroup
	for lane := range lanes {
		running.Go(func() {
			for j := range queue {
				began := time.Now()
				if err := r.goTest(j, lane); err != nil && !errors.Is(err, errTests) {
					r.results.fail(j.step, err)
				}
				r.results.timed(j.step, began, time.Now())
			}
		})
	}
	running.Wait()
}

// build builds the programs that a call needs, if they are not in the cache.
func (r *runner) build(c call) error {
	if c.cluster {
		if err := r.buildCluster(c.version); err != nil {
			return err
		}
	}
	if c.k3s {
		if err := r.buildK3s(); err != nil {
			return err
		}
	}
	if c.servers {
		return r.buildServers()
	}
	return nil
}

// goTest runs go test.
func (r *runner) goTest(c job, lane int) error {
	args := []string{"go", "test", "-json", "-timeout=75m", "-vet=off"} // make vet checks more
	if !c.cached {
		args = append(args, "-count=1")
	}
	out := r.results.output(c.step, c.cluster)
	packages, err := c.selected()
	if err != nil {
		return err
	}
	args = slices.Concat(args, c.flags, packages, c.args)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.dir, out, out
	cmd.Env = append(cmd.Environ(), fmt.Sprintf("E2E_CLUSTER=%s%d", cmp.Or(os.Getenv("E2E_CLUSTER"), "e2e"), lane))
	if c.version != "" {
		cmd.Env = append(cmd.Env, binaries.ReleaseEnv+"="+c.version)
	}
	if c.raceDetector() {
		cmd.Env = append(cmd.Env, "CGO_ENABLED=1")
	}
	err = cmd.Run()
	out.end()
	switch {
	case err == nil:
		return nil
	case slices.ContainsFunc(out.lines, func(l *line) bool { return l.failed }):
		return errTests
	}
	return fmt.Errorf("%s: %w", strings.Join(args, " "), err)
}

// selected returns the packages of a call, without the one that it leaves out.
func (c call) selected() ([]string, error) {
	if c.except == "" {
		return c.packages, nil
	}
	list := exec.Command("go", append([]string{"list", "-e", "-find"}, c.packages...)...)
	list.Dir, list.Stderr = c.dir, os.Stderr
	names, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages %s: %w", strings.Join(c.packages, " "), err)
	}
	return slices.DeleteFunc(strings.Fields(string(names)), func(name string) bool { return name == module+c.except }), nil
}
