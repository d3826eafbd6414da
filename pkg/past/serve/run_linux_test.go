package serve_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// The command inherits the standard streams, returns its own exit code, and receives signals. The test is not parallel,
// because other tests would receive the signals too.
func TestRun(t *testing.T) {
	s := serveAt(t, etcdtest.StartServer(t), 1)
	command := exec.Command("sh", "-c", `echo "$KUBECONFIG"; cat; trap 'exit 9' TERM; kill -TERM $PPID; while :; do sleep 0.1; done`)
	var output bytes.Buffer
	command.Stdin, command.Stdout = strings.NewReader("from stdin"), &output
	if code, err := s.Run(command); code != 9 || err != nil {
		t.Errorf("exit code %d, %v; want 9", code, err)
	}
	if got, want := output.String(), s.Kubeconfig()+"\nfrom stdin"; got != want {
		t.Errorf("it printed %q, want %q", got, want)
	}
	if code, err := s.Run(exec.Command("sh", "-c", "kill -KILL $$")); code != 137 || err != nil {
		t.Errorf("exit code %d, %v; want 137", code, err)
	}
}

// Many people set KUBECONFIG in their shell's files: the shell must still not point to the live cluster.
func TestShell(t *testing.T) { testShells(t, "sh") }

func testShells(t *testing.T, shells ...string) {
	home := t.TempDir()
	for _, file := range []string{".bashrc", ".zshrc", ".config/fish/config.fish"} {
		path := filepath.Join(home, file)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("export KUBECONFIG=/the/real/one\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("HOME", home)
	s := serveAt(t, etcdtest.StartServer(t), 1)
	for _, shell := range shells {
		path, err := exec.LookPath(shell)
		if err != nil {
			t.Fatal(err)
		}
		t.Setenv("SHELL", path)
		command, err := s.Command()
		if err != nil {
			t.Fatal(err)
		}
		if shell != "bash" {
			command.Args = append(command.Args, "-i") // as from a terminal
		}
		var output, prompts bytes.Buffer // fish shows its prompt only if it is asked
		command.Stdin, command.Stdout, command.Stderr = strings.NewReader("echo $KUBECONFIG\nfish_prompt\nexit 3\n"), &output, &prompts
		command.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // away from the terminal of the tests
		if code, err := s.Run(command); code != 3 || err != nil {
			t.Errorf("%s ended with exit code %d, %v; want 3", shell, code, err)
		}
		if got := output.String(); !strings.Contains(got, s.Kubeconfig()+"\n") {
			t.Errorf("%s has KUBECONFIG %q, want %q", shell, got, s.Kubeconfig())
		}
		if got := output.String() + prompts.String(); !strings.Contains(got, "(at 14:00) ") {
			t.Errorf("%s does not name the moment: %q", shell, got)
		}
	}
}
