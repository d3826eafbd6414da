//go:build tools

package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// checkout is a repository for a test, which has the tag tools because it needs git.
type checkout struct {
	repository
	t *testing.T
}

func newCheckout(t *testing.T) checkout {
	c := checkout{repository{dir: t.TempDir(), passed: filepath.Join(t.TempDir(), "passed")}, t}
	c.run("init", "--quiet")
	return c
}

func (c checkout) run(args ...string) {
	c.t.Helper()
	cmd := exec.Command("git", append([]string{"-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
	cmd.Dir, cmd.Env = c.dir, append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	if out, err := cmd.CombinedOutput(); err != nil {
		c.t.Fatalf("git %q: %v: %s", args, err, out)
	}
}

func (c checkout) write(file string) {
	c.t.Helper()
	if err := os.WriteFile(filepath.Join(c.dir, file), []byte(file), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func (c checkout) commit(file string) {
	c.t.Helper()
	c.write(file)
	c.run("add", "--all")
	c.run("commit", "--quiet", "--message", file)
}

// ci is a run of CI, during which something may happen.
func (c checkout) ci(passes bool, meanwhile func()) {
	c.t.Helper()
	if passed, err := c.record(func() bool { meanwhile(); return passes }); err != nil || passed != passes {
		c.t.Fatalf("passed: %t, %v, want %t", passed, err, passes)
	}
}

func (c checkout) want(situation, base, want string) {
	c.t.Helper()
	found, err := c.change(base, io.Discard)
	got := strings.Join(slices.Sorted(slices.Values(found.files)), ",")
	if found.everything {
		got = "everything"
	}
	if err != nil || got != want {
		c.t.Errorf("%s: %q, %v, want %q", situation, got, err, want)
	}
}

func TestToolChangeSinceABase(t *testing.T) {
	c := newCheckout(t)
	c.commit("a")
	c.commit("b")
	c.commit("c d")
	c.want("no base", "", "everything")
	c.want("a base", "HEAD~1", "c d")
	c.want("a base that the checkout lacks", strings.Repeat("0", 40), "everything")
	c.run("branch", "later")
	c.run("checkout", "--quiet", "HEAD~1")
	c.want("a base that came later", "later", "everything")
	c.run("checkout", "--quiet", "later")
	c.run("mv", "a", "e")
	c.commit("f")
	c.write("g")
	c.want("a moved file and a new one", "HEAD~1", "a,e,f,g")
	c.commit("go.mod")
	c.want("other dependencies", "HEAD~1", "everything")
}

func TestToolChangeSinceTheLastPass(t *testing.T) {
	c, nothing := newCheckout(t), func() {}
	c.commit("a")
	c.commit("b")
	c.ci(true, nothing)
	c.want("the same commit", "", "")
	c.run("commit", "--quiet", "--amend", "--message", "reworded")
	c.commit("c")
	c.want("a commit later", "", "c")
	c.want("an older base", "HEAD~2", "c")
	c.ci(false, nothing)
	c.want("after a failure", "", "c")
	c.write("d")
	c.ci(true, func() { c.run("clean", "--quiet", "--force") })
	c.want("after a pass with other files", "", "c")
	c.ci(true, func() { c.commit("d") })
	c.want("after a commit during the run", "", "c,d")
	c.ci(true, nothing)
	c.run("reset", "--quiet", "--hard", "HEAD~1")
	c.want("a pass that is not in the history", "", "c")
}
