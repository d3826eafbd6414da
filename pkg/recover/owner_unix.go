//go:build unix

package recover

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// giveTo sets the owner of a tree to the owner of the path like, because etcd may run as its own user.
func giveTo(dir, like string) error {
	info, err := os.Stat(like)
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}
