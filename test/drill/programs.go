//go:build linux

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
)

// notServed is printed if the newest 3.5 takes the place of 3.5.12.
const notServed = "the module proxy doesn't serve etcd 3.5.12, so it was NOT tested; those drills run on the newest 3.5"

// programs are the files that drills run.
type programs struct {
	lab.Programs
	Versions map[string]string // the whole version for each of a choice
}

// buildWithoutSuspects builds the program as it is in a situation that no rule has foreseen.
func buildWithoutSuspects(ctx context.Context, file string) error {
	const module, variable = "github.com/kubectl-etcd/kubectl-etcd", "withoutSuspects"
	for _, args := range [][]string{
		{"doc", "-u", module + "/pkg/health", variable}, // the linker ignores a variable that doesn't exist
		{"build", "-ldflags=-s -w -X " + module + "/pkg/health." + variable + "=1", "-o", file, module + "/cmd/kubectl-etcd"},
	} {
		if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("build the program without suspects: go %s: %w: %s", args[0], err, out)
		}
	}
	return nil
}

// findPrograms builds the versions of etcd that some drills need, if they are not in the cache.
func findPrograms(ctx context.Context, log io.Writer, product string, drills []choice) (p programs, err error) {
	p = programs{lab.Programs{Tools: map[string]string{}, Etcd: map[string]string{}}, map[string]string{}}
	if p.Self, err = os.Executable(); err != nil {
		return p, err
	}
	if p.Product, err = filepath.Abs(product); err != nil {
		return p, err
	}
	content, err := os.ReadFile(p.Product)
	if err != nil {
		return p, fmt.Errorf("%w; run make build, or name the program with -program", err)
	}
	sum := sha256.Sum256(content)
	p.Sum = sum[:]
	dir, err := binaries.Ensure(ctx, log, binaries.Etcd37)
	if err != nil {
		return p, err
	}
	p.Tools["etcdctl"], p.Tools["etcdutl"] = filepath.Join(dir, "etcdctl"), filepath.Join(dir, "etcdutl")
	for _, c := range drills {
		for version := range strings.SplitSeq(c.Etcd, "+") {
			if err := p.add(ctx, log, version); err != nil {
				return p, err
			}
		}
	}
	return p, nil
}

// add adds etcd and etcdutl of a version.
func (p programs) add(ctx context.Context, log io.Writer, version string) error {
	if p.Versions[version] != "" {
		return nil
	}
	whole := func(set binaries.Set) string { return strings.TrimPrefix(string(set), "etcd-") }
	newest := map[string]string{"3.5": whole(binaries.Etcd35), "3.6": whole(binaries.Etcd36), "3.7": binaries.EtcdVersion}[version[:3]]
	dir, err := binaries.Etcd(ctx, log, newest)
	if err != nil {
		return err
	}
	p.Versions[version], p.Etcd[newest], p.Tools["etcdutl-"+version[:3]] = newest, filepath.Join(dir, "etcd"), filepath.Join(dir, "etcdutl")
	if version != whole(binaries.Etcd3512) {
		return nil
	}
	if dir, err = binaries.Ensure(ctx, log, binaries.Etcd3512); errors.Is(err, binaries.ErrNotServed) {
		_, err = fmt.Fprintln(log, notServed)
	} else if err == nil {
		p.Versions[version], p.Etcd[version] = version, filepath.Join(dir, "etcd")
	}
	return err
}
