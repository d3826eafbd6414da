package discover

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// This part of the package lists the processes of a machine, from its /proc. Only Linux has any.

// Process is a running program. What can't be read about it is empty.
type Process struct {
	PID  int
	Argv []string

	folder string
}

// ListProcesses returns the processes in proc whose program's name begins with one of prefixes. It leaves out those in another
// network than ours, such as the pods of applications.
func ListProcesses(proc string, prefixes ...string) (all []Process) {
	entries, _ := os.ReadDir(proc) // the disk of a dead machine has none
	ours, _ := os.Readlink(filepath.Join(proc, "self/ns/net"))
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		p := Process{PID: pid, folder: filepath.Join(proc, entry.Name())}
		if p.Argv = p.strings("cmdline"); len(p.Argv) == 1 { // k3s replaces its command line by a title, such as "k3s server"
			p.Argv = strings.Fields(p.Argv[0])
		}
		if len(p.Argv) == 0 || !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(p.Program(), prefix) }) {
			continue
		}
		if its, err := os.Readlink(filepath.Join(p.folder, "ns/net")); err != nil || ours == "" || its == ours {
			all = append(all, p)
		}
	}
	return all
}

func (p Process) strings(name string) []string {
	text, _ := os.ReadFile(filepath.Join(p.folder, name)) // the process may have exited
	return strings.Split(strings.TrimRight(string(text), "\x00"), "\x00")
}

// Program returns the name of the program, without its folder.
func (p Process) Program() string { return filepath.Base(p.Argv[0]) }

// Env returns the variables with which the process was started.
func (p Process) Env() map[string]string {
	env := map[string]string{}
	for _, variable := range p.strings("environ") {
		if name, value, ok := strings.Cut(variable, "="); ok {
			env[name] = value
		}
	}
	return env
}

// Dir returns the working directory.
func (p Process) Dir() string {
	dir, _ := os.Readlink(filepath.Join(p.folder, "cwd"))
	return dir
}

// HasRoot reports whether the paths of the process are those below root. In a container they are not.
func (p Process) HasRoot(root string) bool {
	return input.SameFile(filepath.Join(p.folder, "root"), root)
}

// Stopped reports whether a signal or a debugger has stopped the process.
func (p Process) Stopped() bool { return ProcessStopped(p.folder) }

// ProcessStopped is [Process.Stopped] for a folder in /proc. A tracer stops single threads for moments, so it must hold them all.
func ProcessStopped(folder string) bool {
	in := func(task, state string) bool {
		status, _ := os.ReadFile(filepath.Join(task, "status")) // it may have ended
		return strings.Contains(string(status), "\nState:\t"+state)
	}
	threads, _ := filepath.Glob(filepath.Join(folder, "task/*")) // the pattern is valid
	return in(folder, "T") || len(threads) > 1 && !slices.ContainsFunc(threads, func(thread string) bool { return !in(thread, "t") })
}
