//go:build linux

package lab

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

const (
	units    = "/etc/systemd/system"
	enabled  = units + "/multi-user.target.wants"
	states   = "/run/lab/state"
	localBin = "/usr/local/bin"
)

// restartPause is how long an ended service waits. k3s's unit says 5 s, and kubespray's 10 s.
const restartPause = 3 * time.Second

// unit has the values of a service's file and its drop-ins, by their keys.
type unit map[string][]string

func readUnit(name string) unit {
	u, file := unit{}, filepath.Join(units, name+".service")
	dropIns, _ := filepath.Glob(file + ".d/*.conf") // the pattern is valid
	for _, file := range append([]string{file}, dropIns...) {
		for _, line := range assignments(file) {
			key, value, _ := strings.Cut(line, "=")
			if u[key] = append(u[key], value); value == "" {
				u[key] = nil
			}
		}
	}
	return u
}

// assignments returns the lines of a file that set something. A file that is missing has none.
func assignments(file string) []string {
	text, _ := os.ReadFile(file)
	return slices.DeleteFunc(strings.Split(strings.ReplaceAll(string(text), "\\\n", " "), "\n"), func(line string) bool {
		return !strings.Contains(line, "=") || strings.HasPrefix(line, "#")
	})
}

// mayStart reports whether the unit exists, and its conditions are met.
func (u unit) mayStart() bool {
	return len(u["ExecStart"]) > 0 && !slices.ContainsFunc(u["ConditionPathExists"], func(condition string) bool {
		path, negated := strings.CutPrefix(condition, "!")
		return exists(path) == negated
	})
}

func exists(path string) bool {
	_, missing := os.Lstat(path)
	return missing == nil
}

// serviceState is what systemd tells systemctl about a service.
type serviceState struct {
	Wanted     bool
	PID        int
	Invocation string
	Ready      bool // it has said so (Type=notify)
	Failures   int  // how often it has ended by itself
}

// systemd runs the one service of a node, with Restart=always, for as long as [judge.ActiveUnits] has its file.
type systemd struct {
	serviceState
	name     string
	notified chan struct{}
	told     serviceState
	next     time.Time // of the next start
	stopping time.Time
}

const notifySocket = "/run/lab/notify"

// bootSystemd forgets all that was before the boot, and activates the service if that is enabled.
func bootSystemd(name string) (*systemd, error) {
	s := &systemd{name: name, notified: make(chan struct{}, 1)}
	err := errors.Join(
		os.RemoveAll("/run/lab"), os.RemoveAll("/run/systemd"),
		os.MkdirAll("/run/systemd/system", 0o755), os.MkdirAll(judge.ActiveUnits, 0o755),
	)
	if err == nil && exists(filepath.Join(enabled, name+".service")) {
		err = write(filepath.Join(judge.ActiveUnits, name), nil, 0o644)
	}
	if err != nil {
		return nil, err
	}
	socket, err := net.ListenPacket("unixgram", notifySocket)
	if err != nil {
		return nil, err
	}
	go func() {
		for message := make([]byte, 64); ; s.notified <- struct{}{} {
			if _, _, err := socket.ReadFrom(message); err != nil {
				return
			}
		}
	}()
	return s, nil
}

// ended is called for each process that has ended.
func (s *systemd) ended(pid int) {
	if pid != s.PID {
		return
	}
	_ = unix.Kill(-pid, unix.SIGKILL) // the real k3s has etcd in its own process
	if s.PID, s.Ready = 0, false; s.stopping.IsZero() {
		s.Failures, s.next = s.Failures+1, time.Now().Add(restartPause)
	}
	s.stopping = time.Time{}
}

// sync starts or stops the service.
func (s *systemd) sync() (err error) {
	select {
	case <-s.notified:
		s.Ready = s.PID != 0
	default:
	}
	s.Wanted = exists(filepath.Join(judge.ActiveUnits, s.name))
	switch {
	case s.PID == 0 && !s.Wanted:
		s.next = time.Time{}
	case s.PID == 0 && time.Now().After(s.next):
		if err = s.start(); err != nil {
			s.Failures, s.next = s.Failures+1, time.Now().Add(restartPause)
		}
	case s.PID != 0 && !s.Wanted && s.stopping.IsZero():
		s.stopping = time.Now()
		_, _ = unix.Kill(-s.PID, unix.SIGTERM), unix.Kill(-s.PID, unix.SIGCONT) // it is our child until it has ended
	case !s.stopping.IsZero() && time.Since(s.stopping) > gracePeriod:
		_ = unix.Kill(-s.PID, unix.SIGKILL)
	}
	if s.told == s.serviceState {
		return err
	}
	s.told = s.serviceState
	variables := fmt.Appendf(nil, "Wanted=%t Ready=%t MainPID=%d Invocation=%s Failures=%d\n", s.Wanted, s.Ready, s.PID, s.Invocation, s.Failures)
	return errors.Join(err, write(filepath.Join(states, s.name), variables, 0o644))
}

func (s *systemd) start() error {
	u := readUnit(s.name)
	if !u.mayStart() {
		return os.RemoveAll(filepath.Join(judge.ActiveUnits, s.name))
	}
	log, err := openJournal(s.name)
	if err != nil {
		return err
	}
	from, to, err := os.Pipe()
	if err != nil {
		return errors.Join(err, log.Close())
	}
	defer to.Close() //nolint:errcheck // the service has its own copy
	lines := slices.Clone(u["Environment"])
	for _, file := range u["EnvironmentFile"] {
		lines = append(lines, assignments(strings.TrimPrefix(file, "-"))...)
	}
	variables := map[string]string{} // the last one counts
	for _, line := range lines {
		name, value, _ := strings.Cut(strings.Trim(line, `"`), "=")
		variables[name] = strings.Trim(value, `"'`)
	}
	attr := &syscall.ProcAttr{
		Dir: "/", Env: []string{oneThread, "NOTIFY_SOCKET=" + notifySocket}, Files: []uintptr{0, to.Fd(), to.Fd()}, Sys: &syscall.SysProcAttr{Setpgid: true},
	}
	for name, value := range variables {
		attr.Env = append(attr.Env, name+"="+value)
	}
	s.Invocation = rand.Text()
	argv := strings.Fields(u["ExecStart"][0])
	s.PID, err = syscall.ForkExec(argv[0], argv, attr)
	go copyLog(log, from, journalPrefix(s.name, s.PID))
	if err != nil {
		return fmt.Errorf("start %s: %w", s.name, err)
	}
	return nil
}

// notifyReady tells systemd that the service has started.
func notifyReady() error {
	socket, err := net.Dial("unixgram", os.Getenv("NOTIFY_SOCKET"))
	if err != nil {
		return err
	}
	_, err = socket.Write([]byte("READY=1\n"))
	return errors.Join(err, socket.Close())
}

// installUnit gives the node its service, which starts at each boot.
func (n *Node) installUnit(text string) error {
	file := n.lab.Layout.Unit() + ".service"
	link := n.Path(filepath.Join(enabled, file))
	return errors.Join(
		write(n.Path(filepath.Join(units, file)), []byte(text), 0o644),
		os.MkdirAll(n.Path(enabled), 0o755), os.RemoveAll(link), os.Symlink("../"+file, link),
	)
}

// Stopped reports whether somebody has stopped the service of a node that is switched on.
func (n *Node) Stopped() bool {
	return n.lab.Layout.Unit() != "" && !exists(n.Path(filepath.Join(judge.ActiveUnits, n.lab.Layout.Unit())))
}
