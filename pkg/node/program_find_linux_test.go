package node_test

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// fake returns the ELF header of a static program, and a version as the linker stores it. For any other architecture, it
// is a program for another system.
func fake(architecture, version string) []byte {
	header := make([]byte, 64)
	if machine := map[string]byte{"amd64": 62, "arm64": 183}[architecture]; machine != 0 {
		copy(header, "\x7fELF\x02\x01\x01")
		header[16], header[18], header[20], header[52] = 2, machine, 1, 64
	}
	return append(header, version+"\x00"...)
}

func packed(t *testing.T, content []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Comment = "from the release"
	_, err := w.Write(content)
	must(t, errors.Join(err, w.Close()))
	return out.Bytes()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// folder returns a new folder with these files.
func folder(t *testing.T, files map[string][]byte) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		file := filepath.Join(dir, name)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600)))
	}
	return dir
}

func podsOn(architectures ...string) (pods []discover.Pod) {
	for i, a := range architectures {
		pods = append(pods, discover.Pod{Node: fmt.Sprint("node", i), Architecture: a, NodeReady: true})
	}
	return pods
}

// fakeNode returns the shell of a node with a processor, which keeps what it is sent.
func fakeNode(uname string, got *[]byte) node.Shell {
	return func(_ context.Context, _ string, stdin io.Reader, stdout io.Writer) (err error) {
		if stdin != nil {
			*got, err = io.ReadAll(stdin)
			return err
		}
		_, err = io.WriteString(stdout, "Welcome!\n"+uname+" \n")
		return err
	}
}

func TestReleaseServesMixedNodes(t *testing.T) {
	amd, arm := packed(t, fake("amd64", "v2.0.0")), packed(t, fake("arm64", "v2.0.0"))
	mac := folder(t, map[string][]byte{"store/kubectl-etcd": fake("", "v2.0.0"), "store/linux-amd64-kubectl-etcd.gz": amd, "store/linux-arm64-kubectl-etcd.gz": arm})
	link := filepath.Join(t.TempDir(), "kubectl-etcd")
	must(t, os.Symlink(filepath.Join(mac, "store/kubectl-etcd"), link))
	finder := node.ProgramFinder{Version: "v2.0.0", Self: link, Notice: func(w warning.Warning) { t.Errorf("it says %q", w) }}
	load := func(pods []discover.Pod) *node.Binary {
		program, err := finder.LoadForPod(t.Context(), "", pods)
		must(t, err)
		return program
	}
	for _, pods := range [][]discover.Pod{podsOn("amd64", "arm64"), nil} { // by SSH, only the nodes say what they are
		var first, second []byte
		program, targets := load(pods), []node.Target{{Shell: fakeNode("x86_64", &first)}, {Shell: fakeNode("aarch64", &second)}}
		must(t, errors.Join(program.Install(t.Context(), targets, program.Path(), func(string) {}, func(int) error { return nil })...))
		if !bytes.Equal(first, amd) || !bytes.Equal(second, arm) {
			t.Errorf("with the pods %v, the nodes did not get their files as they are", pods)
		}
	}
	mixed, plain := load(podsOn("amd64", "arm64")).Path(), load(podsOn("amd64", "amd64")).Path()
	finder.Self = filepath.Join(folder(t, map[string][]byte{"kubectl-etcd": fake("arm64", "v2.0.0"), "linux-amd64-kubectl-etcd.gz": amd}), "kubectl-etcd")
	if mixed == plain || load(podsOn("arm64", "amd64")).Path() != mixed || load(podsOn("amd64")).Path() != plain {
		t.Error("the path must depend on the nodes' builds, and not on the laptop")
	}
}

func TestWhichBuildIsUsed(t *testing.T) {
	type files = map[string][]byte
	const beside = "linux-arm64-kubectl-etcd.gz"
	arm, old := fake("arm64", "v2.0.0"), fake("arm64", "v1.0.0")
	for name, c := range map[string]struct {
		files          files
		version, given string
		shared, mixed  bool
		says, fails    string
	}{
		"none":                       {fails: "node0: the node needs another build of kubectl-etcd: for Linux on arm64"},
		"make linux":                 {files: files{"linux-arm64/kubectl-etcd": arm}},
		"go install":                 {files: files{"linux_arm64/kubectl-etcd": arm}},
		"a changed checkout":         {files: files{"linux-arm64/kubectl-etcd": fake("arm64", "abc-dirty")}, version: "abc-dirty", says: "note: "},
		"left by an older version":   {files: files{beside: packed(t, old)}, fails: "is another version, and this program is v2.0.0"},
		"an older one and the right": {files: files{beside: packed(t, old), "linux-arm64/kubectl-etcd": arm}},
		"cut off":                    {files: files{beside: packed(t, arm)[:40]}, fails: "is damaged"},
		"with the wrong name":        {files: files{beside: packed(t, fake("amd64", "v2.0.0"))}, fails: "on arm64"},
		"in a folder of all users":   {files: files{beside: packed(t, arm)}, shared: true, fails: "on arm64"},
		"named":                      {files: files{"f": arm}, given: "f"},
		"named, for some nodes":      {files: files{"f": arm}, given: "f", mixed: true},
		"named and older":            {files: files{"f": old}, given: "f", says: "warning: "},
		"older, for some nodes":      {files: files{"f": old}, given: "f", mixed: true, says: "warning: ", fails: "f is for arm64"},
		"named, for a Mac":           {files: files{"f": fake("", "v2.0.0")}, given: "f", fails: "f is not a program for Linux"},
		"named, a folder":            {files: files{"f/g": nil}, given: "f", fails: "f is not a program"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, said, pods := folder(t, c.files), "", podsOn("arm64")
			finder := node.ProgramFinder{Version: "v2.0.0", Self: filepath.Join(dir, "kubectl-etcd"), Notice: func(w warning.Warning) { said += w.Line() }}
			if c.version != "" {
				finder.Version = c.version
			}
			must(t, os.WriteFile(finder.Self, fake("amd64", finder.Version), 0o600))
			if c.given != "" {
				c.given = filepath.Join(dir, c.given)
			}
			if c.shared {
				must(t, os.Chmod(dir, 0o777|os.ModeSticky))
			}
			if c.mixed {
				pods = podsOn("arm64", "amd64")
			}
			_, err := finder.Load(t.Context(), c.given, append(pods, discover.Pod{Node: "lost", Architecture: "s390x"}))
			if (err != nil) != (c.fails != "") || err != nil && (!errors.Is(err, node.ErrBuild) || !strings.Contains(err.Error(), c.fails)) {
				t.Errorf("got %v, want %q", err, c.fails)
			}
			if (said != "") != (c.says != "") || !strings.HasPrefix(said, c.says) {
				t.Errorf("it says %q, want %q", said, c.says)
			}
		})
	}
}

