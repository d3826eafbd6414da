//go:build unix

package main

import (
	"bufio"
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
)

// TestStopsEarly stops the demo while its processes run. Only the demo gets the signal, so it has
// to end them itself.
func TestStopsEarly(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		after string
		stop  func(demo *os.Process, output io.Closer) error
		code  int
	}{
		"interrupt":   {"  base ", func(demo *os.Process, _ io.Closer) error { return demo.Signal(os.Interrupt) }, exitInterrupted},
		"closed pipe": {"# 2/", func(_ *os.Process, output io.Closer) error { return output.Close() }, exitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := demoCommand(t, "-program", built)
			cmd.Args[0] = "short-demo" // without the measurement, which is slow and needs a quiet machine
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
			var stderr strings.Builder
			cmd.Stderr = &stderr
			output, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			for lines := bufio.NewScanner(output); lines.Scan(); {
				if strings.Contains(lines.Text(), c.after) {
					if err := c.stop(cmd.Process, output); err != nil {
						t.Error(err)
					}
					break
				}
			}
			if code := exitCode(t, cmd.Wait()); code != c.code {
				t.Errorf("exit code %d, want %d:\n%s", code, c.code, &stderr)
			}
			if err := syscall.Kill(-cmd.Process.Pid, 0); !errors.Is(err, syscall.ESRCH) {
				t.Error("the demo has left processes")
				_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // they may have ended meanwhile
			}
		})
	}
}
