package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	plugin "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// built is the program: a copy of the test binary, so that nothing is linked twice and the test cache sees each change.
var built string

// TestMain lets the test binary also be the demo, a member, the program, and a program that does nothing.
func TestMain(m *testing.M) {
	switch {
	case os.Args[0] == "demo", os.Args[0] == memberProgram:
		main()
	case os.Args[0] == "short-demo":
		os.Exit(runDemo(os.Args[1:], []step{{"start", (*demo).start}, {"follow", (*demo).follow}, {"undelete", (*demo).undelete}, {"restore", (*demo).restore}}))
	case strings.HasPrefix(filepath.Base(os.Args[0]), "kubectl-etcd"):
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		code := plugin.Main(ctx, os.Args[1:], genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr})
		stop()
		os.Exit(code)
	case len(os.Args) > 1 && os.Args[1] == "status":
		os.Exit(0)
	}
	os.Exit(copyAndRun(m))
}

func copyAndRun(m *testing.M) int {
	dir, err := os.MkdirTemp("", "demo-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer removeAll(dir)                       //nolint:errcheck // it is only a temporary folder
	built = filepath.Join(dir, "kubectl-etcd") // without .exe, as in the Makefile
	if err := copySelf(built); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

func copySelf(to string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	program, err := os.ReadFile(self)
	if err != nil {
		return err
	}
	return os.WriteFile(to, program, 0o700)
}

// demoCommand returns the demo as a process. The test fails if that leaves a temporary file.
func demoCommand(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	needs.Etcd(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	tmp := t.TempDir()
	t.Cleanup(func() {
		if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
			t.Errorf("the demo has not cleaned up: %v, %v", left, err)
		}
	})
	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Args[0] = "demo"
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp, "TMP="+tmp, "NO_COLOR=1")
	return cmd
}

func exitCode(t *testing.T, err error) int {
	t.Helper()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	if err != nil {
		t.Fatal(err)
	}
	return 0
}

func TestDemo(t *testing.T) {
	t.Parallel()
	cmd := demoCommand(t, "-program", built)
	home := t.TempDir()
	missing := filepath.Join(home, "missing")
	// Each of the last three would make the demo fail, if it reached the program or etcd.
	cmd.Env = append(cmd.Env, "HOME="+home, "KUBECONFIG="+missing,
		"KUBECTL_ETCD_SIGN_KEY="+missing, "ETCDCTL_USER=name-without-password", "ETCD_NAME=other")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	rest := string(out)
	for _, want := range []string{
		"$ kubectl etcd status", "healthy: 3 of 3 members", "# Checked: three members",
		"$ kubectl etcd tune --suggest", "SUGGESTED", "# Checked: it measured",
		"$ kubectl etcd backup -f snapshot.db", "ok: snapshot in snapshot.db", "# Checked: etcd's own etcdutl",
		"$ kubectl etcd backup --follow", "  base ", "  segment ", "# Checked: the full backup",
		"$ kubectl etcd tail --deletes", "$ kubectl etcd undelete namespace/shop", "ok: namespace shop is back", "# Checked: all 5 objects",
		"$ kubectl etcd restore --latest", "ok: 3 data directories", "healthy: 3 of 3 members", "# Checked: each member",
		"# All checks passed", "make demo-cluster",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing, or too early:\n%s", want, out)
		}
	}
	if left, err := os.ReadDir(home); err != nil || len(left) > 0 {
		t.Errorf("the demo has written to the user's home: %v, %v", left, err)
	}
}

func TestExitCodes(t *testing.T) {
	t.Parallel()
	idle, err := os.Executable() // see TestMain
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		args []string
		code int
		want string
	}{
		"a program that does nothing": {[]string{"-program", idle}, exitFailed, "error: THE DEMO FAILED: step 2 "},
		"no program":                  {[]string{"-program", filepath.Join(t.TempDir(), "missing")}, exitUsage, "hint: run make demo"},
		"a folder":                    {[]string{"-program", t.TempDir()}, exitUsage, "hint: run make demo"},
		"an argument":                 {[]string{built}, exitUsage, "-program FILE"},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := demoCommand(t, c.args...).CombinedOutput()
			if code := exitCode(t, err); code != c.code || !bytes.Contains(out, []byte(c.want)) || bytes.Contains(out, []byte("passed")) {
				t.Errorf("exit code %d, want %d and %q:\n%s", code, c.code, c.want, out)
			}
		})
	}
}
