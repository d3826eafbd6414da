package node_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// local returns this machine's shell, with a folder of the test's in the place of Home.
func local(t *testing.T) (shell node.Shell, home string) {
	home = filepath.Join(t.TempDir(), "home")
	return func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
		c := exec.CommandContext(ctx, "sh", "-c", strings.NewReplacer(node.ProgramHome, home, node.MinikubeHome, home+"-minikube").Replace(script))
		c.Stdin, c.Stdout = stdin, stdout
		return c.Run()
	}, home
}

func TestCopy(t *testing.T) {
	program, err := node.ProgramFinder{Self: "/bin/true"}.Load(t.Context(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	shell, home := local(t)
	file := strings.Replace(program.Path(), node.ProgramHome, home, 1)
	cut := func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
		if stdin != nil {
			stdin = io.LimitReader(stdin, 1000)
		}
		return shell(ctx, script, stdin, stdout)
	}
	err = program.Copy(t.Context(), cut, func() {})
	if left, _ := os.ReadDir(filepath.Dir(file)); err == nil || len(left) > 0 {
		t.Fatalf("a transfer that broke off leaves %v: %v", left, err)
	}
	killed, running := filepath.Join(filepath.Dir(file), "new.0"), filepath.Join(filepath.Dir(file), "new.1")
	if err := errors.Join(os.WriteFile(killed, nil, 0o600), os.WriteFile(running, nil, 0o600), os.Chtimes(killed, time.Time{}, time.Now().Add(-time.Hour))); err != nil {
		t.Fatal(err)
	}
	copies := 0
	for _, before := range []func() error{func() error { return nil }, func() error { return nil }, func() error { return os.Truncate(file, 9) }} {
		if err := errors.Join(before(), program.Copy(t.Context(), shell, func() { copies++ })); err != nil {
			t.Fatal(err)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(file), "new.*")); len(left) != 1 || left[0] != running {
		t.Errorf("want only the transfer that may still run: %v", left)
	}
	got, _ := os.ReadFile(file)
	if want, _ := os.ReadFile("/bin/true"); copies != 2 || !bytes.Equal(got, want) {
		t.Errorf("%d transfers, want the first and one for the damaged copy; it has %d bytes of %d", copies, len(got), len(want))
	}
}

func TestCopyWhoseEndIsNeverReported(t *testing.T) {
	for arrives, want := range map[bool]error{true: nil, false: deadline.ErrSilent} {
		synctest.Test(t, func(t *testing.T) {
			program, err := node.ProgramFinder{Self: "/bin/true"}.Load(t.Context(), "", nil)
			must(t, err)
			shell, _ := local(t)
			silent := func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
				if stdin == nil {
					return shell(ctx, script, nil, stdout)
				}
				if arrives {
					must(t, shell(ctx, script, stdin, stdout))
				}
				<-ctx.Done()
				return ctx.Err()
			}
			if err := program.Copy(t.Context(), silent, func() {}); !errors.Is(err, want) {
				t.Errorf("the file arrives: %t: %v, want %v", arrives, err, want)
			}
		})
	}
}

func TestProgramsThatCannotRun(t *testing.T) {
	finder := node.ProgramFinder{Self: "/bin/true"}
	if _, err := finder.LoadForPod(t.Context(), "", podsOn(runtime.GOARCH)); !errors.Is(err, node.ErrDynamic) {
		t.Error(err)
	}
	if _, err := finder.Load(t.Context(), "/dev/zero", nil); !errors.Is(err, node.ErrBuild) {
		t.Error(err)
	}
	program, err := finder.Load(t.Context(), "", nil)
	must(t, err)
	if err := program.Copy(t.Context(), fakeNode("mips", nil), func() {}); !errors.Is(err, node.ErrBuild) || !strings.Contains(err.Error(), "mips") {
		t.Error(err)
	}
}

// A copy is labelled and started each time, because the node may have changed since it got the file.
func TestCopyIsStarted(t *testing.T) {
	dir := folder(t, map[string][]byte{"kubectl-etcd": fake(runtime.GOARCH, "v1")})
	program, err := node.ProgramFinder{Self: filepath.Join(dir, "kubectl-etcd")}.LoadForPod(t.Context(), "", nil)
	must(t, err)
	shell, home := local(t)
	mounts, labels := filepath.Join(dir, "mounts"), filepath.Join(dir, "labels")
	selinux := func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
		return shell(ctx, `chcon() { echo "$@" >>`+labels+`; false; }; `+strings.ReplaceAll(script, "/proc/self/mounts", mounts), stdin, stdout)
	}
	parent := filepath.Dir(home)
	for table, want := range map[string]string{
		"a / ext4 rw 0 0\nb " + parent + " xfs rw,noexec,nodev 0 0\nc " + home + "2 xfs rw 0 0\n": parent,
		"a / ext4 rw,noexec 0 0\nb " + home + " xfs rw 0 0\n":                                     "",
	} {
		must(t, os.WriteFile(mounts, []byte(table), 0o600))
		err := program.Copy(t.Context(), selinux, func() {})
		if failed, ok := errors.AsType[*node.StartError](err); !ok || failed.Mount != want || !strings.Contains(err.Error(), want) {
			t.Errorf("with the mounts %q: %v", table, err)
		}
	}
	label := "-t container_file_t " + strings.Replace(program.Path(), node.ProgramHome, home, 1) + "\n"
	if got, _ := os.ReadFile(labels); string(got) != label+label {
		t.Errorf("chcon got %q", got)
	}
}

func TestPruneOnMinikube(t *testing.T) {
	shell, home := local(t)
	if err := os.MkdirAll(filepath.Join(home+"-minikube", strings.Repeat("a", 64)), 0o700); err != nil {
		t.Fatal(err)
	}
	err := node.PrunePrograms(t.Context(), shell, nil, 0)
	if _, there := os.Stat(home + "-minikube"); err != nil || there == nil {
		t.Errorf("the copy is still there: %v", err)
	}
}

func TestPrune(t *testing.T) {
	shell, home := local(t)
	build := func(digit string) string { return strings.Repeat(digit, 64) }
	for age, name := range []string{build("a"), build("b"), build("c"), build("d"), "job"} {
		at := time.Now().Add(-time.Duration(age) * time.Hour)
		if err := errors.Join(os.MkdirAll(filepath.Join(home, name), 0o700), os.Chtimes(filepath.Join(home, name), at, at)); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		used  []string
		spare int
		want  []string
	}{
		{[]string{node.ProgramHome + "/" + build("d") + "/kubectl-etcd"}, 1, []string{build("a"), build("d"), "job"}},
		{nil, 0, []string{"job"}},
	} {
		err := node.PrunePrograms(t.Context(), shell, step.used, step.spare)
		entries, _ := os.ReadDir(home)
		var left []string
		for _, e := range entries {
			left = append(left, e.Name())
		}
		if err != nil || !slices.Equal(left, step.want) {
			t.Errorf("%v are left, want %v: %v", left, step.want, err)
		}
	}
}
