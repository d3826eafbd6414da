//go:build unix

package restore

import (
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
	return filepath.WalkDir(tree, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(above.Uid), int(above.Gid))
	})
}
