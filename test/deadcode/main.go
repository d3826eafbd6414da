// Deadcode reports the functions below cmd and pkg that the program never reaches, even if tests call them. It also
// reports the exceptions that are no longer needed. make lint runs it, in the module's folder.
//
// It runs golang.org/x/tools/cmd/deadcode, which tool/go.mod pins. That counts every exported method of a type that is
// put into an interface as reached, because reflection could call it.
//
// Usage:
//
//	go run ./test/deadcode
package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	if err := run(context.Background(), ".", "test/deadcode/tool", exceptions); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run checks the module in dir, with the tool that the module in toolDir pins. Its error has a line for each finding.
func run(ctx context.Context, dir, toolDir string, allowed map[string]string) error {
	bin, err := os.MkdirTemp("", "deadcode-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(bin) //nolint:errcheck // a temporary folder
	build := exec.CommandContext(ctx, "go", "-C", toolDir, "build", "-o", bin, "tool")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build deadcode: %w\n%s", err, out)
	}
	const format = `{{range .Funcs}}{{println .Position.File .Position.Line .Name}}{{end}}`
	find := exec.CommandContext(ctx, filepath.Join(bin, "deadcode"), "-f", format, "./cmd/...", "./pkg/...")
	// Linux has all of the program's features, and one system gives the same answer on every machine.
	find.Dir, find.Env, find.Stderr = dir, append(os.Environ(), "GOOS=linux", "CGO_ENABLED=0"), os.Stderr
	out, err := find.Output()
	if err != nil {
		return fmt.Errorf("run deadcode: %w", err)
	}
	return judge(string(out), allowed)
}

// judge compares lines with the file, the line and the name of a dead function with the exceptions.
func judge(lines string, allowed map[string]string) error {
	var findings []error
	stale := maps.Clone(allowed)
	for text := range strings.Lines(lines) {
		var file, name string
		var line int
		if _, err := fmt.Sscan(text, &file, &line, &name); err != nil {
			return fmt.Errorf("read deadcode's line %q: %w", text, err)
		}
		folder := path.Dir(filepath.ToSlash(file))
		function := folder + "." + name
		switch {
		case strings.HasPrefix(folder, "test/"): // a package that supports tests has imported it
		case allowed[folder] != "":
			delete(stale, folder)
		case allowed[function] != "":
			delete(stale, function)
		default:
			findings = append(findings, fmt.Errorf("%s:%d: the program never reaches %s: delete it, and test what the program calls", file, line, name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(stale)) {
		findings = append(findings, fmt.Errorf("test/deadcode/exceptions.go: %s is reached or gone: delete its exception", name))
	}
	return errors.Join(findings...)
}
