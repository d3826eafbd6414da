//go:build e2e

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// TestAnotherLaptop uses a release on a laptop with another processor than the nodes, which can't pull its image.
func TestAnotherLaptop(t *testing.T) {
	laptop, emulator := "arm64", "qemu-aarch64-static"
	if runtime.GOARCH == "arm64" {
		laptop, emulator = "amd64", "qemu-x86_64-static"
	}
	qemu, err := binaries.Ensure(t.Context(), os.Stderr, binaries.QEMU)
	must(t, err)
	program := installWithKrew(t, laptop)
	o := newOperator(t)
	typed := func(line string) result {
		t.Helper()
		args := strings.Fields(line)
		c := shared.LabCommand(t.Context(), filepath.Join(qemu, "usr", "bin", emulator), append([]string{program}, args...)...)
		own := slices.DeleteFunc(cleanEnv(), func(v string) bool { return strings.HasPrefix(v, "AWS_") })
		c.Dir, c.Env = o.dir, slices.Concat(own, o.store.env(), []string{
			"KUBECONFIG=" + shared.LabKubeconfig(), "AWS_EC2_METADATA_DISABLED=true", "HOME=" + t.TempDir(),
		})
		got := finish(t, c, args)
		t.Logf("%s, %s:\n%s%s", line, got.took.Round(time.Second), got.stderr, got.stdout)
		got.wantExit(t, 0)
		if strings.Contains(got.stderr, "the nodes get") {
			t.Error("the release doubts its own builds")
		}
		return got
	}
	typed("version").wantStdout(t, "linux/"+laptop)
	typed(readmeInstall+" --yes").wantStderr(t, "can't be pulled", "copying this program")
	o.awaitState(time.Minute, "ok")
	typed("status --relay --timeout 30s").wantStderr(t, "the relay's image can't be pulled")

	t.Cleanup(func() { tuneWith(t, "--apply --yes --set snapshot-count=10000", 0) })
	typed("tune --apply --yes --timeout 30s --set snapshot-count=5000").wantStdout(t, "ok: 3 of 3 members")
	waitReady(t)

	kubectl(t, "create", "configmap", "-n", "default", "before")
	t.Cleanup(func() { kubectl(t, "delete", "configmap", "-n", "default", "before", "after", "--ignore-not-found") })
	snapshot := takeBackup(t).Path
	kubectl(t, "create", "configmap", "-n", "default", "after")
	wantRecovered(t, typed("recover "+snapshot+" --yes").stdout)
	forgetRecoveries(t)
	wantConfigMap(t, "before", true)
	wantConfigMap(t, "after", false)
}

// installWithKrew makes the archive for Linux on an architecture as .goreleaser.yaml does, installs it with the
// repository's manifest, and returns krew's link to the program.
func installWithKrew(t *testing.T, architecture string) string {
	t.Helper()
	dir, root := t.TempDir(), t.TempDir()
	do := func(env []string, name string, args ...string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
		defer cancel()
		c := exec.CommandContext(ctx, name, args...)
		c.Dir, c.Env = "../..", slices.Concat(cleanEnv(), []string{"CGO_ENABLED=0"}, env)
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%s %v: %v: %s", name, args, err, out)
		}
	}
	const variable = " -X github.com/kubectl-etcd/kubectl-etcd/pkg/cmd."
	flags := "-ldflags=-s -w" + variable + "version=v9.8.7" + variable + "relayImage=127.0.0.1:1/kubectl-etcd@sha256:" + strings.Repeat("0", 64)
	files, nodes, krew := filepath.Join(dir, "files"), filepath.Join(dir, "nodes"), filepath.Join(dir, "krew")
	do([]string{"GOARCH=" + architecture}, "go", "build", "-trimpath", flags, "-o", filepath.Join(files, "kubectl-etcd"), "./cmd/kubectl-etcd")
	do(nil, "go", "build", "-trimpath", flags, "-o", nodes, "./cmd/kubectl-etcd")
	do(nil, "test/release/pack.sh", "linux", runtime.GOARCH, nodes, files)
	do(nil, "cp", "LICENSE", files)
	archive, manifest := filepath.Join(dir, "release.tar.gz"), filepath.Join(dir, "etcd.yaml")
	do(nil, "sh", "-c", `cd "$0" && tar -czf "$1" *`, files, archive)

	content, err := os.ReadFile(archive)
	must(t, err)
	text, err := os.ReadFile("../../krew-manifest.yaml")
	must(t, err)
	must(t, os.WriteFile(manifest, regexp.MustCompile(`sha256: \w+`).ReplaceAll(text, fmt.Appendf(nil, "sha256: %x", sha256.Sum256(content))), 0o600))
	do(nil, "go", "build", "-trimpath", "-modfile=test/release/krew/go.mod", "-o", krew, "sigs.k8s.io/krew/cmd/krew")
	do([]string{"KREW_ROOT=" + root, "HOME=" + root, "KREW_OS=linux", "KREW_ARCH=" + architecture, "KREW_NO_UPGRADE_CHECK=1", "KUBECONFIG=" + os.DevNull},
		krew, "install", "--manifest", manifest, "--archive", archive)
	return filepath.Join(root, "bin", "kubectl-etcd")
}
