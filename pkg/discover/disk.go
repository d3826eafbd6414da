package discover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// disk is a node's file system, which may be mounted below root. Its methods take paths on the node, and
// the method at translates them to paths that this process can open.
type disk struct{ root string }

// errNoFile means that a path is a directory, a pipe, a socket or a device.
var errNoFile = errors.New("it is not a regular file")

// maxLinks is the largest number of symbolic links in a path, as in Linux (path_resolution(7)).
const maxLinks = 40

// at returns the path at which this process can open the node's file name. It resolves symbolic links
// within the root: on a mounted disk, a link to /data means that disk's /data.
func (d disk) at(name string) string {
	if filepath.Clean(d.root) == string(filepath.Separator) {
		return filepath.Clean(name)
	}
	return filepath.Join(d.root, d.resolve(name))
}

// resolve resolves the symbolic links in name. The end of the path doesn't have to exist.
func (d disk) resolve(name string) string {
	rest, resolved := strings.Split(filepath.ToSlash(name), "/"), "/"
	for links := 0; len(rest) > 0; {
		next := filepath.Join(resolved, rest[0])
		rest = rest[1:]
		if next == "/" { // the root itself may be a symbolic link, which is not the node's
			resolved = next
			continue
		}
		target, err := os.Readlink(filepath.Join(d.root, next))
		if err != nil || links == maxLinks {
			resolved = next
			continue
		}
		links++
		if filepath.IsAbs(target) {
			resolved = "/"
		}
		rest = append(strings.Split(filepath.ToSlash(target), "/"), rest...)
	}
	return resolved
}

// read reads a file of the node. It refuses pipes, because reading one could block for ever.
func (d disk) read(name string) ([]byte, error) {
	name = d.at(name)
	info, err := os.Stat(name)
	if err != nil {
		return nil, fmt.Errorf("read %w", bareOp(err))
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("read %s: %w", name, errNoFile)
	}
	data, err := input.ReadText(name)
	if err != nil {
		return nil, fmt.Errorf("read %w", bareOp(err))
	}
	return data, nil
}

// bareOp removes the operation from a file error, which leaves "path: reason". The caller adds its own.
func bareOp(err error) error {
	var file *fs.PathError
	if errors.As(err, &file) {
		return fmt.Errorf("%s: %w", file.Path, file.Err)
	}
	return err
}

// exists also returns false if the path can't be read.
func (d disk) exists(name string) bool {
	_, err := os.Stat(d.at(name))
	return err == nil
}

func (d disk) isDir(name string) bool {
	info, err := os.Stat(d.at(name))
	return err == nil && info.IsDir()
}

// glob returns the node's paths that match pattern, sorted. Only the last element may contain wildcards.
func (d disk) glob(pattern string) []string {
	dir, base := filepath.Split(pattern)
	entries, err := os.ReadDir(d.at(dir))
	if err != nil {
		return nil // as if the directory were empty
	}
	var found []string
	for _, entry := range entries {
		matches, err := filepath.Match(base, entry.Name())
		if err != nil {
			panic("discover: internal error: bad pattern " + pattern)
		}
		if matches {
			found = append(found, filepath.Join(dir, entry.Name()))
		}
	}
	return found
}

// hostPath translates a path in container to a path on the node, according to the hostPath volumes. If
// the path is not in a volume, hostPath assumes that it is the same on the node: the files that we need
// are often next to mounted ones.
func hostPath(pod *corev1.Pod, container *corev1.Container, name string) string {
	best, found := -1, name
	for _, mount := range container.VolumeMounts {
		inside, ok := below(mount.MountPath, name)
		volume := volumeOf(pod, mount.Name)
		if !ok || volume == nil || volume.HostPath == nil || len(mount.MountPath) <= best {
			continue
		}
		best, found = len(mount.MountPath), filepath.Join(volume.HostPath.Path, mount.SubPath, inside)
	}
	return found
}
