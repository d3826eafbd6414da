package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// step is a group of go test calls.
type step struct {
	name  string // for -steps
	about string
	// price is the duration of the step on 2 cores, if nothing is built yet. A step without one runs however late it is.
	price time.Duration
	calls []call
}

// call is one call of go test.
type call struct {
	dir      string // folder of its module; empty for the project's own
	flags    []string
	packages []string
	cluster  bool // it needs the test cluster, or Kubernetes' programs
	servers  bool // it needs the programs of buildServers
	cached   bool // use go test's cache: skip the tests if nothing that they use has changed
}

// raceDetector reports whether the tests themselves run with the race detector.
func (c call) raceDetector() bool { return slices.Contains(c.flags, "-race") }

// cgo reports whether the call builds anything with the race detector. Journeys build the plugin with it, unless they
// are short.
func (c call) cgo() bool {
	return c.raceDetector() || slices.Contains(c.packages, "./test/e2e") && !slices.Contains(c.flags, "-short")
}

// options are the flags.
type options struct {
	all       bool
	within    time.Duration
	steps     string
	noCluster bool
}

// choose returns the steps that the flags ask for, in their usual order. By default that is the first one.
func (o options) choose(all []step) ([]step, error) {
	switch {
	case o.within < 0:
		return nil, fmt.Errorf("-within %s is negative; give a time such as 75m", o.within)
	case o.steps == "" && (o.all || o.within > 0):
		return all, nil
	case o.steps == "":
		return all[:1], nil
	}
	names := strings.Split(o.steps, ",")
	for _, name := range names {
		if !slices.ContainsFunc(all, func(s step) bool { return s.name == name }) {
			return nil, fmt.Errorf("there is no step %q; choose from:%s", name, describe(all))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(s step) bool { return !slices.Contains(names, s.name) }), nil
}

// describe lists steps, each on a new line.
func describe(all []step) string {
	var list strings.Builder
	for _, s := range all {
		fmt.Fprintf(&list, "\n  %-12s %s", s.name, s.about)
	}
	return list.String()
}
