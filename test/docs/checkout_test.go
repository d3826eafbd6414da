//go:build tools

package docs

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Git for Windows writes CRLF by default, which a node's shell refuses in the scripts that the program contains.
func TestToolCheckoutOnWindows(t *testing.T) {
	run := func(dir, name string, args ...string) string {
		t.Helper()
		c := exec.Command(name, args...)
		c.Dir = dir
		out, err := c.Output()
		if err != nil {
			t.Fatalf("%s %v: %v", name, args, err)
		}
		return string(out)
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	const format = `{{if and .Module .Module.Main}}{{range .EmbedFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}`
	embedded := strings.Split(strings.TrimSpace(run(root, "go", "list", "-deps", "-f", format, "./cmd/kubectl-etcd")), "\n")
	if len(embedded) < 2 {
		t.Fatalf("the program contains only %q", embedded)
	}
	repository, checkout := t.TempDir(), t.TempDir()
	want := map[string][]byte{}
	for _, file := range append(embedded, filepath.Join(root, ".gitattributes")) {
		name := strings.TrimPrefix(file, root)
		if want[name], err = os.ReadFile(file); err == nil {
			err = os.MkdirAll(filepath.Dir(repository+name), 0o700)
		}
		if err == nil {
			err = os.WriteFile(repository+name, want[name], 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	run(repository, "git", "init", "--quiet")
	run(repository, "git", "add", ".")
	run(repository, "git", "-c", "core.autocrlf=true", "checkout-index", "--all", "--prefix="+checkout+"/")
	for name, content := range want {
		if got, err := os.ReadFile(checkout + name); err != nil || !bytes.Equal(got, content) || bytes.Contains(got, []byte("\r\n")) {
			t.Errorf("%s has other line ends: %v", name, err)
		}
	}
}
