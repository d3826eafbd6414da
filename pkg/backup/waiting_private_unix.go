//go:build unix

package backup

import (
	"fmt"
	"os"
	"syscall"
)

// checkPrivate returns an error if another user could put files into dir. A writer would sign them as its own.
func checkPrivate(dir string) error {
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	own := ok && int(stat.Uid) == os.Geteuid()
	if !own || !info.IsDir() || info.Mode().Perm()&0o022 != 0 {
		return fmt.Errorf("%s must be a folder that only this user can write to", dir)
	}
	return nil
}
