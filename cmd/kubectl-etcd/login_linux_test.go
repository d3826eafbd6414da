package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// withLogin returns a command that runs a shell script in dir. Its kubeconfig has four contexts, and two users who log in with a script.
func withLogin(t *testing.T, dir, login, script string) *exec.Cmd {
	t.Helper()
	config := api.NewConfig()
	config.CurrentContext, config.Clusters["c"] = "0", &api.Cluster{Server: "https://" + etcdtest.FreeAddr(t)}
	for i := range 4 {
		user := strconv.Itoa(i % 2)
		config.Contexts[strconv.Itoa(i)] = &api.Context{Cluster: "c", AuthInfo: user}
		config.AuthInfos[user] = &api.AuthInfo{Exec: &api.ExecConfig{
			APIVersion: "client.authentication.k8s.io/v1", InteractiveMode: api.IfAvailableExecInteractiveMode, Command: "sh", Args: []string{"-c", login, user},
		}}
	}
	if err := clientcmd.WriteToFile(*config, filepath.Join(dir, "config")); err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), "sh", "-c", script)
	c.Dir, c.Env = dir, []string{"HOME=" + dir, "KUBECONFIG=" + filepath.Join(dir, "config"), "PATH=" + os.Getenv("PATH")}
	return c
}

// running returns the processes that a file names, and that have not ended.
func running(file string) (ids []int) {
	list, _ := os.ReadFile(file) // it may not exist yet
	for word := range strings.FieldsSeq(string(list)) {
		id, err := strconv.Atoi(word)
		stat, gone := os.ReadFile(fmt.Sprintf("/proc/%d/stat", id))
		if isThere := err == nil && gone == nil; isThere && !strings.Contains(string(stat), ") Z ") {
			ids = append(ids, id)
		}
	}
	return ids
}

func TestNoLoginProgramIsLeft(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out the limit of a login")
	const hangs = `sleep 100 & echo $$ $! >>logins; wait`
	for name, test := range map[string]struct {
		login, args string
		processes   int
		signal      os.Signal
	}{
		"after its limit":       {hangs, "--all-contexts", 4, nil},
		"interrupted":           {hangs, "--all-contexts", 4, os.Interrupt},
		"it ignores the signal": {`trap "" TERM; ` + hangs, "--all-contexts", 4, syscall.SIGTERM},
		"one context":           {hangs, "", 2, syscall.SIGTERM},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			logins, others := filepath.Join(dir, "logins"), filepath.Join(dir, "others")
			t.Cleanup(func() {
				for _, id := range append(running(logins), running(others)...) {
					_ = syscall.Kill(id, syscall.SIGKILL) // it may have ended
				}
			})
			c := withLogin(t, dir, test.login, `export KUBERNETES_EXEC_INFO=left-over; sleep 100 & echo $! >others; exec kubectl-etcd status `+test.args)
			if err := c.Start(); err != nil {
				t.Fatal(err)
			}
			for end := time.Now().Add(time.Minute); len(running(logins)) < test.processes; time.Sleep(10 * time.Millisecond) {
				if time.Now().After(end) {
					t.Fatal("the logins have not started")
				}
			}
			if test.signal != nil {
				if err := c.Process.Signal(test.signal); err != nil {
					t.Fatal(err)
				}
			}
			_ = c.Wait() // it fails
			if left, spared := running(logins), running(others); len(left) > 0 || len(spared) != 1 {
				t.Errorf("%v are left of the logins, and %v of the shell's own child", left, spared)
			}
		})
	}
}

func TestALoginProgramCanAskAtTheTerminal(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"", "--all-contexts"} {
		dir := t.TempDir()
		inner, outer := clitest.OpenTerminal(t)
		c := withLogin(t, dir, `read -r word </dev/tty; echo "$word" >>answers; exit 1`, "exec kubectl-etcd status "+args)
		c.Stdin, c.Stdout, c.Stderr, c.SysProcAttr = inner, inner, inner, &syscall.SysProcAttr{Setsid: true, Setctty: true}
		c.Env = append(c.Env, "NO_COLOR=1")
		if _, err := outer.WriteString(strings.Repeat("xxxxxx\n", 8)); err != nil {
			t.Fatal(err)
		}
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		_ = inner.Close()
		shown, _ := io.ReadAll(outer) // a terminal ends with an error
		_ = c.Wait()                  // the login fails
		if answers, err := os.ReadFile(filepath.Join(dir, "answers")); !strings.Contains(string(answers), "x") {
			t.Errorf("status %s: the login has read %q: %v\n%s", args, answers, err, shown)
		}
	}
}
