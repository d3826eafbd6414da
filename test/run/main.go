// Command run runs the project's tests. It ends with how long each package took, and with what it skipped and why.
//
//	go run ./test/run                   what make test runs
//	go run ./test/run -all              everything, as make test-all does
//	go run ./test/run -within 75m       everything that there is time for, the most valuable first
//	go run ./test/run -steps race,past  only these steps; -help lists them
//	go run ./test/run -no-cluster       only what needs no cluster
//
// If this machine can't run a cluster, the tests that need one are skipped. With CI=true, that is a failure.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

func main() {
	var o options
	flag.BoolVar(&o.all, "all", false, "run everything")
	flag.DurationVar(&o.within, "within", 0, "run everything that there is time for, the most valuable first")
	flag.StringVar(&o.steps, "steps", "", "run only the steps with these `names`, separated by commas:"+describe(steps()))
	flag.BoolVar(&o.noCluster, "no-cluster", false, "leave out the tests that need a cluster, also with CI=true")
	flag.Parse()
	plan, err := o.choose(steps())
	if err == nil && flag.NArg() > 0 {
		err = fmt.Errorf("%q is no flag; name steps with -steps", flag.Arg(0))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "run:", err)
		os.Exit(2)
	}
	ci, _ := strconv.ParseBool(os.Getenv("CI")) // anything else is no CI
	r := &runner{
		began: time.Now(), within: o.within, unsteady: unsteady(), results: results{out: os.Stdout},
		noCluster: cluster.Supported(), needCluster: ci && !o.noCluster,
		buildCluster: sync.OnceValue(buildCluster), buildServers: sync.OnceValue(buildServers),
	}
	if o.noCluster {
		r.noCluster = errors.New("left out by -no-cluster")
	}
	passed := r.run(plan)
	r.results.write()
	if !passed {
		os.Exit(1)
	}
}

// buildCluster builds Kubernetes if necessary. go test would do that too, but show nothing for ten
// minutes.
func buildCluster() error {
	cmd := exec.Command("go", "run", "./test/cluster/cmd/testcluster", "prepare", "--nodes=3")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("prepare the test cluster: %w", err)
	}
	return nil
}
