package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
)

// unit is the systemd unit that runs a node's member.
//
// It is held by a drop-in with a condition, because a unit whose file is in /etc/systemd/system can't be masked. The
// condition asks for a second file, so that the unit can start while the drop-in still shows that a release is unfinished.
type unit struct {
	name       string
	kubernetes string // the folder /etc/kubernetes
	database   string // the file that its etcd locks
}

// dropInName is that of the files which a hold adds to a folder of settings. It sorts last.
const dropInName = "zz-kubectl-etcd"

// root is "/" on a node. Everything is below it, also systemctl, so that a test can't reach its own machine's systemd.
func (u unit) root() string { return filepath.Dir(filepath.Dir(u.kubernetes)) }

func (u unit) units() string  { return filepath.Join(u.root(), "etc", "systemd", "system") }
func (u unit) dropIn() string { return filepath.Join(u.units(), u.name+".d", dropInName+".conf") }
func (u unit) mark() string   { return filepath.Join(u.kubernetes, "recover", "held") }

// controlLimit is longer than the 90 seconds after which systemd kills a service that doesn't stop.
const controlLimit = 2 * time.Minute

func (u unit) run(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), controlLimit)
	defer cancel()
	path := program
	if u.root() != "/" {
		path = filepath.Join(u.root(), "usr", "bin", program)
	}
	var out bounded
	if err := run(ctx, nil, &out, path, args...); err != nil {
		return "", fmt.Errorf("%s %s: %w", program, args[0], err)
	}
	return string(out.text), nil
}

func (u unit) control(args ...string) error {
	_, err := u.run("systemctl", args...)
	return err
}

// unitState has properties of a unit.
type unitState struct {
	load, active, invocation, user string
	pid                            int
}

func (s unitState) stopped() bool { return s.active == "inactive" || s.active == "failed" }

func (u unit) state() (unitState, error) {
	text, err := u.run("systemctl", "show", "--property=LoadState,ActiveState,MainPID,InvocationID,User", u.name)
	values := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[name] = value
	}
	pid, _ := strconv.Atoi(values["MainPID"]) // without one, there is no process
	return unitState{values["LoadState"], values["ActiveState"], values["InvocationID"], values["User"], pid}, err
}

// check returns why the unit can't be used to stop and start the member.
func (u unit) check() error {
	s, err := u.state()
	switch {
	case err != nil:
		return fmt.Errorf("can't stop and start etcd without systemd: %w", err)
	case s.load == "not-found":
		return fmt.Errorf("can't stop and start etcd, because systemd has no unit %s", u.name)
	case s.load != "loaded":
		return fmt.Errorf("can't stop and start etcd, because the unit %s is %s", u.name, cmp.Or(s.load, "not loaded"))
	case s.stopped() && locked(u.database):
		return fmt.Errorf("can't stop and start etcd, because it runs although the unit %s doesn't", u.name)
	case readOnly(u.units()):
		return fmt.Errorf("can't keep etcd from starting, because %s is read-only", u.units())
	}
	return nil
}

// forbid keeps the unit from starting, also after a reboot.
func (u unit) forbid() error {
	if exists(u.mark()) && exists(u.dropIn()) {
		return nil
	}
	if err := addDropIn(u.dropIn(), "[Unit]\nConditionPathExists=!"+u.mark()+"\n"); err != nil {
		return err
	}
	if err := errors.Join(u.control("daemon-reload"), os.MkdirAll(filepath.Dir(u.mark()), 0o700)); err != nil {
		return err
	}
	return WriteFile(u.mark(), "")
}

func (u unit) hold() (stopped bool, err error) {
	if err := u.forbid(); err != nil {
		return false, err
	}
	switch s, err := u.state(); {
	case err != nil, s.active == "deactivating":
		return false, err
	case !s.stopped():
		return false, u.control("stop", "--no-block", u.name)
	case locked(u.database):
		return false, fmt.Errorf("%s has stopped, but an etcd still uses %s", u.name, u.database)
	}
	return true, nil
}

// kill kills only the main process. The unit of k3s also has those of the containers.
func (u unit) kill() error {
	if !exists(u.mark()) {
		return nil
	}
	s, err := u.state()
	if err != nil || s.pid <= 0 {
		return err
	}
	if err := u.control("stop", "--no-block", u.name); err != nil { // or systemd would restart it
		return err
	}
	kill([]int{s.pid})
	return nil
}

// release starts the unit only if it was held: someone may have stopped it on purpose. It doesn't wait, because a member
// is ready only when others have started too.
func (u unit) release() error {
	if !exists(u.mark()) && !exists(u.dropIn()) {
		return nil
	}
	if err := remove(u.mark()); err != nil {
		return err
	}
	_ = u.control("reset-failed", u.name) // it lifts the limit on starts; an unloaded unit has none
	if err := u.control("start", "--no-block", u.name); err != nil {
		return err
	}
	if err := removeDropIn(u.dropIn()); err != nil {
		return err
	}
	return u.control("daemon-reload")
}

func (u unit) latest() Run {
	s, _ := u.state() // it is asked again
	return Run{PID: s.pid, Log: s.invocation}
}

// lastWords returns the last error in the unit's log: one of etcd, or the fatal one of k3s.
func (u unit) lastWords(since time.Time) string {
	text, _ := u.run("journalctl", "--unit="+u.name, fmt.Sprint("--since=@", since.Unix()), "--lines=200", "--output=cat", "--no-pager") // the failure is reported without it
	for _, line := range slices.Backward(strings.Split(text, "\n")) {
		var entry struct{ Level, Msg, Error string }
		if _, fatal, ok := strings.Cut(line, `level=fatal msg="`); ok {
			return fmt.Sprintf("%.300s", strings.TrimSuffix(fatal, `"`))
		} else if json.Unmarshal([]byte(line), &entry) == nil && slices.Contains([]string{"error", "fatal", "panic"}, entry.Level) {
			return fmt.Sprintf("%.200s", cmp.Or(entry.Error, entry.Msg))
		}
	}
	return ""
}

func addDropIn(path, settings string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	const why = "# A recovery or a replacement of a member is under way, and removes this file. If it was interrupted, run it again.\n"
	if err := WriteFile(path, why+settings); err != nil {
		return err
	}
	return errors.Join(os.Chmod(path, 0o644), durable.SyncDir(filepath.Dir(filepath.Dir(path))))
}

func removeDropIn(path string) error {
	err := remove(path)
	_ = os.Remove(filepath.Dir(path)) // unless it has others
	return err
}

// remove removes a file durably, if it exists.
func remove(path string) error {
	switch err := os.Remove(path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
