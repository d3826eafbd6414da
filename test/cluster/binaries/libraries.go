//go:build unix

package binaries

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var missingLibrary = regexp.MustCompile(`(?m)^Inst (lib\S+) \(`)

// withLibraries returns a func that unpacks packages, and those of their libraries that this machine lacks.
func withLibraries(packages ...string) func(context.Context, io.Writer, string) error {
	return func(ctx context.Context, log io.Writer, dir string) error {
		if err := unpack(ctx, log, dir, packages...); err != nil {
			return err
		}
		simulate := slices.Concat([]string{"install", "--simulate", "--no-install-recommends"}, packages)
		plan, err := exec.CommandContext(ctx, "apt-get", simulate...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("find the libraries of %s: %w: %s", packages[0], err, plan)
		}
		var libraries []string
		for _, line := range missingLibrary.FindAllStringSubmatch(string(plan), -1) {
			libraries = append(libraries, line[1])
		}
		if len(libraries) == 0 {
			return nil
		}
		return unpack(ctx, log, dir, libraries...)
	}
}

// Libraries returns the variable, as NAME=VALUE, with which the programs of an unpacked set find its libraries.
func Libraries(dir string) string {
	folders := []string{filepath.Join(dir, "usr/lib")}
	for _, pattern := range []string{"lib/*-linux-gnu", "usr/lib/*-linux-gnu", "usr/lib/*-linux-gnu/ceph"} {
		found, _ := filepath.Glob(filepath.Join(dir, pattern)) // it fails only for a malformed pattern
		folders = append(folders, found...)
	}
	return "LD_LIBRARY_PATH=" + strings.Join(folders, ":")
}
