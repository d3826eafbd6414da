//go:build release

package release

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

func packageName(arch, format string) string {
	return fmt.Sprintf("kubectl-etcd_%s_linux_%s.%s", version, arch, format)
}

func TestDebInstalls(t *testing.T) {
	for _, arch := range []string{"amd64", "arm64"} {
		system, deb := t.TempDir(), filepath.Join(dist, packageName(arch, "deb"))
		if got := command(t, nil, "dpkg-deb", "--show", "--showformat=v${Version} ${Architecture}", deb); got != version+" "+arch {
			t.Errorf("%s is %s", deb, got)
		}
		dpkg := []string{"--root=" + system, "--log=" + os.DevNull, "--force-not-root,architecture,bad-path"}
		command(t, nil, "dpkg", append(dpkg, "--install", deb)...)
		wantInstalled(t, system, arch)
		command(t, nil, "dpkg", append(dpkg, "--purge", "kubectl-etcd")...)
		wantRemoved(t, system)
	}
}

func TestRPMInstalls(t *testing.T) {
	tools, err := binaries.Ensure(t.Context(), t.Output(), binaries.RPM)
	if err != nil {
		t.Fatal(err)
	}
	for arch, machine := range map[string]string{"amd64": "x86_64", "arm64": "aarch64"} {
		system := t.TempDir()
		rpm := func(args ...string) string {
			env := []string{binaries.Libraries(tools), "RPM_CONFIGDIR=" + filepath.Join(tools, "usr/lib/rpm")}
			return command(t, env, filepath.Join(tools, "usr/bin/rpm"), append([]string{"--root", system, "--dbpath", "/rpm"}, args...)...)
		}
		rpm("--install", "--noplugins", "--force-debian", "--ignorearch", filepath.Join(dist, packageName(arch, "rpm")))
		if got := rpm("--query", "--queryformat=v%{VERSION} %{ARCH}", "kubectl-etcd"); got != version+" "+machine {
			t.Errorf("the rpm for %s is %s", arch, got)
		}
		wantInstalled(t, system, arch)
		rpm("--erase", "--noplugins", "kubectl-etcd")
		wantRemoved(t, system)
	}
}

// wantInstalled checks that the system has the archive's builds side by side, where the program looks for them.
func wantInstalled(t *testing.T, system, arch string) {
	t.Helper()
	bin := filepath.Join(system, "usr/bin")
	program, err := filepath.EvalSymlinks(filepath.Join(bin, "kubectl-etcd"))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range unpack(t, archiveOf("linux/"+arch)) {
		path := filepath.Join(filepath.Dir(program), name)
		if name == "LICENSE" {
			path = filepath.Join(system, "usr/share/doc/kubectl-etcd/copyright")
		}
		if !bytes.Equal(readFile(t, path), want.content) {
			t.Errorf("%s differs from the archive's %s", path, name)
		}
	}
	if arch != runtime.GOARCH {
		return
	}
	env := []string{"KUBECONFIG=" + os.DevNull, "PATH=" + bin}
	if got := command(t, env, "kubectl", "etcd", "version", "-o", "jsonpath={.version}"); got != version {
		t.Errorf("kubectl etcd version says %q", got)
	}
	if words := command(t, env, "kubectl", "__complete", "etcd", "stat"); !strings.Contains(words, "status") {
		t.Errorf("kubectl completes %s", words)
	}
}

func wantRemoved(t *testing.T, system string) {
	t.Helper()
	if err := fs.WalkDir(os.DirFS(system), ".", func(path string, _ fs.DirEntry, err error) error {
		if strings.Contains(path, "kubectl") {
			t.Errorf("%s is still there", path)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}
