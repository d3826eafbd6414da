// Package nodetest has a systemctl for tests, which knows one unit and keeps its state in a folder.
package nodetest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// systemctl reads the conditions of drop-ins only at daemon-reload, as the real one does.
const systemctl = `#!/bin/sh
root=${0%/usr/bin/systemctl}
cd "$root/run" || exit
if [ -e fail ] && [ "$*" = "$(cat fail)" ]; then
	rm fail
	echo interrupted >&2
	exit 1
fi
case $1 in
show)
	state=inactive pid=0 load=loaded
	[ ! -e pid ] || { state=deactivating; read -r pid <pid; }
	[ ! -e wanted ] || state=active
	[ ! -e load ] || read -r load <load
	printf '%s\n' "LoadState=$load" "ActiveState=$state" "MainPID=$pid"
	;;
daemon-reload) cat "$root"/etc/systemd/system/*.d/*.conf 2>/dev/null | sed -n 's/^ConditionPathExists=!//p' >forbids ;;
start) [ -e "$(cat forbids)" ] || touch wanted ;;
stop)
	rm -f wanted
	while [ "$2" != --no-block ] && [ -e pid ]; do sleep 0.05; done
	;;
reset-failed) ;;
*) exit 1 ;;
esac
`

// Systemd is the root of a node with that systemctl. It runs no process: the test does, while [Systemd.Wanted] says so.
type Systemd struct {
	Root string
	t    *testing.T
}

// NewSystemd returns a node whose unit is started.
func NewSystemd(t *testing.T, root string) Systemd {
	t.Helper()
	s := Systemd{root, t}
	for _, dir := range []string{"run", "usr/bin", "etc/systemd/system"} {
		s.must(os.MkdirAll(filepath.Join(root, dir), 0o700))
	}
	// If this process wrote the file, a child that another test forks could keep it open, and then it can't be run.
	s.must(exec.CommandContext(t.Context(), "sh", "-c", `printf %s "$0" >"$1" && chmod +x "$1"`, systemctl, filepath.Join(root, "usr/bin/systemctl")).Run())
	s.Set("forbids", "")
	s.Set("wanted", "")
	return s
}

func (s Systemd) must(err error) {
	if err != nil {
		s.t.Error(err)
	}
}

// Set writes a file of the state: "load" has the unit's LoadState, and "fail" the arguments of a call that fails once.
func (s Systemd) Set(name, text string) {
	path := filepath.Join(s.Root, "run", name)
	s.must(errors.Join(os.WriteFile(path+".new", []byte(text+"\n"), 0o600), os.Rename(path+".new", path)))
}

// Wanted reports whether the unit was started, and not stopped since.
func (s Systemd) Wanted() bool {
	_, err := os.Stat(filepath.Join(s.Root, "run", "wanted"))
	return err == nil
}

// Runs records the unit's main process.
func (s Systemd) Runs(pid int) { s.Set("pid", strconv.Itoa(pid)) }

// Ended records that the unit has no process.
func (s Systemd) Ended() { s.must(os.RemoveAll(filepath.Join(s.Root, "run", "pid"))) }

// Control runs systemctl.
func (s Systemd) Control(args ...string) {
	s.must(exec.CommandContext(s.t.Context(), filepath.Join(s.Root, "usr/bin/systemctl"), args...).Run())
}
