//go:build unix && tools

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

const (
	root   = "../.."
	module = "github.com/kubectl-etcd/kubectl-etcd"
)

// readLayers returns the packages of each layer in docs/architecture.md, from the top.
func readLayers(t *testing.T) (layers [][]string) {
	page, err := os.ReadFile(root + "/docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range regexp.MustCompile("(?m)^\\| (\\w*) ?\\| `([a-z/]+)` \\|").FindAllStringSubmatch(string(page), -1) {
		if row[1] != "" {
			layers = append(layers, nil)
		}
		layers[len(layers)-1] = append(layers[len(layers)-1], row[2])
	}
	return layers
}

// checkImports returns what the linter's rules for imports say about the module in dir.
func checkImports(t *testing.T, dir string) string {
	programs, err := binaries.Ensure(t.Context(), t.Output(), binaries.Linter)
	config, unknown := filepath.Abs(root + "/.golangci.yaml")
	if err := errors.Join(err, unknown); err != nil {
		t.Fatal(err)
	}
	linter := exec.CommandContext(t.Context(), filepath.Join(programs, "bin", "golangci-lint"), "run", "--config", config, "--enable-only", "depguard",
		"--max-issues-per-linter=0", "--max-same-issues=0", "--issues-exit-code=0", "--allow-parallel-runners", "--show-stats=false", "./pkg/...")
	linter.Dir, linter.Env = dir, append(os.Environ(), "GOLANGCI_LINT_CACHE="+t.TempDir())
	said, err := linter.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	return string(said)
}

func TestToolEveryPackageHasItsLayer(t *testing.T) {
	var packages []string
	err := fs.WalkDir(os.DirFS(root+"/pkg"), ".", func(name string, _ fs.DirEntry, err error) error {
		dir := filepath.Dir(name)
		forTests := strings.HasSuffix(dir, "test") || strings.Contains(dir, "testdata")
		if filepath.Ext(name) == ".go" && !forTests {
			packages = append(packages, dir)
		}
		return err
	})
	slices.Sort(packages)
	listed := slices.Sorted(slices.Values(slices.Concat(readLayers(t)...)))
	packages = slices.Compact(packages)
	if err != nil || !slices.Equal(listed, packages) {
		t.Errorf("docs/architecture.md lists\n%v\nand pkg has\n%v: %v", listed, packages, err)
	}
}

// In a module of empty packages, each one imports all those of the layers above it.
func TestToolEveryImportUpwardsFails(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	write("go.mod", "module "+module+"\n")
	var above, wrong []string
	for _, layer := range readLayers(t) {
		for _, name := range layer {
			text := "package " + filepath.Base(name) + "\n"
			for i, higher := range above {
				text += fmt.Sprintf("import _ %q\n", module+"/pkg/"+higher)
				wrong = append(wrong, fmt.Sprintf("pkg/%s/a.go:%d:8: import '%s/pkg/%s' is not allowed", name, i+2, module, higher))
			}
			write("pkg/"+name+"/a.go", text)
		}
		above = append(above, layer...)
	}
	said := checkImports(t, dir)
	missed := slices.DeleteFunc(slices.Clone(wrong), func(finding string) bool { return strings.Contains(said, finding) })
	if len(wrong) == 0 || len(missed) > 0 {
		t.Errorf("of %d wrong imports, the linter doesn't report:\n%s", len(wrong), strings.Join(missed, "\n"))
	}
}

// make lint reads only new lines, so it would miss an old import in a package that has changed its layer.
func TestToolNoImportIsWrong(t *testing.T) {
	if said := checkImports(t, root); strings.Contains(said, "(depguard)") {
		t.Error(said)
	}
}
