// Newcode checks the Go lines that are newer than a commit, also those that are not committed yet. It reports lines over
// 160 columns, conditions that assign to an outer variable, and those with three or more && and ||. make lint runs it.
//
// These rules are newer than those in .golangci.yaml, and one run of golangci-lint compares with only one commit.
//
// Usage:
//
//	go run ./test/newcode COMMIT
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: go run ./test/newcode COMMIT")
		os.Exit(2)
	}
	if err := run(context.Background(), ".", os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run checks what is newer than the commit base below the folder dir. Its error has a line for each finding.
func run(ctx context.Context, dir, base string) error {
	added, err := addedSince(ctx, dir, base)
	if err != nil {
		return err
	}
	var all []error
	for _, name := range slices.Sorted(maps.Keys(added)) {
		if slices.Contains(strings.Split(name, "/"), "testdata") {
			continue
		}
		source, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		findings, err := check(name, source)
		if err != nil {
			return err
		}
		for _, f := range findings {
			if slices.ContainsFunc(added[name], f.lines.overlaps) {
				all = append(all, fmt.Errorf("%s:%d: %s", name, f.lines.first, f.text))
			}
		}
	}
	return errors.Join(all...)
}

// addedSince returns the lines of each Go file that differ from the commit base.
func addedSince(ctx context.Context, dir, base string) (map[string][]lineRange, error) {
	if _, err := git(ctx, dir, "cat-file", "-e", base+"^{commit}"); err != nil {
		return nil, fmt.Errorf("find the commit %s, after which code is new: %w\nin a shallow clone, run: git fetch --unshallow", base, err)
	}
	// The flags overrule the user's settings of git.
	diff, err := git(ctx, dir, "diff", "--unified=0", "--inter-hunk-context=0", "--find-renames", "-l0", "--relative", "--no-prefix",
		"--no-color", "--no-ext-diff", "--no-textconv", base, "--", "*.go")
	if err != nil {
		return nil, err
	}
	untracked, err := git(ctx, dir, "ls-files", "--others", "--exclude-standard", "--", "*.go")
	if err != nil {
		return nil, err
	}
	added := parseDiff(diff)
	for name := range strings.Lines(untracked) {
		added[strings.TrimSuffix(name, "\n")] = []lineRange{wholeFile()}
	}
	return added, nil
}

var hunkHeader = regexp.MustCompile(`^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)

// parseDiff returns the lines that a diff without context and without prefixes adds to each file.
func parseDiff(diff string) map[string][]lineRange {
	added := map[string][]lineRange{}
	name := ""
	for line := range strings.Lines(diff) {
		hunk := hunkHeader.FindStringSubmatch(line)
		switch {
		case strings.HasPrefix(line, "diff --git "):
			name = ""
		case name == "" && strings.HasPrefix(line, "+++ "): // later, such a line is content
			name = strings.TrimSpace(strings.TrimPrefix(line, "+++ "))
		case hunk != nil && hunk[2] != "0":
			first, _ := strconv.Atoi(hunk[1]) // the pattern allows only digits
			count, _ := strconv.Atoi(hunk[2]) // git leaves out a 1
			added[name] = append(added[name], lineRange{first, first + max(count, 1) - 1})
		}
	}
	return added
}

func git(ctx context.Context, dir string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "git", append([]string{"-c", "core.quotePath=false"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), nil
}
