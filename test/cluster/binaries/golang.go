//go:build unix

package binaries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

const module = "github.com/kubectl-etcd/kubectl-etcd"

// builder returns the function that fills the folder of a set.
func builder(set Set) (func(ctx context.Context, log io.Writer, dir string) error, error) {
	switch set {
	case K3s:
		return buildK3s, nil
	case Etcd34:
		return unpackEtcd34, nil
	case Etcd3512:
		return buildEtcd(set, "etcd-3.5.12"), nil
	case Etcd35:
		return buildEtcd(set, "etcd-3.5"), nil
	case Etcd36:
		return buildEtcd(set, "etcd-3.6"), nil
	case Etcd37:
		return buildEtcd(set, ""), nil
	case VersityGW:
		return buildServer(VersityGW, "versitygw", "github.com/versity/versitygw/cmd/versitygw"), nil
	case FakeGCS:
		return buildServer(FakeGCS, "fake-gcs-server", "github.com/fsouza/fake-gcs-server"), nil
	case Azurite:
		return installAzurite, nil
	case MinIO, SeaweedFS, Helm, Linter:
		return installConda(set), nil
	case Ceph:
		return withLibraries("radosgw", "ceph-mon", "ceph-osd", "ceph-base", "ceph-common",
			"python3-rados", "python3-ceph-argparse", "python3-prettytable", "python3-wcwidth"), nil
	case RPM:
		return withLibraries("rpm", "rpm-common"), nil
	case QEMU:
		return unpackQEMU, nil
	case Debian:
		return unpackDebian, nil
	case SSHD:
		return func(ctx context.Context, log io.Writer, dir string) error {
			return unpack(ctx, log, dir, "openssh-server", "libwrap0", "libnsl2", "libtirpc3")
		}, nil
	case Sudo:
		return func(ctx context.Context, log io.Writer, dir string) error { return unpack(ctx, log, dir, "sudo") }, nil
	case Prometheus:
		return unpackPrometheus, nil
	case Pause:
		return compilePause, nil
	}
	if strings.HasPrefix(string(set), condaServer) || strings.HasPrefix(string(set), condaClient) {
		return installConda(set), nil
	}
	return nil, fmt.Errorf("make %s: no such set of binaries", set)
}

func buildKubernetes(ctx context.Context, log io.Writer, dir string) error {
	_, _ = fmt.Fprintf(log, "building Kubernetes %s (once; about 15 minutes on 2 cores)\n", KubernetesVersion)
	started := time.Now()
	var packages []string
	for _, name := range []string{"kubeadm", "kubectl", "kubelet", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		packages = append(packages, "k8s.io/kubernetes/cmd/"+name)
	}
	if err := goBuild(ctx, "", optimised, versionFlags(), dir+"/", packages...); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(log, "built in %s\n", time.Since(started).Round(time.Second))
	return nil
}

// buildEtcd builds etcd, etcdctl and etcdutl from the module in test/cluster/tools/sub: conda-forge and Debian 12 have
// nothing newer than 3.4. Each main package is the root of its module, whose name ends in v3, so the output must be named.
func buildEtcd(set Set, sub string) func(ctx context.Context, log io.Writer, dir string) error {
	return func(ctx context.Context, log io.Writer, dir string) error {
		_, _ = fmt.Fprintf(log, "building %s (once; about a minute)\n", set)
		for program, module := range map[string]string{"etcd": "server", "etcdctl": "etcdctl", "etcdutl": "etcdutl"} {
			if err := goBuild(ctx, sub, optimised, "-s -w", filepath.Join(dir, program), "go.etcd.io/etcd/"+module+"/v3"); err != nil {
				return err
			}
		}
		return nil
	}
}

// buildServer builds a storage server from the module in test/cluster/tools/sub.
func buildServer(set Set, sub, program string) func(ctx context.Context, log io.Writer, dir string) error {
	return func(ctx context.Context, log io.Writer, dir string) error {
		_, _ = fmt.Fprintf(log, "building %s (once; a minute or two)\n", set)
		return goBuild(ctx, sub, unoptimised, "-s -w", dir+"/", program)
	}
}

// versionFlags sets the version. kubeadm computes the allowed skew from it, and refuses v0.0.0.
func versionFlags() string {
	parts := strings.Split(KubernetesVersion, ".")
	flags := []string{"-s", "-w"}
	for _, kv := range []string{
		"gitVersion=v" + KubernetesVersion, "gitMajor=" + parts[0], "gitMinor=" + parts[1],
		"gitTreeState=clean", "gitCommit=" + strings.Repeat("0", 40), "buildDate=2026-01-01T00:00:00Z",
	} {
		flags = append(flags, "-X", "k8s.io/component-base/version."+kv)
	}
	return strings.Join(flags, " ")
}

// gcflags are flags for the compiler. None makes debug information, which the linker would only throw away.
type gcflags string

const (
	optimised gcflags = "all=-dwarf=false"
	// unoptimised is for programs that take longer to compile than all tests run them.
	unoptimised gcflags = "all=-dwarf=false -N -l"
)

// goBuild builds packages of the tools module (or the module sub below it) to output.
func goBuild(ctx context.Context, sub string, compiler gcflags, ldflags, output string, packages ...string) error {
	root, err := ModuleDir(ctx)
	if err != nil {
		return err
	}
	args := append([]string{"-n", "5", "go", "build", "-trimpath", "-gcflags", string(compiler), "-ldflags", ldflags, "-o", output}, packages...)
	cmd := exec.CommandContext(ctx, "nice", args...)
	cmd.Dir = filepath.Join(root, "test", "cluster", "tools", sub)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=", "GOGC=400") // the compiler spends less time on its garbage
	if err = run(cmd); err != nil && notServed.MatchString(err.Error()) {
		return fmt.Errorf("%w: %w", ErrNotServed, err)
	}
	return err
}

// ErrNotServed means that this machine's module proxy doesn't have a module that a program is built from.
var ErrNotServed = errors.New("the module proxy doesn't serve its source")

var notServed = regexp.MustCompile(`reading \S+/@v/\S+: (403|404|410) `)

// ModuleDir returns the root of this project. The tool modules below it are not part of any binary,
// so callers must run in the source tree, as tests and make do.
func ModuleDir(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		return "", fmt.Errorf("find the source of %s (run inside its tree): %w", module, err)
	}
	return strings.TrimSpace(string(out)), nil
}

// run runs cmd. If it fails, the error includes the end of its output.
func run(cmd *exec.Cmd) error {
	out, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}
	const tail = 2000
	if len(out) > tail {
		out = out[len(out)-tail:]
	}
	return fmt.Errorf("run %s: %w\n%s", strings.Join(cmd.Args, " "), err, out)
}
