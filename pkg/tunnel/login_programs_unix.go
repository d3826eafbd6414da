//go:build linux || darwin

package tunnel

import (
	"bytes"
	"os"
	"slices"
	"syscall"
)

// startNoMore waits for the programs that are being started, and blocks all later starts.
func startNoMore() { syscall.ForkLock.RLock() }

// isLogin looks for the variable that client-go gives a login program. Other children may be those of a shell that has replaced
// itself with this program.
func (p process) isLogin() bool {
	for variable := range bytes.SplitSeq(p.environment(), []byte{0}) {
		if bytes.HasPrefix(variable, []byte("KUBERNETES_EXEC_INFO=")) {
			return !slices.Contains(os.Environ(), string(variable)) // if the user has exported it, every child has that value
		}
	}
	return false
}

func (p process) end(force bool) {
	signal := syscall.SIGTERM
	if force {
		signal = syscall.SIGKILL
	}
	_ = syscall.Kill(p.id, signal) // it may have ended
}
