package docs

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// goMod is the part of go.mod that decides whether go install accepts a package at a version.
type goMod struct {
	Module           module
	Replace, Exclude []json.RawMessage
}

type module struct{ Path string }

// TestGoInstall: the documented go install commands name this module's program, and go.mod has
// no directive that makes them fail (https://go.dev/ref/mod#go-install).
func TestGoInstall(t *testing.T) {
	t.Chdir("../..")
	read(t, "go.mod") // the test cache sees only the files that this process opens
	out, err := exec.CommandContext(t.Context(), "go", "mod", "edit", "-json").Output()
	if err != nil {
		t.Fatalf("go mod edit -json: %v", err)
	}
	var mod goMod
	if err := json.Unmarshal(out, &mod); err != nil {
		t.Fatal(err)
	}
	if len(mod.Replace)+len(mod.Exclude) > 0 {
		t.Errorf("go install refuses a go.mod with replace or exclude; remove them: %s %s", mod.Replace, mod.Exclude)
	}

	install := regexp.MustCompile(`go install (\S+)@main`)
	for _, page := range []string{"README.md", "docs/install.md"} {
		commands := install.FindAllStringSubmatch(read(t, page), -1)
		if len(commands) == 0 {
			t.Errorf("%s has no go install command", page)
		}
		for _, command := range commands {
			dir, ours := strings.CutPrefix(command[1], mod.Module.Path+"/")
			if !ours || !strings.Contains(read(t, filepath.Join(dir, "main.go")), "\npackage main\n") {
				t.Errorf("%s: %s is not a program of %s", page, command[1], mod.Module.Path)
			}
		}
	}
}
