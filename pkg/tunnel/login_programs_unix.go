//go:build linux || darwin

package tunnel

import (
	"bytes"
	"syscall"
)

// startNoMore waits for the programs that are being started, and blocks all later starts.
func startNoMore() { syscall.ForkLock.RLock() }

// isLogin looks for the variable that client-go gives a login program. Other children may be those of a shell that has replaced
// itself with this program.
func (p process) isLogin() bool {
	return bytes.Contains(append([]byte{0}, p.environment()...), []byte("\x00KUBERNETES_EXEC_INFO="))
}

func (p process) end(force bool) {
	signal := syscall.SIGTERM
	if force {
		signal = syscall.SIGKILL
	}
	_ = syscall.Kill(p.id, signal) // it may have ended
}
