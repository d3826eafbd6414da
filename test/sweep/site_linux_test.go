//go:build slow

package sweep

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
)

const gateDir = lab.Shared + "/gate"

// gateScript stands before a program. It logs each call, and lets one fail twice. A late call does its work, and then
// loses the answer.
const gateScript = `#!/bin/sh
real=` + gateDir + `/${0##*/}
[ "$1" != -G ] && read -r fault skip failing 2>/dev/null <` + gateDir + `/failure || exec "$real" "$@"
case $0 in
*/ssh) name=$(echo ssh $(printf %s "$*" | grep -oE 'root@\w+|rollout( tunnel)?|serve \w+|uname|chmod')) ;;
*) name="${0##*/} $1" ;;
esac
echo "$name" >>` + gateDir + `/log
[ "$name" = "$failing" ] || exec "$real" "$@"
case $(($(grep -cxF "$name" ` + gateDir + `/log) - skip))$fault in
[12]refused) echo "` + cause + `" >&2; exit 255 ;;
[12]forbidden) echo "Permission denied" >&2; exit 126 ;;
[12]late) "$real" "$@" >/dev/null; echo "Connection timed out" >&2; exit 255 ;;
[12]empty) "$real" "$@" >/dev/null; exit ;;
esac
exec "$real" "$@"
`

// site is the lab of a [NodeSituation].
type site struct {
	NodeSituation
	first  *lab.Node
	logins []string

	turn sync.Mutex // all runs share the nodes
	runs int
}

func (s *site) installGate(t *testing.T) {
	must(t, errors.Join(os.Mkdir(gateDir, 0o700), os.Symlink(lab.Bin+"/drill", gateDir+"/kubeadm")))
	systemctl := lab.Bin + "/systemctl"
	if s.Layout != "" {
		systemctl = s.first.Path("/usr/local/bin/systemctl")
	}
	scripts := []string{lab.Laptop + "/bin/ssh", systemctl}
	for _, file := range scripts {
		text, err := os.ReadFile(file)
		must(t, errors.Join(err, os.WriteFile(filepath.Join(gateDir, filepath.Base(file)), text, 0o700)))
	}
	for _, file := range append(scripts, lab.Bin+"/kubeadm") {
		must(t, errors.Join(os.Remove(file), os.WriteFile(file, []byte(gateScript), 0o700)))
	}
}

// shell runs a script on node0 or on the laptop.
func (s *site) shell(t *testing.T, onNode bool, script string) outcome {
	ctx, cancel := context.WithTimeout(t.Context(), runLimit)
	defer cancel()
	script = fmt.Sprintf("cd %s; RUN=%d NODES=%s; %s", lab.Shared, s.runs, strings.Join(s.logins, ","), script)
	c := exec.CommandContext(ctx, "sh", "-c", script)
	if onNode {
		c = exec.CommandContext(ctx, gateDir+"/ssh", s.logins[0], script)
	}
	c.Env, c.WaitDelay = lab.Environment(), time.Second
	out, _ := c.CombinedOutput() // the exit code says it
	return outcome{code: c.ProcessState.ExitCode(), output: string(out), hangs: ctx.Err() != nil, seen: map[request]int{}}
}

func (s *site) script(t *testing.T, script string) error {
	const login = "export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_COMMAND_TIMEOUT=30s ETCDCTL_DIAL_TIMEOUT=30s " +
		"ETCDCTL_CACERT=ca.crt ETCDCTL_CERT=client.crt ETCDCTL_KEY=client.key; "
	if got := s.shell(t, true, login+script); got.code != 0 {
		return fmt.Errorf("%s: exit code %d\n%s", script, got.code, got.output)
	}
	return nil
}

func (s *site) sweep(t *testing.T) {
	sweep := Sweep{Depth: Full}
	if testing.Short() {
		sweep.Depth = Quick
	}
	each(t, s.Scenarios, 1, func(c Scenario) string { return c.Line }, func(t *testing.T, c Scenario) {
		sweep.sweep(t, c, func(t *testing.T, line string, f failure) outcome {
			s.turn.Lock()
			defer s.turn.Unlock()
			s.runs++
			must(t, s.script(t, s.Before))
			before, got := s.settings(t), s.try(t, line, f)
			if !c.Writes && !maps.Equal(before, s.settings(t)) {
				t.Error("it has changed the node's settings")
			}
			if got.code == 0 {
				if err := s.script(t, s.Done); err != nil {
					t.Errorf("the exit code is 0, but the work is not done: %v", err)
				}
			}
			return got
		})
	})
}

// try runs a command while one request fails.
func (s *site) try(t *testing.T, line string, f failure) outcome {
	files := s.files()
	for _, name := range files { // the kernel then notes the next read
		must(t, os.Chtimes(s.first.Path(name), time.Unix(1, 0), time.Time{}))
	}
	if !s.OnlyCalls && s.Layout == "" { // or the kubelet would stop the pod of a spoiled manifest; with a service, it is also systemd
		must(t, errors.Join(unix.Kill(s.first.PID(), unix.SIGSTOP), unix.Waitid(unix.P_PID, s.first.PID(), nil, unix.WSTOPPED, nil)))
		defer func() { must(t, unix.Kill(s.first.PID(), unix.SIGCONT)) }()
	}
	if f.file != "" {
		file, aside := s.first.Path(f.file), s.first.Path("/aside")
		if strings.HasPrefix(f.file, "/var/lib/") { // another file system
			aside = s.first.Path("/var/lib/aside")
		}
		spoil(t, file, aside, f.fault)
		defer func() { must(t, os.Rename(aside, file)) }()
	}
	must(t, errors.Join(os.WriteFile(gateDir+"/log", nil, 0o600), os.WriteFile(gateDir+"/failure", fmt.Appendln(nil, f.fault, f.skip, f.name), 0o600)))
	got := s.shell(t, strings.Contains(line, "--on-node"), "exec kubectl-etcd "+line+" --timeout 15s")
	log, err := os.ReadFile(gateDir + "/log")
	must(t, errors.Join(err, os.Remove(gateDir+"/failure")))
	for name := range strings.Lines(string(log)) {
		got.seen[request{name: strings.TrimSpace(name), canBeEmpty: true}]++
	}
	for _, name := range files {
		var info unix.Stat_t
		if !s.OnlyCalls && unix.Stat(s.first.Path(name), &info) == nil && info.Atim.Sec > 1 {
			got.seen[fileRequest(name)] = 1
		}
	}
	return got
}

// notSwept matches the links to programs, and what etcd writes before it has a name.
var notSwept = regexp.MustCompile(`^/etc/alternatives/|/kubectl-etcd$|\.tmp$`)

// files returns the settings and the data of node0.
func (s *site) files() (names []string) {
	for _, dir := range []string{"/etc/", "/var/lib/"} {
		for _, name := range filesIn(s.first.Path(dir)) {
			if info, err := os.Lstat(s.first.Path(dir + name)); err == nil && info.Mode().IsRegular() && !notSwept.MatchString(dir+name) {
				names = append(names, dir+name)
			}
		}
	}
	return names
}

// settings returns the content of each file in /etc on node0.
func (s *site) settings(t *testing.T) map[string]string {
	all := map[string]string{}
	for _, name := range s.files() {
		if strings.HasPrefix(name, "/etc/") {
			text, err := os.ReadFile(s.first.Path(name))
			must(t, err)
			all[name] = string(text)
		}
	}
	return all
}
