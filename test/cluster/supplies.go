//go:build unix

package cluster

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/image"
)

//go:embed seed.sh
var seedScript string

const (
	// PauseImage runs a program that does nothing. It is on every node.
	PauseImage = "registry.k8s.io/pause:" + binaries.PauseVersion

	// BusyboxImage has a shell and the usual tools. It is on every node, for pods that tests start.
	BusyboxImage = "registry.k8s.io/busybox:1.35"

	// imagesRevision must be raised with every change of the images' contents or of seed.sh.
	imagesRevision = "1"
)

// etcdTag returns the tag of a release's etcd image.
func etcdTag(r binaries.Release) string { return r.EtcdVersion() + "-0" }

// supplies are the folders in the cache that nodes are made of.
type supplies struct {
	release            binaries.Release
	kubernetes, debian string
	// containerd is the state directory of a containerd that has every image.
	containerd string
}

func fetchSupplies(ctx context.Context, log io.Writer, release binaries.Release) (supplies, error) {
	s := supplies{release: release}
	var err error
	s.kubernetes, err = release.Programs(ctx, log)
	if err != nil {
		return s, err
	}
	if s.debian, err = binaries.Ensure(ctx, log, binaries.Debian); err != nil {
		return s, err
	}
	pause, err := binaries.Ensure(ctx, log, binaries.Pause)
	if err != nil {
		return s, err
	}
	parts := []string{filepath.Base(s.kubernetes), filepath.Base(pause), filepath.Base(s.debian), imagesRevision}
	name := filepath.Join("containerd", strings.Join(parts, "-"))
	s.containerd, err = binaries.Cached(ctx, name, func(ctx context.Context, dir string) error {
		_, _ = fmt.Fprintln(log, "making images (once)")
		return seedContainerd(ctx, dir, s, pause)
	})
	return s, err
}

// seedContainerd writes the images, and lets a containerd unpack them into dir. The containerd of
// each node starts from links to these files, which is faster than unpacking again, needs no more
// disk space, and shares the programs' memory.
func seedContainerd(ctx context.Context, dir string, s supplies, pause string) error {
	images, err := os.MkdirTemp(filepath.Dir(dir), "images-*")
	if err != nil {
		return err
	}
	err = writeImages(ctx, images, s, pause)
	if err == nil {
		cmd := exec.CommandContext(ctx, "unshare", "--mount", "--pid", "--fork", "--kill-child", "bash", "-c", seedScript)
		cmd.Env = append(os.Environ(), "DIR="+dir, "DEBIAN="+s.debian, "IMAGES="+images)
		_, err = output(cmd)
	}
	return errors.Join(err, os.RemoveAll(images))
}

// plant fills a node's empty containerd directory from seed. It copies the databases, because
// containerd changes them in place, and links all other files.
func plant(ctx context.Context, seed, dir string) error {
	if err := os.MkdirAll(dir, 0o711); err != nil {
		return err
	}
	if err := run(ctx, "cp", "--archive", "--link", seed+"/.", dir); err != nil {
		return err
	}
	databases, err := filepath.Glob(filepath.Join(seed, "*", "*.db"))
	if err != nil {
		return err
	}
	for _, db := range databases {
		copied := filepath.Join(dir, strings.TrimPrefix(db, seed))
		if err := run(ctx, "cp", "--remove-destination", db, copied); err != nil {
			return err
		}
	}
	return nil
}

func writeImages(ctx context.Context, dir string, s supplies, pause string) error {
	busybox, err := busyboxImage(ctx, filepath.Join(s.debian, "bin", "busybox"))
	if err != nil {
		return err
	}
	images := append(s.controlPlaneImages(), busybox)
	for _, ref := range slices.Compact([]string{PauseImage, "registry.k8s.io/pause:" + s.release.Pause}) {
		images = append(images, image.Image{
			Ref:        ref,
			Files:      []image.File{{Source: filepath.Join(pause, "pause"), Path: "/pause"}},
			Entrypoint: []string{"/pause"},
		})
	}
	for _, im := range images {
		name := strings.ReplaceAll(filepath.Base(im.Ref), ":", "-")
		if err := writeImage(filepath.Join(dir, name+".tar"), im); err != nil {
			return err
		}
	}
	return nil
}

// controlPlaneImages returns the images of kubeadm's static pods.
func (s supplies) controlPlaneImages() []image.Image {
	at := func(name string) image.File {
		return image.File{Source: filepath.Join(s.kubernetes, name), Path: "/usr/local/bin/" + name}
	}
	images := []image.Image{{
		Ref:   "registry.k8s.io/etcd:" + etcdTag(s.release),
		Files: []image.File{at("etcd"), at("etcdctl"), at("etcdutl")},
	}}
	var loaders []image.File
	if s.release.Kubernetes != binaries.KubernetesVersion { // conda-forge's programs need one, but no library
		found, _ := filepath.Glob("/lib*/ld-linux-*.so.*") // the pattern is valid
		for _, loader := range found {
			loaders = append(loaders, image.File{Source: loader, Path: loader})
		}
	}
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		images = append(images, image.Image{
			Ref:   "registry.k8s.io/" + name + ":v" + s.release.Kubernetes,
			Files: append([]image.File{at(name)}, loaders...),
		})
	}
	return images
}

// busyboxImage has a link for every tool that busybox knows.
func busyboxImage(ctx context.Context, busybox string) (image.Image, error) {
	im := image.Image{Ref: BusyboxImage, Files: []image.File{{Source: busybox, Path: "/bin/busybox"}}}
	tools, err := output(exec.CommandContext(ctx, busybox, "--list"))
	if err != nil {
		return im, err
	}
	for _, tool := range strings.Fields(tools) {
		if tool != "busybox" {
			im.Links = append(im.Links, image.Link{Target: "busybox", Path: "/bin/" + tool})
		}
	}
	return im, nil
}

// writeImage writes im to the file at path.
func writeImage(path string, im image.Image) (err error) {
	layer, err := os.CreateTemp(filepath.Dir(path), "layer-*")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, layer.Close(), os.Remove(layer.Name())) }()
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(im.Write(file, layer), file.Close())
}

// LoadImage adds an image to every running node, for pods with imagePullPolicy Never or
// IfNotPresent. There is no registry.
func (c *Cluster) LoadImage(ctx context.Context, im image.Image) error {
	return c.load(ctx, im.Ref, func(file string) error { return writeImage(file, im) })
}

// LoadArchive is LoadImage for an archive of images, such as an OCI layout in a tar file.
func (c *Cluster) LoadArchive(ctx context.Context, archive string) error {
	return c.load(ctx, filepath.Base(archive), func(file string) error { return run(ctx, "cp", archive, file) })
}

// load calls write to create an archive for each node, and imports it there.
func (c *Cluster) load(ctx context.Context, name string, write func(file string) error) error {
	for _, n := range c.machines {
		if !n.Running(Machine) || c.state.Roles[n.Name] == etcdHost {
			continue
		}
		file := filepath.Join(n.Dir(), "load.tar")
		err := write(file)
		if err == nil {
			_, err = n.Run(ctx, "ctr -n k8s.io images import /mnt/node/load.tar")
		}
		if err := errors.Join(err, os.RemoveAll(file)); err != nil {
			return fmt.Errorf("load image %s on %s: %w", name, n.Name, err)
		}
	}
	return nil
}
