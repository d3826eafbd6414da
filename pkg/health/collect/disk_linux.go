package collect

import "golang.org/x/sys/unix"

// diskFree returns the bytes that can still be written to the disk of dir, or nil if that is unknown.
func diskFree(dir string) *int64 {
	var stat unix.Statfs_t
	if dir == "" || unix.Statfs(dir, &stat) != nil {
		return nil
	}
	free := int64(stat.Bavail) * int64(stat.Bsize)
	return &free
}
