//go:build unix

package binaries

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// Release is a version of Kubernetes that test clusters can run, with the etcd that its kubeadm installs.
type Release struct {
	Kubernetes string // "1.30.3"
	Etcd       Set
	Pause      string // the tag of the pause image that its kubeadm asks for
}

// Releases returns the releases, the newest first. That one is compiled, and the others come from conda-forge in seconds.
func Releases() []Release {
	return []Release{
		{Kubernetes: KubernetesVersion, Etcd: Etcd37, Pause: PauseVersion},
		{Kubernetes: "1.34.3", Etcd: Etcd36, Pause: "3.10.1"},
		{Kubernetes: "1.30.3", Etcd: Etcd3512, Pause: "3.9"},
	}
}

// FindRelease returns the release of a version, such as "1.30". For an empty version, [ReleaseEnv] decides.
func FindRelease(version string) (Release, error) {
	version = cmp.Or(version, os.Getenv(ReleaseEnv), KubernetesVersion)
	var known []string
	for _, r := range Releases() {
		if version == r.Minor() || version == r.Kubernetes {
			return r, nil
		}
		known = append(known, r.Minor())
	}
	return Release{}, fmt.Errorf("the tests have no Kubernetes %q; choose from %s", version, strings.Join(known, ", "))
}

// Minor returns the version of Kubernetes without its patch level, such as "1.30".
func (r Release) Minor() string { return r.Kubernetes[:strings.LastIndexByte(r.Kubernetes, '.')] }

// EtcdVersion returns the version of its etcd, such as "3.5.12".
func (r Release) EtcdVersion() string { return strings.TrimPrefix(string(r.Etcd), "etcd-") }

// Programs returns a folder with kube-apiserver, kube-controller-manager, kube-scheduler, kubelet, kubeadm, kubectl, etcd,
// etcdctl and etcdutl. It builds or fetches them first if necessary.
func (r Release) Programs(ctx context.Context, log io.Writer) (string, error) {
	name := filepath.Join("bin", "k8s-"+r.Kubernetes+"-"+string(r.Etcd))
	return Cached(ctx, name, func(ctx context.Context, dir string) error {
		etcd, err := Ensure(ctx, log, r.Etcd)
		if err != nil {
			return err
		}
		if err := link(etcd, dir, "etcd", "etcdctl", "etcdutl"); err != nil {
			return err
		}
		if r.Kubernetes == KubernetesVersion {
			return buildKubernetes(ctx, log, dir)
		}
		return r.fetch(ctx, log, dir)
	})
}

// Programs returns the folder of [Release.Programs] for the release that [ReleaseEnv] selects.
func Programs(ctx context.Context, log io.Writer) (string, error) {
	r, err := FindRelease("")
	if err != nil {
		return "", err
	}
	return r.Programs(ctx, log)
}

// fetch links conda-forge's programs into dir. The server's package depends on the node's, which has the kubelet.
func (r Release) fetch(ctx context.Context, log io.Writer, dir string) error {
	server, err := Ensure(ctx, log, Set(condaServer+r.Kubernetes))
	if err != nil {
		return err
	}
	client, err := Ensure(ctx, log, Set(condaClient+r.Kubernetes))
	if err != nil {
		return err
	}
	if err := link(filepath.Join(client, "bin"), dir, "kubectl"); err != nil {
		return err
	}
	return link(filepath.Join(server, "bin"), dir, "kubeadm", "kubelet", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
}

// link makes hard links, because a node sees only the one folder.
func link(from, to string, names ...string) error {
	for _, name := range names {
		if err := os.Link(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}
