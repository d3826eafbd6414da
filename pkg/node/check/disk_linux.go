package check

import (
	"errors"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// readDisk returns the file system that dir is on, or would be on. It returns nil if that is unknown.
func readDisk(dir string) *Disk {
	var stat unix.Statfs_t
	err := unix.Statfs(dir, &stat)
	if errors.Is(err, unix.ENOENT) && filepath.IsAbs(dir) {
		return readDisk(filepath.Dir(dir))
	}
	if err != nil || stat.Blocks == 0 {
		return nil
	}
	d := &Disk{Free: int64(stat.Bavail) * int64(stat.Bsize), Size: int64(stat.Blocks) * int64(stat.Bsize), ReadOnly: stat.Flags&unix.ST_RDONLY != 0}
	if stat.Files > 0 && stat.Ffree == 0 {
		d.Free = 0
	}
	return d
}
