//go:build e2e

package versions

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// controller has the names of the memory controller's files in one version of cgroups.
type controller struct {
	own                 *regexp.Regexp // finds the controller in /proc/self/cgroup, and the parent for a new group
	mount               string
	limit, swap, events string
	swapWithMemory      bool // the swap file limits memory and swap together
}

var controllers = []controller{
	{
		own: regexp.MustCompile(`(?m)^\d+:memory:(.*)$`), mount: "/sys/fs/cgroup/memory",
		limit: "memory.limit_in_bytes", swap: "memory.memsw.limit_in_bytes", events: "memory.oom_control", swapWithMemory: true,
	},
	// With version 2, only the root passes on its controllers while it has processes.
	{own: regexp.MustCompile(`(?m)^0::(/)`), mount: "/sys/fs/cgroup", limit: "memory.max", swap: "memory.swap.max", events: "memory.events"},
}

// cgroup is a memory cgroup that the test has made.
type cgroup struct {
	controller
	dir string
}

// newCgroup makes a cgroup, and removes it when the test ends. Without one, the test is skipped, or fails in CI.
func newCgroup(t *testing.T) cgroup {
	t.Helper()
	g, err := makeCgroup()
	if g.dir != "" {
		t.Cleanup(func() { must(t, os.Remove(g.dir)) })
	}
	if err != nil && os.Getenv("CI") == "true" {
		t.Fatalf("CI=true, but there is no memory limit: %v", err)
	}
	if err != nil {
		t.Skipf("needs root and a memory cgroup: %v", err)
	}
	return g
}

func makeCgroup() (g cgroup, err error) {
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return g, err
	}
	for _, g.controller = range controllers {
		own := g.own.FindSubmatch(groups)
		if own == nil {
			continue
		}
		g.dir, err = os.MkdirTemp(filepath.Join(g.mount, string(own[1])), "kubectl-etcd-")
		if err != nil {
			return g, err
		}
		if _, err := os.Stat(g.file(g.limit)); err != nil {
			return g, fmt.Errorf("the root cgroup doesn't pass on the memory controller: %w", err)
		}
		return g, nil
	}
	return g, errors.New("the kernel has no memory controller")
}

func (g cgroup) file(name string) string { return filepath.Join(g.dir, name) }

// enclose returns a command line that runs another in the cgroup, with the same process ID.
func (g cgroup) enclose(line ...string) []string {
	return append([]string{"/bin/sh", "-c", `echo $$ >"$0" && exec "$@"`, g.file("cgroup.procs")}, line...)
}

// setLimit limits the memory, and allows no swap.
func (g cgroup) setLimit(t *testing.T, bytes int64) {
	t.Helper()
	limit, swap := strconv.FormatInt(bytes, 10), "0"
	if g.swapWithMemory {
		swap = limit
	}
	must(t, os.WriteFile(g.file(g.limit), []byte(limit), 0))
	if _, err := os.Stat(g.file(g.swap)); !errors.Is(err, fs.ErrNotExist) { // the kernel may not count swap
		must(t, os.WriteFile(g.file(g.swap), []byte(swap), 0))
	}
}

// hasKilled reports whether the kernel has killed a process of the cgroup for its memory.
func (g cgroup) hasKilled(t *testing.T) bool {
	t.Helper()
	events, err := os.ReadFile(g.file(g.events))
	must(t, err)
	_, count, found := strings.Cut(string(events), "\noom_kill ")
	if !found {
		t.Fatalf("%s counts no kills: %s", g.events, events)
	}
	return !strings.HasPrefix(count, "0")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
