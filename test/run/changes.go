package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// change is what CI has to test.
type change struct {
	files []string
	// everything means that every feature may be affected, so files doesn't matter.
	everything bool
}

// repository is a git checkout.
type repository struct {
	dir string
	// passed is a folder with an empty file for each commit that has passed CI on this machine. The file is named after
	// the commit's tree, so that it still counts in another clone, and after a commit's message was reworded.
	passed string
}

// change returns what differs from the last commit that passed CI, also if it is not committed, and says to log which
// commit that is. base names such a commit, and may be empty.
func (r repository) change(base string, log io.Writer) (change, error) {
	start, err := r.lastPassed(base)
	if err != nil {
		return change{}, err
	}
	if start == "" {
		_, _ = fmt.Fprintln(log, "no earlier commit is known to have passed CI, so every feature is tested; CI_BASE can name one")
		return change{everything: true}, nil
	}
	tracked, err := r.git("diff", "--name-only", "--no-renames", "-z", start, "--")
	if err != nil {
		return change{}, err
	}
	added, err := r.git("ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return change{}, err
	}
	files := strings.FieldsFunc(tracked+added, func(c rune) bool { return c == 0 })
	_, _ = fmt.Fprintf(log, "files changed since %.8s, which has passed CI: %d\n", start, len(files))
	return change{files: files, everything: slices.Contains(files, "go.mod")}, nil
}

// lastPassed returns the newest commit in the checkout's history that is known to have passed, or nothing.
func (r repository) lastPassed(base string) (string, error) {
	// This fails for a base that the checkout lacks, such as the commit before a forced push.
	named, _ := r.git("rev-parse", "--verify", "--end-of-options", base+"^{commit}")
	history, err := r.git("log", "--format=%H %T", "--topo-order", "HEAD")
	if err != nil {
		return "", err
	}
	for line := range strings.SplitSeq(history, "\n") {
		commit, tree, _ := strings.Cut(line, " ")
		if _, err := os.Stat(filepath.Join(r.passed, tree)); err == nil || commit == named {
			return commit, nil
		}
	}
	return "", nil
}

// cleanTree returns the tree of the checkout's commit, or nothing if the files differ from it.
func (r repository) cleanTree() (string, error) {
	if status, err := r.git("status", "--porcelain"); err != nil || status != "" {
		return "", err
	}
	return r.git("rev-parse", "HEAD^{tree}")
}

// record calls test. If that passes, and the files were those of one commit before and after, it records that commit.
func (r repository) record(test func() bool) (passed bool, err error) {
	before, err := r.cleanTree()
	if err != nil || !test() {
		return false, err
	}
	after, err := r.cleanTree()
	if err != nil || before == "" || after != before {
		return true, err
	}
	if err := os.MkdirAll(r.passed, 0o755); err != nil {
		return true, err
	}
	return true, os.WriteFile(filepath.Join(r.passed, after), nil, 0o644)
}

func (r repository) git(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Dir, cmd.Stderr = r.dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("find the changed files: git %s: %w: %s", args[0], err, stderr.String())
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}
