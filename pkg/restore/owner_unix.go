//go:build unix

package restore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// inheritOwner gives a tree the owner of the directory that it is in, if we are root. That owner is who runs etcd.
func inheritOwner(tree string) error {
	var above unix.Stat_t
	if err := unix.Stat(filepath.Dir(tree), &above); err != nil || os.Geteuid() != 0 || above.Uid == 0 {
		return err
	}
	return changeOwner(tree, func(path string) error { return os.Lchown(path, int(above.Uid), int(above.Gid)) })
}

// changeOwner calls chown for all of a tree. Root may be refused, on NFS or in a container without capabilities. The
// data is complete then, so that is no error.
func changeOwner(tree string, chown func(path string) error) error {
	return filepath.WalkDir(tree, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		err = chown(path)
		if path == tree && (errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EINVAL)) {
			return fs.SkipAll
		}
		return err
	})
}
