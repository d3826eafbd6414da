package main

import (
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// lastCommits is how far before the newest commit a change is taken to begin, if nothing tells where it does.
const lastCommits = 6 * time.Hour

// repository is the folder of a git checkout.
type repository string

// changedFiles returns the files that differ from where the change began, also those that are not committed, and says to
// log where that is. base is a commit that the change builds on, and may be empty.
func (r repository) changedFiles(base string, log io.Writer) ([]string, error) {
	start, why, err := r.start(base)
	if err != nil {
		return nil, err
	}
	list := []string{"diff", "--name-only", "--no-renames", "-z", start, "--"}
	if start == "" {
		list = []string{"ls-files", "-z"}
	}
	tracked, err := r.git(list...)
	if err != nil {
		return nil, err
	}
	added, err := r.git("ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	files := strings.FieldsFunc(tracked+added, func(c rune) bool { return c == 0 })
	_, _ = fmt.Fprintf(log, "%d files have changed %s\n", len(files), why)
	return files, nil
}

// start returns the commit before the change, or nothing if the history doesn't reach back that far.
func (r repository) start(base string) (commit, why string, err error) {
	head, err := r.git("rev-parse", "HEAD")
	if err != nil {
		return "", "", err
	}
	for _, other := range []string{base, "origin/main"} {
		if other == "" {
			continue
		}
		// This fails for a base that the checkout lacks, such as the commit before a forced push.
		if common, err := r.git("merge-base", "--end-of-options", "HEAD", other); err == nil && common != head {
			return common, "since " + other, nil
		}
	}
	stamp, err := r.git("log", "-1", "--format=%ct")
	if err != nil {
		return "", "", err
	}
	newest, err := strconv.ParseInt(stamp, 10, 64)
	if err != nil {
		return "", "", fmt.Errorf("read the time of the newest commit: %w", err)
	}
	before := time.Unix(newest, 0).Add(-lastCommits)
	commit, err = r.git("rev-list", "-1", "--first-parent", "--before="+before.Format(time.RFC3339), "HEAD")
	return commit, fmt.Sprintf("in the commits of the last %.0f hours of the history", lastCommits.Hours()), err
}

func (r repository) git(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Dir, cmd.Stderr = string(r), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("find the changed files: git %s: %w: %s", args[0], err, stderr.String())
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}
