package main

import (
	"fmt"
	"io/fs"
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
	// inCI returns the calls that CI makes in place of those. If it is nil, CI makes the same.
	inCI func(source fs.FS, c change) ([]call, error)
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
	version  string   // of Kubernetes, if it is not the one that the whole run has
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
	lanes            int
	noCluster        bool
}

// choose returns the steps that the flags ask for, in their usual order. By default that is the first one. changed
// returns what has changed in source.
func (o options) choose(steps []step, source fs.FS, changed func() (change, error)) ([]step, error) {
	only := func(wanted func(step) bool) []step {
		return slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return !wanted(s) })
	}
	names := strings.Split(o.steps, ",")
	named := func(s step) bool { return slices.Contains(names, s.name) }
	for _, name := range names {
		if o.steps != "" && !slices.ContainsFunc(steps, func(s step) bool { return s.name == name }) {
			return nil, fmt.Errorf("there is no step %q; choose from:%s", name, describe(steps))
		}
	}
	switch {
	case o.ci:
		c, err := changed()
		if err != nil {
			return nil, err
		}
		if o.steps != "" {
			return shorten(only(named), source, c)
		}
		return shorten(only(c.selects), source, c)
	case o.steps != "":
		return only(named), nil
	case o.all || o.release:
		return only(func(s step) bool { return o.all && s.suite != release || o.release && s.suite == release }), nil
	}
	return steps[:1], nil
}

// selects reports whether CI runs a step for the change.
func (c change) selects(s step) bool {
	return s.suite == always || c.everything && len(s.paths) > 0 || slices.ContainsFunc(c.files, s.selectedBy)
}

// shorten gives the steps their calls for CI, and leaves out those that have none for the change.
func shorten(plan []step, source fs.FS, c change) ([]step, error) {
	for i, s := range plan {
		if s.inCI == nil {
			continue
		}
		calls, err := s.inCI(source, c)
		if err != nil {
			return nil, fmt.Errorf("plan the step %s: %w", s.name, err)
		}
		plan[i].calls = calls
	}
	return slices.DeleteFunc(plan, func(s step) bool { return len(s.calls) == 0 }), nil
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
		fmt.Fprintf(&list, "\n  %-16s %s", s.name, s.about)
	}
	return list.String()
}
