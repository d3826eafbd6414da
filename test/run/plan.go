package main

import (
	"fmt"
	"slices"
	"strings"
)

// suite is a set of steps that one make target runs.
type suite int

const (
	// always are the steps that CI runs for every change. make test-all runs them too.
	always suite = iota
	// all are the further steps of make test-all.
	all
	// distributions are the steps of make test-all on other clusters than kubeadm's. CI selects them only where they fit.
	distributions
	// release are the steps that make test-all leaves out, and make test-release runs.
	release
)

// step is a group of go test calls.
type step struct {
	name  string // for -steps
	about string
	suite suite
	// paths are beginnings of file names. CI runs the step if such a file has changed.
	paths []string
	calls []call
}

// call is one call of go test.
type call struct {
	dir      string // folder of its module; empty for the project's own
	flags    []string
	packages []string
	except   string   // a package that is left out, by its path in the module
	args     []string // flags of the tests themselves
	cluster  bool     // it needs the test cluster, or Kubernetes' programs
	servers  bool     // it needs the programs of buildServers
	k3s      bool     // it needs k3s, for whose build CI has no time
	cached   bool     // use go test's cache: skip the tests if nothing that they use has changed
	// beside lets the call run at the same time as other such calls. It waits more than it computes, and measures no time.
	beside bool
}

// raceDetector reports whether the tests themselves run with the race detector.
func (c call) raceDetector() bool { return slices.Contains(c.flags, "-race") }

// options are the flags.
type options struct {
	ci, all, release bool
	steps            string
	noCluster        bool
}

// choose returns the steps that the flags ask for, in their usual order. By default that is the first one. changed
// lists the files that have changed.
func (o options) choose(steps []step, changed func() ([]string, error)) ([]step, error) {
	only := func(wanted func(step) bool) []step {
		return slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return !wanted(s) })
	}
	switch {
	case o.steps != "":
		names := strings.Split(o.steps, ",")
		for _, name := range names {
			if !slices.ContainsFunc(steps, func(s step) bool { return s.name == name }) {
				return nil, fmt.Errorf("there is no step %q; choose from:%s", name, describe(steps))
			}
		}
		return only(func(s step) bool { return slices.Contains(names, s.name) }), nil
	case o.all || o.release:
		return only(func(s step) bool { return o.all && s.suite != release || o.release && s.suite == release }), nil
	case o.ci:
		files, err := changed()
		if err != nil {
			return nil, err
		}
		return fitting(only(func(s step) bool { return s.suite == always || slices.ContainsFunc(files, s.selectedBy) })), nil
	}
	return steps[:1], nil
}

// fitting leaves out the steps of other distributions if the change selects a feature too. CI has no time for both.
func fitting(plan []step) []step {
	kubeadm := slices.DeleteFunc(slices.Clone(plan), func(s step) bool { return s.suite == distributions })
	if slices.ContainsFunc(kubeadm, func(s step) bool { return s.suite != always }) {
		return kubeadm
	}
	return plan
}

// selectedBy reports whether a change of this file makes CI run the step. A test file selects only a step that runs it.
func (s step) selectedBy(file string) bool {
	if strings.HasSuffix(file, "_test.go") && !strings.HasPrefix(file, "test/") {
		return false
	}
	return slices.ContainsFunc(s.paths, func(path string) bool { return strings.HasPrefix(file, path) })
}

// describe lists steps, each on a new line.
func describe(steps []step) string {
	var list strings.Builder
	for _, s := range steps {
		fmt.Fprintf(&list, "\n  %-14s %s", s.name, s.about)
	}
	return list.String()
}
