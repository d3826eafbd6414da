//go:build unix

package binaries

import (
	"bufio"
	"context"
	_ "embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

//go:embed pause/pause.c
var pauseSource []byte

// unpackDebian creates the root file system of a node. It unpacks the packages instead of
// installing them, so that the system stays unchanged and no containerd service is started.
func unpackDebian(ctx context.Context, log io.Writer, dir string) error {
	if err := unpack(ctx, log, dir, "containerd", "runc", "containernetworking-plugins", "busybox-static", "libseccomp2"); err != nil {
		return err
	}
	if bin := filepath.Join(dir, "bin"); !isDir(bin) { // since Debian 13 and Ubuntu 24.04, busybox is in /usr/bin
		return os.Symlink("usr/bin", bin)
	}
	return nil
}

// unpackEtcd34 takes etcd from Debian's package, because 3.4 can't be built as a module.
func unpackEtcd34(ctx context.Context, log io.Writer, dir string) error {
	if err := unpack(ctx, log, dir, "etcd-server"); err != nil {
		return err
	}
	return os.Rename(filepath.Join(dir, "usr", "bin", "etcd"), filepath.Join(dir, "etcd"))
}

// unpackQEMU also takes qemu-user if the package has only links to its programs, as since Debian 13.
func unpackQEMU(ctx context.Context, log io.Writer, dir string) error {
	if err := unpack(ctx, log, dir, "qemu-user-static"); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, "usr", "bin", "qemu-aarch64-static")); err == nil {
		return nil
	}
	return unpack(ctx, log, dir, "qemu-user")
}

// unpackPrometheus takes promtool from a package of its own, if that of the server lacks it.
func unpackPrometheus(ctx context.Context, log io.Writer, dir string) error {
	if err := unpack(ctx, log, dir, "prometheus"); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, "usr", "bin", "promtool")); err == nil {
		return nil
	}
	return unpack(ctx, log, dir, "promtool")
}

// folder returns the set's name in the cache. The contents of Debian depend on the machine's
// release and architecture.
func (s Set) folder() (string, error) {
	if s == Etcd3512 || s == Etcd35 || s == Etcd36 {
		return string(s) + "-whole", nil // a cache may have a folder with the plain name, which lacks a program
	}
	if s != Debian {
		return string(s), nil
	}
	release, err := osRelease("/etc/os-release")
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s-%s-%s", release["ID"], release["VERSION_ID"], runtime.GOARCH), nil
}

// osRelease reads the KEY=value lines of os-release(5).
func osRelease(path string) (map[string]string, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read the system's release: %w", err)
	}
	defer file.Close() //nolint:errcheck // only read
	fields := map[string]string{}
	scanner := bufio.NewScanner(file)
	for scanner.Scan() {
		if key, value, ok := strings.Cut(scanner.Text(), "="); ok {
			fields[key] = strings.Trim(value, `"`)
		}
	}
	return fields, scanner.Err()
}

func unpack(ctx context.Context, log io.Writer, dir string, packages ...string) error {
	_, _ = fmt.Fprintf(log, "fetching %s from Debian (once)\n", strings.Join(packages, ", "))
	debs := filepath.Join(dir, "debs")
	if err := os.Mkdir(debs, 0o755); err != nil {
		return err
	}
	if err := download(ctx, debs, packages); err != nil {
		// A new machine has no package lists, and old lists name versions that no longer exist.
		if err := run(exec.CommandContext(ctx, "apt-get", "update")); err != nil {
			return err
		}
		if err := download(ctx, debs, packages); err != nil {
			return err
		}
	}
	files, err := filepath.Glob(filepath.Join(debs, "*.deb"))
	if err != nil {
		return err
	}
	for _, deb := range files {
		if err := run(exec.CommandContext(ctx, "dpkg", "-x", deb, dir)); err != nil {
			return err
		}
	}
	return os.RemoveAll(debs)
}

func download(ctx context.Context, dir string, packages []string) error {
	cmd := exec.CommandContext(ctx, "apt-get", append([]string{"download"}, packages...)...)
	cmd.Dir = dir
	return run(cmd)
}

func compilePause(ctx context.Context, log io.Writer, dir string) error {
	_, _ = fmt.Fprintln(log, "compiling pause (once)")
	source := filepath.Join(dir, "pause.c")
	if err := os.WriteFile(source, pauseSource, 0o644); err != nil {
		return err
	}
	return run(exec.CommandContext(ctx, "gcc", "-Os", "-static", "-o", filepath.Join(dir, "pause"), source))
}
