// Command run runs the project's tests. It ends with how long each package took, and with what it skipped and why.
//
//	go run ./test/run                      what make test runs
//	go run ./test/run -ci                  what CI runs for the changed files
//	go run ./test/run -all                 what make test-all runs
//	go run ./test/run -release             what make test-all leaves out
//	go run ./test/run -steps race,recover  only these steps; -help lists them
//	go run ./test/run -ci -steps tune      only these steps, as CI runs them
//
// If this machine can't run a cluster, the tests that need one are skipped. With CI=true, that is a failure.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// ciKubernetes is the newest release of Kubernetes that needs no compiling, for which a bare machine has no time in CI.
const ciKubernetes = "1.34"

// raceCutoff is the time after which CI starts the race detector no more. On two slow cores, a change to every feature would
// otherwise take a bare machine past CI's limit.
const raceCutoff = 45 * time.Minute

func main() {
	var o options
	flag.BoolVar(&o.ci, "ci", false, "run what every change must pass, and the steps that the changed files select; $CI_BASE names a commit that passed")
	flag.BoolVar(&o.all, "all", false, "run the steps of make test-all")
	flag.BoolVar(&o.release, "release", false, "run the steps that make test-all leaves out")
	flag.IntVar(&o.lanes, "lanes", min(runtime.NumCPU(), 4), "how many clusters may run side by side")
	flag.StringVar(&o.steps, "steps", "", "run only the steps with these `names`, separated by commas:"+describe(steps()))
	flag.BoolVar(&o.noCluster, "no-cluster", false, "leave out the tests that need a cluster, also with CI=true")
	flag.Parse()
	passed, err := o.test()
	if err != nil {
		fmt.Fprintln(os.Stderr, "run:", err)
		os.Exit(2)
	}
	if !passed {
		os.Exit(1)
	}
}

// test runs the steps that the flags ask for, and reports whether they have passed.
func (o options) test() (bool, error) {
	if flag.NArg() > 0 {
		return false, fmt.Errorf("%q is no flag; name steps with -steps", flag.Arg(0))
	}
	ci, _ := strconv.ParseBool(os.Getenv("CI")) // anything else is no CI
	r := &runner{
		lanes: o.lanes, results: results{out: os.Stdout},
		noCluster: cluster.Supported(), needCluster: ci && !o.noCluster,
		buildCluster: clusterBuilder(), buildServers: sync.OnceValue(buildServers), buildK3s: buildK3s,
	}
	if o.noCluster {
		r.noCluster = errors.New("left out by -no-cluster")
	}
	checkout := repository{dir: "."}
	if o.ci {
		cache, err := binaries.CacheDir()
		if err != nil {
			return false, err
		}
		checkout.passed = filepath.Join(cache, "passed")
	}
	plan, err := o.choose(steps(), os.DirFS("."), func() (change, error) { return checkout.change(os.Getenv("CI_BASE"), os.Stdout) })
	if err != nil {
		return false, err
	}
	r.results.print("running:" + describe(plan) + "\n")
	defer r.results.write()
	if !o.ci {
		return r.run(plan), nil
	}
	if err := os.Setenv(binaries.ReleaseEnv, cmp.Or(os.Getenv(binaries.ReleaseEnv), ciKubernetes)); err != nil {
		return false, err
	}
	if !k3sIsBuilt() {
		r.noK3s = errors.New("k3s is not in the cache, and CI has no time to build it; make test-all STEPS=k3s does")
	}
	if o.steps != "" {
		return r.run(plan), nil
	}
	began := time.Now()
	r.isLate = func() bool { return time.Since(began) > raceCutoff }
	if r.noCluster != nil { // such a run doesn't show that the commit is good
		return r.runIfFirstPasses(plan), nil
	}
	return checkout.record(func() bool { return r.runIfFirstPasses(plan) })
}

// clusterBuilder returns a func that builds what the clusters of a version start from, once. go test would do that too,
// but show nothing for minutes.
func clusterBuilder() func(version string) error {
	built := map[string]error{}
	return func(version string) error {
		if err, done := built[version]; done {
			return err
		}
		cmd := exec.Command("go", "run", "./test/cluster/cmd/testcluster", "prepare", "--nodes=3", "--version="+version)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		err := cmd.Run()
		if err != nil {
			err = fmt.Errorf("prepare the test cluster: %w", err)
		}
		built[version] = err
		return err
	}
}
