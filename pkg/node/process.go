package node

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// processes returns the IDs of this machine's processes whose command line matches.
func processes(matches func(argv []string) bool) (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
	for _, file := range files {
		line, _ := os.ReadFile(file) // the process may have exited
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if len(line) > 0 && pid > 0 && matches(strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// running reports whether a process exists, and has not exited.
func running(pid int) bool {
	line, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cmdline") // there is none for 0
	return len(line) > 0
}

func kill(pids []int) {
	for _, pid := range pids {
		if p, err := os.FindProcess(pid); err == nil {
			_ = p.Kill() // it may have exited
		}
	}
}
