package cmd

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// openTerminal opens both ends of a pseudo-terminal.
func openTerminal(t *testing.T) (inner, outer *os.File) {
	t.Helper()
	outer, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { outer.Close() })
	if err := unix.IoctlSetPointerInt(int(outer.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(outer.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	inner, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { inner.Close() })
	return inner, outer
}

// A database printed to a terminal is useless, and its values could control the terminal.
func TestBackupKeepsOffTheTerminal(t *testing.T) {
	s, _, _ := testSession(nil)
	s.Out, _ = openTerminal(t)
	code := s.execute(t.Context(), newRootCommand(s), []string{"backup", "-f", "-", "--endpoints", "127.0.0.1:1"})
	if code != exitUsage {
		t.Errorf("exit code %d, want %d", code, exitUsage)
	}
}

// On a terminal, machine-readable output is cleaned like output for people.
func TestNoFormatSteersTheTerminal(t *testing.T) {
	const name = "a\x1b[31mb\u202e"
	for _, output := range []string{"name", "json", "jsonpath={.metadata.name}"} {
		format, err := render.ParseFormat(output)
		if err != nil {
			t.Fatal(err)
		}
		inner, outer := openTerminal(t)
		if err := format.Print(inner, render.Object{Kind: "Backup", Name: name}); err != nil {
			t.Fatal(err)
		}
		seen := make([]byte, 1000)
		n, err := outer.Read(seen)
		if err != nil || strings.ContainsAny(string(seen[:n]), "\x1b\u202e") || !strings.Contains(string(seen[:n]), `\u202e`) {
			t.Errorf("%s: %q, %v", output, seen[:n], err)
		}
		var piped bytes.Buffer
		if err := format.Print(&piped, render.Object{Kind: "Backup", Name: name}); err != nil || !strings.Contains(piped.String(), "\u202e") {
			t.Errorf("%s, piped: %q, %v", output, piped.String(), err)
		}
	}
}