// publish returns a module proxy with versions of the program example.com/tool.
func publish(t *testing.T, versions ...string) string {
	t.Helper()
	const module = "module example.com/tool\n\ngo 1.26\n"
	files := map[string][]byte{"example.com/tool/@v/list": []byte(strings.Join(versions, "\n"))}
	for _, v := range versions {
		var archive bytes.Buffer
		w := zip.NewWriter(&archive)
		for name, text := range map[string]string{"go.mod": module, "main.go": "package main\n\nvar version string\n\nfunc main() { println(version) }\n"} {
			file, err := w.Create("example.com/tool@" + v + "/" + name)
			must(t, err)
			_, err = io.WriteString(file, text)
			must(t, err)
		}
		must(t, w.Close())
		at := "example.com/tool/@v/" + v
		files[at+".zip"], files[at+".mod"], files[at+".info"] = archive.Bytes(), []byte(module), fmt.Appendf(nil, `{"Version":%q}`, v)
	}
	return "file://" + folder(t, files)
}

func TestAfterGoInstall(t *testing.T) {
	needs.Time(t, "it builds a program")
	for name, value := range map[string]string{
		"GOPROXY": publish(t, "v1.0.0", "v1.2.0"), "GOSUMDB": "off", "GOPRIVATE": "none.example", "GONOPROXY": "none.example", "GOFLAGS": "-modcacherw -trimpath",
		"GOPATH": t.TempDir(), "GOMODCACHE": t.TempDir(), "GOBIN": t.TempDir(), "CGO_ENABLED": "0",
	} {
		t.Setenv(name, value)
	}
	install := func(args ...string) []byte {
		if out, err := exec.Command("go", append([]string{"install"}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		content, err := os.ReadFile(filepath.Join(os.Getenv("GOBIN"), "tool"))
		must(t, err)
		return content
	}
	own, old := install("example.com/tool@v1.2.0"), install("example.com/tool@v1.0.0")
	stamped := install("-ldflags=-s -w -X main.version=v1.2.7", "example.com/tool@v1.2.0")
	own[7] = 9 // for FreeBSD
	dir := folder(t, map[string][]byte{"tool": own, "linux_" + runtime.GOARCH + "/kubectl-etcd": old, "stamped": stamped})
	asked, agrees, said := 0, false, ""
	finder := node.ProgramFinder{
		Version: "v1.2.0", Self: filepath.Join(dir, "tool"), Cache: t.TempDir(), Notice: func(w warning.Warning) { said += w.Line() },
		Agree: func(context.Context, string) (bool, error) { asked++; return agrees, nil },
	}
	pods := podsOn(runtime.GOARCH, runtime.GOARCH)
	_, err := finder.LoadForPod(t.Context(), "", pods)
	if missing, ok := errors.AsType[*node.MissingBuildError](err); !ok || !missing.CanBuild || missing.Package != "example.com/tool@v1.2.0" ||
		!strings.Contains(err.Error(), "is version v1.0.0") {
		t.Fatalf("without consent: %v", err)
	}
	agrees = true
	t.Setenv("GOPROXY", "off")
	for range 2 {
		program, err := finder.LoadForPod(t.Context(), "", pods)
		must(t, err)
		shell, _ := local(t)
		must(t, program.Copy(t.Context(), shell, func() {}))
	}
	if asked != 2 {
		t.Errorf("%d questions, want none once the build is kept", asked)
	}
	for version, warns := range map[string]bool{"v1.2.7": false, "v1.2.8": true} { // as a release sets it
		finder.Version, said = version, ""
		if _, err := finder.Load(t.Context(), filepath.Join(dir, "stamped"), pods); err != nil || (said != "") != warns {
			t.Errorf("%s says %q: %v", version, said, err)
		}
	}
}
