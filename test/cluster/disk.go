//go:build unix

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// writeLimit returns the file of a cgroup that limits writes per second to a disk, and the line for
// it. With v1 it applies only to the group's own processes, not to child groups.
func (h hierarchies) writeLimit(disk string, writes int) (file, line string) {
	switch {
	case !h.v2():
		return "blkio.throttle.write_iops_device", fmt.Sprintf("%s %d", disk, writes)
	case writes == 0:
		return "io.max", disk + " wiops=max"
	default:
		return "io.max", fmt.Sprintf("%s wiops=%d", disk, writes)
	}
}

// SlowDisk limits part's processes to a number of writes per second to the node's disk; 0 removes
// the limit. A new container starts without a limit.
func (n *Node) SlowDisk(part Part, writes int) error {
	if n.cluster.state.InMemory {
		return fmt.Errorf("slow the disk of %s of %s: the cluster keeps its data in memory", part, n.Name)
	}
	pids, err := n.processes(part)
	if err != nil {
		return err
	}
	if len(pids) == 0 {
		return fmt.Errorf("slow the disk of %s of %s: it is not running", part, n.Name)
	}
	disk, err := diskOf(n.Dir())
	if err != nil {
		return fmt.Errorf("slow the disk of %s of %s: %w", part, n.Name, err)
	}
	if err := n.cluster.hierarchies.throttle(n.Cgroup(), pids, disk, writes); err != nil {
		return fmt.Errorf("slow the disk of %s of %s: %w", part, n.Name, err)
	}
	return nil
}

// throttle limits the writes of the groups that contain the processes, within the group name.
func (h hierarchies) throttle(name string, pids []int, disk string, writes int) error {
	control, limit := h.writeLimit(disk, writes)
	found := false
	for _, dir := range h.dirs(name) {
		err := eachGroup(dir, func(group string) error {
			file := filepath.Join(group, control)
			if _, err := os.Stat(file); err != nil {
				return nil // another hierarchy, or the group is gone
			}
			held := map[int]bool{}
			if err := readPids(filepath.Join(group, "cgroup.procs"), held); err != nil {
				return err
			}
			if !slices.ContainsFunc(pids, func(pid int) bool { return held[pid] }) {
				return nil
			}
			found = true
			return os.WriteFile(file, []byte(limit), 0)
		})
		if err != nil {
			return err
		}
	}
	if !found {
		return fmt.Errorf("%w: no cgroup that can limit writes has its processes", ErrUnsupported)
	}
	return nil
}

// diskOf returns the device number of the whole disk that path is on, for example "254:0".
func diskOf(path string) (string, error) {
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil {
		return "", err
	}
	device := uint64(stat.Dev) // it has 32 bits on some systems
	number := fmt.Sprintf("%d:%d", unix.Major(device), unix.Minor(device))
	known := "/sys/dev/block/" + number
	if _, err := os.Stat(known + "/partition"); err != nil {
		return number, nil
	}
	whole, err := os.ReadFile(known + "/../dev") // the disk that has the partition
	return strings.TrimSpace(string(whole)), err
}
