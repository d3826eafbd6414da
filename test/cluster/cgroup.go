//go:build unix

package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// hierarchies are the mount points of the machine's cgroup hierarchies. With cgroup v2 there is one.
// With v1 there are many, and perhaps a unified one without controllers (runc creates groups there
// too). Each node has a group in each, named after cluster and node. Every process of the node is in
// it, which makes it the most reliable list of them.
type hierarchies []string

// cgroupRoot is where kubelet and runc look: if the unified hierarchy is mounted there, they use v2.
const cgroupRoot = "/sys/fs/cgroup"

var errNoCgroups = fmt.Errorf("%w (no cgroups are mounted on %s)", ErrUnsupported, cgroupRoot)

func (h hierarchies) v2() bool { return slices.Equal(h, hierarchies{cgroupRoot}) }

func findHierarchies(mountinfo io.Reader) (hierarchies, error) {
	var found, unified hierarchies
	scanner := bufio.NewScanner(mountinfo)
	for scanner.Scan() {
		// 36 35 98:0 /root /mount/point options… - fstype source options, proc(5)
		before, after, ok := strings.Cut(scanner.Text(), " - ")
		fields := strings.Fields(before)
		if !ok || len(fields) < 5 {
			continue
		}
		switch fsType, _, _ := strings.Cut(after, " "); fsType {
		case "cgroup":
			found = append(found, fields[4])
		case "cgroup2":
			unified = append(unified, fields[4])
		}
	}
	if err := scanner.Err(); err != nil {
		return nil, fmt.Errorf("read mounts: %w", err)
	}
	if slices.Contains(unified, cgroupRoot) {
		return hierarchies{cgroupRoot}, nil
	}
	if len(found) == 0 {
		return nil, errNoCgroups
	}
	return append(found, unified...), nil
}

func machineHierarchies() (hierarchies, error) {
	file, err := os.Open("/proc/self/mountinfo")
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	return findHierarchies(file)
}

// dirs returns the directories of a group.
func (h hierarchies) dirs(name string) []string {
	var dirs []string
	for _, root := range h {
		dirs = append(dirs, filepath.Join(root, name))
	}
	return dirs
}

// create creates a group, with a child "init" for processes outside pods.
func (h hierarchies) create(name string) error {
	if h.v2() {
		group := filepath.Join(cgroupRoot, name)
		if err := os.MkdirAll(filepath.Join(group, "init"), 0o755); err != nil {
			return fmt.Errorf("create cgroup: %w", err)
		}
		return errors.Join(passControllers(cgroupRoot), passControllers(group))
	}
	for _, root := range h {
		for _, dir := range []string{filepath.Join(root, name), filepath.Join(root, name, "init")} {
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return fmt.Errorf("create cgroup: %w", err)
			}
			if err := inheritCpuset(dir); err != nil {
				return fmt.Errorf("fill cpuset of cgroup %s: %w", dir, err)
			}
		}
	}
	return nil
}

// passControllers gives the children of a cgroup v2 group all of its controllers.
func passControllers(dir string) error {
	controllers, err := controllersOf(dir)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "cgroup.subtree_control"), []byte("+"+strings.Join(controllers, " +")), 0); err != nil {
		return fmt.Errorf("enable the controllers below cgroup %s: %w", dir, err)
	}
	return nil
}

func controllersOf(dir string) ([]string, error) {
	raw, err := os.ReadFile(filepath.Join(dir, "cgroup.controllers"))
	return strings.Fields(string(raw)), err
}

// inheritCpuset copies the parent's CPUs and memory nodes, because a new cpuset group has none and
// accepts no process. Other hierarchies have no such files.
func inheritCpuset(dir string) error {
	for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
		value, err := os.ReadFile(filepath.Join(filepath.Dir(dir), file))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, file), value, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// processes returns the PIDs in a group and its children, from every hierarchy.
func (h hierarchies) processes(name string) ([]int, error) {
	seen := map[int]bool{}
	for _, dir := range h.dirs(name) {
		err := eachGroup(dir, func(group string) error {
			return readPids(filepath.Join(group, "cgroup.procs"), seen)
		})
		if err != nil {
			return nil, fmt.Errorf("list processes of cgroup %s: %w", name, err)
		}
	}
	pids := make([]int, 0, len(seen))
	for pid := range seen {
		pids = append(pids, pid)
	}
	slices.Sort(pids)
	return pids, nil
}

// eachGroup visits a group and its children, children first. It ignores groups that disappear
// meanwhile.
func eachGroup(dir string, visit func(group string) error) error {
	entries, err := os.ReadDir(dir)
	if gone(err) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() {
			if err := eachGroup(filepath.Join(dir, e.Name()), visit); err != nil {
				return err
			}
		}
	}
	return visit(dir)
}

func readPids(file string, into map[int]bool) error {
	raw, err := os.ReadFile(file)
	if gone(err) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, field := range strings.Fields(string(raw)) {
		pid, err := strconv.Atoi(field)
		if err != nil {
			return fmt.Errorf("read %s: %w", file, err)
		}
		into[pid] = true
	}
	return nil
}

// freeze suspends or resumes all processes of a group at once.
func (h hierarchies) freeze(name string, frozen bool) error {
	control, value, ifFrozen := "freezer.state", "THAWED", "FROZEN"
	if h.v2() {
		control, value, ifFrozen = "cgroup.freeze", "0", "1"
	}
	if frozen {
		value = ifFrozen
	}
	for _, dir := range h.dirs(name) {
		file := filepath.Join(dir, control)
		if _, err := os.Stat(file); err != nil {
			continue // another hierarchy
		}
		if err := os.WriteFile(file, []byte(value), 0); err != nil {
			return fmt.Errorf("set %s to %s: %w", file, value, err)
		}
	}
	return nil
}

// remove removes a group once its processes are gone. The kernel needs a moment after the last one.
func (h hierarchies) remove(ctx context.Context, name string) error {
	for {
		var last error
		for _, dir := range h.dirs(name) {
			last = errors.Join(last, eachGroup(dir, removeGroup))
		}
		if last == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("remove cgroup %s: %w", name, errors.Join(ctx.Err(), last))
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func removeGroup(dir string) error {
	if err := os.Remove(dir); err != nil && !gone(err) {
		return err
	}
	return nil
}
