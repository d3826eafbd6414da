package tunnel

import (
	"os"
	"slices"
	"sync/atomic"
	"time"
)

// client-go starts a kubeconfig's login program without a context, and doesn't tell its ID. So one that hangs is looked up among
// this process's children. It stays in our process group, because only there it can ask at the terminal.

// loginGrace is how long a login program gets to end by itself after it was told to.
const loginGrace = 500 * time.Millisecond

// hasLoginProgram is set once a kubeconfig with a login program is in use.
var hasLoginProgram atomic.Bool

// process is one that runs on this machine.
type process struct {
	id, parent, group int
	started           int64 // in the system's own unit; it tells processes apart that had the same ID
}

func (p process) is(other process) bool { return p.id == other.id && p.started == other.started }

// EndLoginPrograms ends the login programs that still run, with what they have started in their process group: those are the
// processes that Ctrl-C would reach. Call it just before the exit, because no program can be started afterwards.
func EndLoginPrograms() {
	if !hasLoginProgram.Load() {
		return
	}
	startNoMore() // the next login that waits for the same program would start it again
	left := loginProcesses(processes(), nil)
	for _, p := range left {
		p.end(false)
	}
	for began := time.Now(); len(left) > 0 && time.Since(began) < 2*loginGrace; {
		time.Sleep(loginGrace / 50)
		left = loginProcesses(processes(), left)
		if time.Since(began) < loginGrace {
			continue
		}
		for _, p := range left {
			p.end(true)
		}
	}
}

// loginProcesses returns the login programs and their descendants. known are those found earlier, which may have lost their parent.
func loginProcesses(all, known []process) (found []process) {
	self := slices.IndexFunc(all, func(p process) bool { return p.id == os.Getpid() })
	for _, p := range all {
		isChild := self >= 0 && p.isChildOf(all[self])
		if slices.ContainsFunc(known, p.is) || isChild && p.isLogin() {
			found = append(found, p)
		}
	}
	for i := 0; i < len(found); i++ {
		for _, p := range all {
			if belongs := p.isChildOf(found[i]) && p.group == found[i].group; belongs && !slices.Contains(found, p) {
				found = append(found, p)
			}
		}
	}
	return found
}

func (p process) isChildOf(parent process) bool {
	return p.parent == parent.id && p.started >= parent.started
}
