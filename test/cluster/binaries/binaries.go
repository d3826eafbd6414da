//go:build unix

// Package binaries builds the programs that test clusters and other tests run, once, and keeps them
// in a cache outside the work tree.
//
// Each set of programs is a folder named after its versions. It is built next to its final place
// and then renamed, so a folder that exists is complete.
package binaries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/internal/flock"
)

// Versions of the programs. KubernetesVersion and EtcdVersion repeat
// test/cluster/tools/go.mod; a test compares them.
const (
	KubernetesVersion = "1.37.2"
	EtcdVersion       = "3.7.3"
	PauseVersion      = "3.10.2"
)

// Set names a folder of programs in the cache.
type Set string

// The sets.
const (
	// K3s has k3s, which is also containerd, ctr, crictl and kubectl under those names. It needs gcc.
	K3s Set = "k3s-" + K3sVersion
	// Etcd34 has etcd from Debian 12's package.
	Etcd34 Set = "etcd-3.4.23"
	// Etcd3512 to Etcd37 have etcd, etcdctl and etcdutl. 3.5.12 is the release that kubeadm 1.29.4 and 1.30.3 install.
	Etcd3512 Set = "etcd-3.5.12"
	Etcd35   Set = "etcd-3.5.35"
	Etcd36   Set = "etcd-3.6.16"
	Etcd37   Set = "etcd-" + EtcdVersion
	// Server129 and Server133 have bin/kube-apiserver and bin/kube-controller-manager of older releases, and
	// Client129 and Client133 have bin/kubectl. They need micromamba.
	Server129 Set = condaServer + "1.29.4"
	Client129 Set = condaClient + "1.29.4"
	Server133 Set = condaServer + "1.33.4"
	Client133 Set = condaClient + "1.33.4"
	// Server134 is the release after Server133. Both also have bin/kube-scheduler, bin/kubeadm and bin/kubelet.
	Server134 Set = condaServer + "1.34.3"
	// VersityGW has versitygw, an S3 server that stores its objects in a folder.
	VersityGW Set = "versitygw-1.8.0"
	// FakeGCS has fake-gcs-server, an emulator of Google Cloud Storage.
	FakeGCS Set = "fake-gcs-server-1.56.1"
	// Azurite has node_modules/azurite, an emulator of Azure's storage. It needs npm.
	Azurite Set = "azurite-3.35.0"
	// MinIO has bin/minio and SeaweedFS has bin/weed, two more S3 servers. They need micromamba.
	MinIO     Set = "minio-server-2025.01.20.14.49.07"
	SeaweedFS Set = "seaweedfs-4.18"
	// Debian has containerd, runc, CNI plugins, busybox and libseccomp, unpacked as a root file
	// system (usr/bin/containerd, …), not installed.
	Debian Set = "debian"
	// SSHD has OpenSSH's server, unpacked like Debian.
	SSHD Set = "sshd"
	// Sudo has sudo, unpacked like Debian.
	Sudo Set = "sudo"
	// QEMU has usr/bin/qemu-ARCH-static, which run a program for another processor. It is unpacked like Debian.
	QEMU Set = "qemu-user"
	// Ceph has a monitor, an OSD, the S3 gateway and their tools, and RPM has rpm. They are unpacked like Debian; see Libraries.
	Ceph Set = "ceph"
	RPM  Set = "rpm"
	// Helm has bin/helm. It needs micromamba.
	Helm Set = "kubernetes-helm-4.2.0"
	// Linter has bin/golangci-lint. It needs micromamba.
	Linter Set = "golangci-lint-2.12.2"
	// Prometheus has usr/bin/prometheus and usr/bin/promtool, unpacked like Debian.
	Prometheus Set = "prometheus"
	// Pause has the program that keeps a pod's namespaces open.
	Pause Set = "pause-" + PauseVersion
)

// Ensure returns the folder of a set, and builds it first if necessary. If two callers need the
// same set, the second waits for the first. Slow steps are reported to log, one line each.
func Ensure(ctx context.Context, log io.Writer, set Set) (string, error) {
	build, err := builder(set)
	if err != nil {
		return "", err
	}
	folder, err := set.folder()
	if err != nil {
		return "", err
	}
	return Cached(ctx, filepath.Join("bin", folder), func(ctx context.Context, dir string) error {
		return build(ctx, log, dir)
	})
}

// Built reports whether a set is in the cache.
func Built(set Set) bool {
	cache, err := CacheDir()
	if err != nil {
		return false
	}
	folder, err := set.folder()
	return err == nil && isDir(filepath.Join(cache, "bin", folder))
}

// Etcd returns the folder with etcd, etcdctl and etcdutl of one version: "3.4.23" (only etcd),
// "3.5.12", "3.5.35", "3.6.16" or EtcdVersion.
func Etcd(ctx context.Context, log io.Writer, version string) (string, error) {
	return Ensure(ctx, log, Set("etcd-"+version))
}

// Cached returns a folder of the cache. If it is missing, fill fills a temporary folder, which is
// then renamed.
func Cached(ctx context.Context, name string, fill func(ctx context.Context, dir string) error) (string, error) {
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, name)
	if isDir(dir) {
		return dir, nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", fmt.Errorf("create cache: %w", err)
	}
	lock, err := flock.Acquire(ctx, dir+".lock")
	if err != nil {
		return "", err
	}
	err = fillOnce(ctx, dir, fill)
	return dir, errors.Join(err, lock.Remove())
}

func fillOnce(ctx context.Context, dir string, fill func(ctx context.Context, dir string) error) error {
	if isDir(dir) { // another caller has built it while we waited for the lock
		return nil
	}
	building := dir + ".building"
	if err := os.RemoveAll(building); err != nil { // left over from a crash
		return fmt.Errorf("clear %s: %w", building, err)
	}
	if err := os.Mkdir(building, 0o755); err != nil {
		return fmt.Errorf("make %s: %w", filepath.Base(dir), err)
	}
	if err := fill(ctx, building); err != nil {
		return errors.Join(fmt.Errorf("make %s: %w", filepath.Base(dir), err), os.RemoveAll(building))
	}
	return os.Rename(building, dir)
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
